import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';

import { jest } from '@jest/globals';

import { FAKE_TIMEOUTS, until } from '@daos/gurt/testing';
import { MemoryMailbox } from '@daos/native/internal';

import { cartClient, defineRpc, type CartContext, type CartListenOptions, type CartOptions } from '../../src/index.js';
import { INLINE_BYTES_MAX, SHARED_REGION_BYTES, SHARING_BYTES_MIN, SHARING_PERIOD_MS } from '../../src/limits.js';
import { mailboxExchange } from '../../src/provider/sockets/memory_exchange.js';
import { ECHO } from '../helpers.js';
import { FILL, makeBusy, mappingCount, MIB, rankUri, settle, sharedDuring, startFillServer, TO } from './fixture.js';

const NONE = { client: 0, server: 0 };
const BOTH = { client: MIB, server: MIB };
const DISABLED = { environment: { D_SHARED_MEMORY: '0' } };
const ONE_REGION = { environment: { D_SHARED_MEMORY: String(SHARED_REGION_BYTES / MIB) } };
const HOLD = defineRpc({ name: 'HOLD', module: 0xf2, version: 1, index: 31, request: {}, reply: {} });

let contexts: CartContext[] = [];

async function newServer(options: Partial<CartListenOptions> = {}): Promise<CartContext> {
  const server = await startFillServer(options);
  contexts.push(server);
  return server;
}

function newClient(server: CartContext, options: CartOptions = {}): CartContext {
  const client = cartClient(options);
  client.setGroup([{ rank: 0, uri: rankUri(server) }]);
  contexts.push(client);
  return client;
}

async function busyClient(server: CartContext, options: CartOptions = {}): Promise<CartContext> {
  const client = newClient(server, options);
  await makeBusy(client);
  return client;
}

/** Verifies an echo of random data, and returns how much of it took shared memory. */
function echo(client: CartContext, bytes = MIB): ReturnType<typeof sharedDuring> {
  return sharedDuring(async () => {
    const sent = randomBytes(bytes);
    const { data } = await client.call(TO, ECHO, { text: '', replyBytes: 0 }, { data: [sent.subarray(0, 1000), sent.subarray(1000)] });
    expect(sent.equals(data)).toBe(true);
  });
}

function refuse(): never {
  throw new Error('refused by the system');
}

afterEach(async () => {
  jest.useRealTimers();
  jest.restoreAllMocks();
  for (const context of contexts) await context.close();
  contexts = [];
  expect(mappingCount()).toBe(0);
});

describe('a connection within a host', () => {
  it('has no shared memory until it has carried enough bulk data', async () => {
    const client = newClient(await newServer());
    await client.call(TO, FILL, { bytes: SHARING_BYTES_MIN - MIB, value: 1 });
    for (let i = 0; i < 16; i++) await echo(client, INLINE_BYTES_MAX);
    expect(mappingCount()).toBe(0);
    await client.call(TO, FILL, { bytes: MIB, value: 1 });
    await settle(client);
    expect(mappingCount()).toBe(2);
  });

  it('obtains shared memory by writes alone', async () => {
    const client = newClient(await newServer());
    await client.call(TO, ECHO, { text: '', replyBytes: 1 }, { data: [Buffer.alloc(SHARING_BYTES_MIN)] });
    await settle(client);
    expect(await echo(client)).toEqual(BOTH);
  });

  it.each([
    [INLINE_BYTES_MAX, 0, 0],
    [INLINE_BYTES_MAX + 1, INLINE_BYTES_MAX + 1, INLINE_BYTES_MAX + 1],
    [MIB + 1, MIB, MIB + 1],
    [4 * MIB, 4 * MIB, 4 * MIB],
    [16 * MIB, 16 * MIB, 0],
  ])('sends, of %d bytes, %d of the request and %d of the reply through shared memory', async (bytes, client, server) => {
    expect(await echo(await busyClient(await newServer()), bytes)).toEqual({ client, server });
  });

  it('uses the socket for the replies that do not fit at the moment', async () => {
    const client = await busyClient(await newServer());
    const values = Array.from({ length: 12 }, (_, i) => i + 1);
    const shared = await sharedDuring(async () => {
      const replies = await Promise.all(values.map((value) => client.call(TO, FILL, { bytes: MIB, value }, { sink: Buffer.alloc(MIB) })));
      expect(replies.map(({ data }, i) => Buffer.alloc(MIB, values[i]).equals(data))).not.toContain(false);
    });
    expect(shared.server).toBeGreaterThanOrEqual(SHARED_REGION_BYTES / 2);
    expect(shared.server).toBeLessThan(values.length * MIB);
    expect(await echo(client)).toEqual(BOTH);
  });

  it('frees the slots of the reply to a canceled call, and leaves its sink unchanged', async () => {
    const server = await newServer();
    const client = await busyClient(server);
    const abort = new AbortController();
    const sink = Buffer.alloc(4 * MIB);
    server.handle(HOLD, () => {
      abort.abort();
      return { output: {}, data: [Buffer.alloc(sink.length, 1)] };
    });
    const shared = await sharedDuring(async () => {
      await expect(client.call(TO, HOLD, {}, { sink, signal: abort.signal })).rejects.toMatchObject({ der: 'CANCELED' });
      await settle(client);
    });
    expect([shared.server, sink.includes(1)]).toEqual([sink.length, false]);
    expect((await echo(client, sink.length)).server).toBe(sink.length);
  });

  it('returns its memory after an idle period, and obtains new memory when it is busy again', async () => {
    jest.useFakeTimers(FAKE_TIMEOUTS);
    const client = await busyClient(await newServer(ONE_REGION), ONE_REGION);
    jest.advanceTimersByTime(SHARING_PERIOD_MS);
    await settle(client);
    expect(mappingCount()).toBe(2);
    jest.advanceTimersByTime(SHARING_PERIOD_MS);
    await settle(client);
    expect([mappingCount(), await echo(client)]).toEqual([0, NONE]);
    await makeBusy(client);
    expect(await echo(client)).toEqual(BOTH);
  });

  it('receives a reply that the server put into the memory while the client was returning it', async () => {
    jest.useFakeTimers(FAKE_TIMEOUTS);
    const server = await newServer();
    const client = await busyClient(server);
    const sent = randomBytes(MIB);
    server.handle(HOLD, () => {
      jest.advanceTimersByTime(2 * SHARING_PERIOD_MS);
      return { output: {}, data: [sent] };
    });
    const shared = await sharedDuring(async () => expect(sent.equals((await client.call(TO, HOLD, {})).data)).toBe(true));
    await settle(client);
    expect([shared.server, mappingCount()]).toEqual([MIB, 0]);
  });
});

