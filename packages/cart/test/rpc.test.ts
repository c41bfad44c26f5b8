import { execFile } from 'node:child_process';
import { createServer } from 'node:net';
import { promisify } from 'node:util';

import { DaosError, Hlc, isConnectionRefused, unixMsToHlc } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { BULK_BUDGET_BYTES, BULK_PIECE_BYTES } from '../src/limits.js';
import { cartClient, cartListen, INLINE_BYTES_MAX, type CartContext } from '../src/index.js';
import { SWIM_PING } from '../src/swim/rpc.js';
import { clientOf, ECHO, FAIL, MISSING, SLEEP, startServer, SUM, sumOf } from './helpers.js';
import { describeProviders } from './provider/providers.js';

const TO = { rank: 0, tag: 0 };

function pattern(length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  for (let i = 0; i < length; i++) bytes[i] = (i * 31) & 0xff;
  return bytes;
}

describeProviders('a call', (where) => {
  let server: CartContext;
  let client: CartContext;

  beforeAll(async () => {
    server = await startServer(where);
    client = clientOf(server);
  });

  afterAll(async () => {
    await client.close();
    await server.close();
  });

  it('returns the output and the bytes behind the reply', async () => {
    const { output, data } = await client.call(TO, ECHO, { text: 'héllo', replyBytes: 0 }, { data: [Buffer.from('abc')] });
    expect(output).toEqual({ text: 'héllo', dataLength: 3 });
    expect(Buffer.from(data).toString()).toBe('abc');
    expect((await client.call(TO, ECHO, { text: '', replyBytes: 0 })).data.length).toBe(0);
  });

  it.each([1, 4096, 20_000, 70_000, INLINE_BYTES_MAX, INLINE_BYTES_MAX + 1, BULK_PIECE_BYTES, BULK_PIECE_BYTES + 1, 6_000_001])(
    'carries %i bytes there and back unchanged',
    async (length) => {
      const bytes = pattern(length);
      const { output, data } = await client.call(TO, ECHO, { text: 'x', replyBytes: 0 }, { data: [bytes] });
      expect(output.dataLength).toBe(length);
      expect(Buffer.compare(data, bytes)).toBe(0);
      expect(server.bulkBytes).toBe(0);
    },
  );

  it('gathers data from many blocks, empty ones included', async () => {
    const bytes = pattern(3_000_000);
    const blocks = [bytes.subarray(0, 1), bytes.subarray(1, 1), bytes.subarray(1, 1_500_000), bytes.subarray(1_500_000)];
    const { output } = await client.call(TO, SUM, {}, { data: blocks });
    expect(output).toEqual({ sum: sumOf(bytes), length: bytes.length });
  });

  it('asks for memory when a long reply comes', async () => {
    const asked: number[] = [];
    const memory = new Uint8Array(1 << 20);
    const sink = (bytes: number): Uint8Array | undefined => {
      asked.push(bytes);
      return bytes > memory.length ? undefined : memory.subarray(0, bytes);
    };
    for (const length of [100, 1 << 20, (1 << 20) + 1]) {
      const { data } = await client.call(TO, ECHO, { text: '', replyBytes: length }, { sink });
      expect([data.length, data.every((byte) => byte === 7), data.buffer === memory.buffer]).toEqual([length, true, length === 1 << 20]);
    }
    expect(asked).toEqual([1 << 20, (1 << 20) + 1]);
  });

  it('lands the reply in the sink when it fills it', async () => {
    for (const length of [100, 50_000, 2_000_000]) {
      const sink = new Uint8Array(length);
      const { data } = await client.call(TO, ECHO, { text: '', replyBytes: length }, { sink });
      expect(data.buffer).toBe(sink.buffer);
      expect(sink.every((byte) => byte === 7)).toBe(true);
      const short = await client.call(TO, ECHO, { text: '', replyBytes: length }, { sink: new Uint8Array(10) });
      expect(short.data.length).toBe(length);
    }
  });

  it('keeps many calls apart', async () => {
    const calls = Array.from({ length: 2000 }, (_, i) => client.call(TO, ECHO, { text: `${i}`, replyBytes: i % 50 }));
    const results = await Promise.all(calls);
    results.forEach(({ output, data }, i) => {
      expect(output.text).toBe(`${i}`);
      expect(data.length).toBe(i % 50);
    });
  });

  it('reports the error of its handler: the same DaosError, with its message', async () => {
    await expect(client.call(TO, FAIL, { status: -1005 })).rejects.toMatchObject({ der: 'NONEXIST', detail: 'as asked' });
    await expect(client.call(TO, FAIL, { status: -2007 })).rejects.toMatchObject({ der: 'STALE' });
  });

  it('answers DER_MISC, without internals, when a handler fails unexpectedly', async () => {
    await expect(client.call(TO, FAIL, { status: 0 })).rejects.toMatchObject({
      der: 'MISC',
      detail: expect.not.stringContaining('a bug'),
    });
  });

  it('of an unregistered opcode is answered DER_UNREG, and the connection goes on', async () => {
    await expect(client.call(TO, MISSING, {})).rejects.toMatchObject({ der: 'UNREG' });
    expect((await client.call(TO, ECHO, { text: 'on', replyBytes: 0 })).output.text).toBe('on');
  });

  it('answers DER_BAD_TARGET to a request for another rank or tag', async () => {
    const stranger = cartClient();
    stranger.setGroup([{ rank: 9, uri: server.uri }]);
    await expect(stranger.call({ rank: 9, tag: 0 }, ECHO, { text: '', replyBytes: 0 })).rejects.toMatchObject({ der: 'BAD_TARGET' });
    await stranger.close();
  });

  it('throws DER_INVAL for input that does not fit, and leaves the connection sane', async () => {
    await expect(client.call(TO, SLEEP, { ms: -1 })).rejects.toMatchObject({ der: 'INVAL' });
    await expect(client.call(TO, ECHO, { text: 7 as unknown as string, replyBytes: 0 })).rejects.toBeDefined();
    expect((await client.call(TO, ECHO, { text: 'on', replyBytes: 0 })).output.text).toBe('on');
  });

  it('throws DER_OVERFLOW for more data than an RPC may carry', async () => {
    const block = Buffer.alloc(33 * 1024 * 1024);
    await expect(client.call(TO, SUM, {}, { data: [block, block] })).rejects.toMatchObject({ der: 'OVERFLOW' });
  });

  it('throws DER_TIMEDOUT at the deadline, and a late reply harms nothing', async () => {
    let isAnswered = false;
    const patient = client.call(TO, SLEEP, { ms: 300 }).then(({ output }) => {
      isAnswered = true;
      return output;
    });
    await expect(client.call(TO, SLEEP, { ms: 300 }, { timeoutMs: 60 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
    expect(isAnswered).toBe(false);
    expect(await patient).toEqual({});
    expect((await client.call(TO, SLEEP, { ms: 300 })).output).toEqual({});
  });

  it('throws DER_CANCELED when aborted, before or after it was sent', async () => {
    await expect(client.call(TO, SLEEP, { ms: 500 }, { signal: AbortSignal.abort() })).rejects.toMatchObject({ der: 'CANCELED' });
    const controller = new AbortController();
    const call = client.call(TO, SLEEP, { ms: 500 }, { signal: controller.signal });
    setTimeout(() => controller.abort(), 20);
    await expect(call).rejects.toMatchObject({ der: 'CANCELED' });
  });

  it('may share its signal with many others, without a warning of Node.js', async () => {
    const program = `import { cartClient, PROTO_QUERY } from '@daos/cart';
      const client = cartClient();
      client.setGroup([{ rank: 0, uri: '${server.uri}' }]);
      const { signal } = new AbortController();
      await Promise.all(Array.from({ length: 20 }, () => client.call({ rank: 0, tag: 0 }, PROTO_QUERY, { module: 255, versions: [4] }, { signal })));
      await client.close();`;
    const { stderr } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
    expect(stderr).toBe('');
  });

  it('to a tag that is no whole number is DER_INVAL', async () => {
    await expect(client.call({ rank: 0, tag: 0.5 }, ECHO, { text: '', replyBytes: 0 })).rejects.toMatchObject({
      der: 'INVAL',
      detail: expect.stringContaining('invalid tag 0.5') as string,
    });
  });

  it('to a rank that does not exist ends at once: DER_OOG', async () => {
    await expect(client.call({ rank: 5, tag: 0 }, ECHO, { text: '', replyBytes: 0 })).rejects.toMatchObject({ der: 'OOG' });
  });
});

describeProviders('a connection', (where) => {
  it('throws DER_UNREACH when nobody listens', async () => {
    const server = await startServer(where);
    const client = clientOf(server);
    await server.close();
    const error = (await client.call(TO, ECHO, { text: '', replyBytes: 0 }).catch((failure: unknown) => failure)) as DaosError;
    expect(error).toMatchObject({ der: 'UNREACH' });
    const relayed = DaosError.fromStatus(error.status, error.detail);
    expect([error, relayed].map(isConnectionRefused)).toEqual([true, false]);
    await client.close();
  });

  it('throws DER_TIMEDOUT when somebody listens who says nothing', async () => {
    const silent = createServer((socket) => socket.resume());
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    const address = silent.address();
    if (address === null || typeof address === 'string') throw new Error('nobody listens');
    const client = cartClient();
    client.setGroup([{ rank: 0, uri: `tcp://127.0.0.1:${address.port}` }]);
    try {
      await expect(client.call(TO, ECHO, { text: '', replyBytes: 0 }, { timeoutMs: 50 })).rejects.toMatchObject({
        der: 'TIMEDOUT',
        detail: 'ECHO to rank 0 tag 0: not connected within 50 ms',
      });
    } finally {
      await client.close();
      await new Promise((resolve) => silent.close(resolve));
    }
  });

  it('fails calls on the way with DER_HG when it breaks, and is made anew by the next call', async () => {
    const server = await startServer(where);
    const port = server.port;
    const client = clientOf(server);
    const lost = client.call(TO, SLEEP, { ms: 5000 });
    const lostToo = expect(lost).rejects.toMatchObject({ der: 'HG' });
    await client.call(TO, ECHO, { text: '', replyBytes: 0 });
    await server.close();
    await lostToo;
    const again = await startServer({ ...where, port });
    expect((await client.call(TO, ECHO, { text: 'again', replyBytes: 0 })).output.text).toBe('again');
    await client.close();
    await again.close();
  });

  it('limits the calls on the wire and sends the others in order', async () => {
    const server = await startServer(where);
    const client = clientOf(server, { inFlightMax: 4 });
    let most = 0;
    const watch = setInterval(() => (most = Math.max(most, server.serving)), 1);
    await Promise.all(Array.from({ length: 40 }, () => client.call(TO, SLEEP, { ms: 5 })));
    clearInterval(watch);
    expect(most).toBeGreaterThan(0);
    expect(most).toBeLessThanOrEqual(4);
    await client.close();
    await server.close();
  });

  it('lets requests wait while the server is not open yet', async () => {
    const server = await startServer({ ...where, closedAtFirst: true });
    const client = clientOf(server);
    let done = false;
    const call = client.call(TO, ECHO, { text: 'x', replyBytes: 0 }).then(() => (done = true));
    await new Promise((resolve) => setTimeout(resolve, 60));
    expect(done).toBe(false);
    server.open();
    await call;
    await client.close();
    await server.close();
  });

  it('finishes what is being served when it drains, and refuses new requests with DER_UNREACH', async () => {
    const server = await startServer(where);
    const client = clientOf(server);
    const slow = client.call(TO, SLEEP, { ms: 100 });
    await until(() => server.serving !== 0, 1);
    const drained = server.drain(2000);
    await expect(client.call(TO, ECHO, { text: '', replyBytes: 0 })).rejects.toMatchObject({ der: 'UNREACH' });
    expect(await drained).toBe(true);
    await expect(slow).resolves.toBeDefined();
    await client.close();
    await server.close();
  });

  it('ends draining when it is closed meanwhile', async () => {
    const other = await startServer(where);
    const caller = clientOf(other);
    const cut = expect(caller.call(TO, SLEEP, { ms: 10_000 })).rejects.toMatchObject({ der: 'HG' });
    await until(() => other.serving !== 0, 5);
    const drained = other.drain(60_000);
    await other.close();
    await drained;
    await cut;
    await caller.close();
  });

  it('throws DER_BUSY for an address in use', async () => {
    const server = await startServer(where);
    await expect(startServer({ ...where, port: server.port })).rejects.toMatchObject({ der: 'BUSY' });
    await server.close();
  });

  it('fails calls with DER_CANCELED when the caller closes', async () => {
    const server = await startServer(where);
    const client = clientOf(server);
    const call = client.call(TO, SLEEP, { ms: 1000 });
    const outcome = expect(call).rejects.toMatchObject({ der: 'CANCELED' });
    await new Promise((resolve) => setTimeout(resolve, 20));
    await client.close();
    await outcome;
    await expect(client.call(TO, SLEEP, { ms: 1 })).rejects.toMatchObject({ der: 'CANCELED' });
    await server.close();
  });

  it('drops a rank that left the group, with its calls', async () => {
    const server = await startServer(where);
    const client = clientOf(server);
    const call = client.call(TO, SLEEP, { ms: 1000 });
    const outcome = expect(call).rejects.toMatchObject({ der: 'OOG' });
    await new Promise((resolve) => setTimeout(resolve, 20));
    client.setGroup([], 7);
    await outcome;
    expect(client.groupVersion).toBe(7);
    await client.close();
    await server.close();
  });
});

describeProviders('bulk data', (where) => {
  it('never takes more memory than the budget, and all requests succeed in turn', async () => {
    const budget = 3 * 1024 * 1024;
    const server = await startServer({ ...where, bulkBudgetBytes: budget });
    const client = clientOf(server);
    let most = 0;
    let [active, queued] = [0, 0];
    const watch = setInterval(() => {
      most = Math.max(most, server.bulkBytes);
      active = Math.max(active, server.bulkRequests.active);
      queued = Math.max(queued, server.bulkRequests.queued);
    }, 1);
    const block = pattern(1024 * 1024);
    const sum = sumOf(block);
    const results = await Promise.all(Array.from({ length: 24 }, () => client.call(TO, SUM, {}, { data: [block] })));
    clearInterval(watch);
    for (const { output } of results) expect(output.sum).toBe(sum);
    expect(most).toBeLessThanOrEqual(budget);
    expect(active).toBe(3);
    expect(queued).toBeGreaterThan(0);
    expect(server.bulkBytes).toBe(0);
    expect(server.bulkRequests).toEqual({ active: 0, queued: 0 });
    expect(BULK_BUDGET_BYTES).toBeGreaterThan(budget);
    await client.close();
    await server.close();
  });

  it('gives memory back when the client goes away in the middle', async () => {
    const server = await startServer(where);
    const block = Buffer.alloc(30 * 1024 * 1024);
    const clients = Array.from({ length: 4 }, () => clientOf(server));
    const calls = clients.map((client) => client.call(TO, SUM, {}, { data: [block] }).catch((error: Error) => error));
    await new Promise((resolve) => setTimeout(resolve, 15));
    await Promise.all(clients.map((client) => client.close()));
    await Promise.all(calls);
    // the test's own limit ends it when they keep something
    await until(() => server.bulkBytes === 0 && server.serving === 0);
    await server.close();
  });

  it('gives up pulling when the caller has given up', async () => {
    const server = await startServer({ ...where, bulkBudgetBytes: 1024 * 1024 });
    const client = clientOf(server);
    const controller = new AbortController();
    const first = client.call(TO, SUM, {}, { data: [Buffer.alloc(40 * 1024 * 1024)], signal: controller.signal });
    const second = client.call(TO, SUM, {}, { data: [Buffer.alloc(2 * 1024 * 1024, 1)] });
    setTimeout(() => controller.abort(), 2);
    await first.catch((error: unknown) => expect(error).toMatchObject({ der: 'CANCELED' }));
    expect((await second).output.sum).toBe(2 * 1024 * 1024);
    expect(server.bulkBytes).toBe(0);
    await client.close();
    await server.close();
  });
});

describe('HLC over the network', () => {
  it('is forwarded by a client, which never moves the clocks of servers with its own', async () => {
    const ahead = new Hlc(() => Date.now() + 500);
    const one = await startServer({ hlc: ahead });
    const hlc = new Hlc();
    const two = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, hlc, rank: 1 });
    two.handle(ECHO, (request) => ({ output: { text: `${request.hlc}`, dataLength: 0 } }));
    const client = cartClient();
    client.setGroup([
      { rank: 0, uri: one.uri },
      { rank: 1, uri: two.uri },
    ]);
    const before = (await client.call({ rank: 1, tag: 0 }, ECHO, { text: '', replyBytes: 0 })).output.text;
    expect(before).toBe('0');
    await client.call(TO, ECHO, { text: '', replyBytes: 0 });
    const seen = BigInt((await client.call({ rank: 1, tag: 0 }, ECHO, { text: '', replyBytes: 0 })).output.text);
    expect(seen).toBeGreaterThan(0n);
    expect(hlc.get()).toBeGreaterThan(seen);
    await client.close();
    await Promise.all([one.close(), two.close()]);
  });

  it('fails a call that forwards what is beyond epsilon: DER_HLC_SYNC', async () => {
    const far = await startServer({ hlc: new Hlc(() => Date.now() + 60_000) });
    const server = await startServer();
    const client = cartClient();
    client.setGroup([{ rank: 0, uri: far.uri }]);
    await client.call(TO, ECHO, { text: '', replyBytes: 0 });
    client.setGroup([{ rank: 0, uri: server.uri }]);
    await expect(client.call(TO, ECHO, { text: '', replyBytes: 0 })).rejects.toMatchObject({ der: 'HLC_SYNC' });
    await client.close();
    await Promise.all([far.close(), server.close()]);
  });

  interface Pair {
    readonly ahead: CartContext;
    readonly right: CartContext;
    /** Clock of the right one. */
    readonly hlc: Hlc;
    readonly drifts: () => number;
  }

  const started: CartContext[] = [];
  afterEach(() => Promise.all(started.splice(0).map((context) => context.close())));

  /** An engine whose wall clock is `aheadMs` ahead, and one whose is right, which counts what it hears of drifts. */
  async function startPair(aheadMs: number): Promise<Pair> {
    let drifts = 0;
    const hlc = new Hlc();
    const ahead = await startServer({ hlc: new Hlc(() => Date.now() + aheadMs), rank: 0 });
    const right = await startServer({ hlc, rank: 1, onClockDrift: () => drifts++ });
    started.push(ahead, right);
    for (const context of [ahead, right])
      context.setGroup([
        { rank: 0, uri: ahead.uri },
        { rank: 1, uri: right.uri },
      ]);
    return { ahead, right, hlc, drifts: () => drifts };
  }
  const NOTHING = { text: '', replyBytes: 0 };

  it('within epsilon lets requests and replies succeed', async () => {
    const { ahead, right, drifts } = await startPair(500);
    await ahead.call({ rank: 1, tag: 0 }, ECHO, NOTHING);
    await right.call(TO, ECHO, NOTHING);
    expect(drifts()).toBe(0);
  });

  it('beyond epsilon fails requests and replies with DER_HLC_SYNC, and the callback runs once', async () => {
    const { ahead, right, drifts } = await startPair(60_000);
    for (let i = 0; i < 3; i++) {
      await expect(ahead.call({ rank: 1, tag: 0 }, ECHO, NOTHING)).rejects.toMatchObject({ der: 'HLC_SYNC' });
      await expect(right.call(TO, ECHO, NOTHING)).rejects.toMatchObject({ der: 'HLC_SYNC' });
    }
    expect(drifts()).toBe(1);
  });

  it('beyond epsilon lets SWIM go on, its requests and its replies', async () => {
    const { ahead, right, hlc, drifts } = await startPair(60_000);
    for (const server of [ahead, right]) {
      server.handle(SWIM_PING, () => ({ output: { rc: 0, excludedGroupVersion: 0, updates: [] } }));
    }
    expect((await ahead.call({ rank: 1, tag: 0 }, SWIM_PING, { updates: [] })).output.rc).toBe(0);
    expect((await right.call(TO, SWIM_PING, { updates: [] })).output.rc).toBe(0);
    expect(drifts()).toBe(1);
    expect(hlc.get()).toBeLessThan(unixMsToHlc(Date.now() + 30_000));
  });
});