describe('a connection uses only its socket', () => {
  it('if the server offers no shared memory, like those of earlier releases', async () => {
    expect(await echo(await busyClient(await newServer(DISABLED)))).toEqual(NONE);
  });

  it('if the client has disabled shared memory', async () => {
    expect(await echo(await busyClient(await newServer(), DISABLED))).toEqual(NONE);
  });

  it.each([
    ['the client cannot open a mailbox', () => jest.spyOn(mailboxExchange, 'request').mockImplementationOnce(refuse)],
    ['the server cannot create the memory', () => jest.spyOn(mailboxExchange, 'grant').mockImplementationOnce(refuse)],
    ['the client cannot map the memory', () => jest.spyOn(MemoryMailbox.prototype, 'receive').mockImplementationOnce(refuse)],
  ])('until the next period if %s', async (_, spoil) => {
    jest.useFakeTimers(FAKE_TIMEOUTS);
    spoil();
    const client = await busyClient(await newServer(ONE_REGION), ONE_REGION);
    await makeBusy(client);
    expect([mappingCount(), await echo(client)]).toEqual([0, NONE]);
    jest.advanceTimersByTime(SHARING_PERIOD_MS);
    await makeBusy(client);
    expect(await echo(client)).toEqual(BOTH);
  });

  it("while other clients have the server's quota", async () => {
    const server = await newServer(ONE_REGION);
    const [first, second] = [await busyClient(server), await busyClient(server)];
    expect([await echo(first), await echo(second)]).toEqual([BOTH, NONE]);
    await first.close();
    await until(() => mappingCount() === 0);
    expect(await echo(await busyClient(server))).toEqual(BOTH);
  });

  it("while other servers have the client's quota", async () => {
    const [first, second] = [await newServer(), await newServer({ rank: 1 })];
    const client = await busyClient(first, ONE_REGION);
    client.setGroup([first, second].map((server, rank) => ({ rank, uri: rankUri(server) })));
    const read = (bytes: number): Promise<unknown> => client.call({ ...TO, rank: 1 }, FILL, { bytes, value: 1 });
    for (const bytes of [SHARING_BYTES_MIN, 0, 0]) await read(bytes);
    expect([await sharedDuring(() => read(MIB)), await echo(client)]).toEqual([NONE, BOTH]);
  });
});

describe('a server', () => {
  it('frees the memory and the quota of a client that is killed during a transfer', async () => {
    const server = await newServer(ONE_REGION);
    const child = fork(new URL('busy_client.js', import.meta.url), [rankUri(server)]);
    const exited = once(child, 'exit');
    try {
      await until(() => mappingCount() === 1 && server.bulkBytes > 0, 1);
    } finally {
      child.kill('SIGKILL');
      await exited;
    }
    await until(() => mappingCount() === 0 && server.bulkBytes === 0 && server.serving === 0);
    expect(await echo(await busyClient(server))).toEqual(BOTH);
  });
});
