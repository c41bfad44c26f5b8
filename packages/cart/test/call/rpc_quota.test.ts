import { createServer } from 'node:net';

import { until } from '@daos/gurt/testing';

import { unixName, uriOf } from '../../src/connection/address.js';
import { QUEUE_MAX } from '../../src/limits.js';
import { FrameType } from '../../src/wire/frame.js';
import { HELLO_REPLY } from '../../src/wire/hello.js';
import { cartClient, INLINE_BYTES_MAX, type CartContext } from '../../src/index.js';
import { clientOf, ECHO, MISSING, startServer } from '../helpers.js';
import { frameBytes, RawClient } from '../raw_client.js';

const TO = { rank: 0, tag: 0 };

/** Data that a server pulls. */
const LONG = [Buffer.alloc(INLINE_BYTES_MAX + 1)];

describe('a quota of calls', () => {
  let server: CartContext;
  let client: CartContext;
  let running: number;
  let most: number;
  let finish: (() => void)[];

  beforeEach(async () => {
    running = 0;
    most = 0;
    finish = [];
    server = await startServer();
    server.handle(MISSING, async () => {
      most = Math.max(most, ++running);
      await new Promise<void>((resolve) => finish.push(resolve));
      running--;
      return { output: {} };
    });
    client = clientOf(server, { rpcQuota: 3 });
  });

  afterEach(async () => {
    await client.close();
    for (const end of finish) end();
    await server.close();
  });

  /** Lets handlers end one by one until all calls are through. */
  async function finishAll(calls: Promise<unknown>[]): Promise<void> {
    let isOver = false;
    const all = Promise.all(calls).finally(() => (isOver = true));
    while (!isOver) {
      finish.shift()?.();
      await new Promise((resolve) => setImmediate(resolve));
    }
    await all;
  }

  it('is respected, and all calls beyond it complete in turn', async () => {
    const calls = Array.from({ length: 30 }, () => client.call(TO, MISSING, {}));
    await until(() => running === 3);
    await finishAll(calls);
    expect(most).toBe(3);
  });

  it.each([3, 0])('of %i rejects a call beyond the queue as overload, not as a full container', async (quota) => {
    client.setRpcQuota(quota);
    const queued = Array.from({ length: quota + QUEUE_MAX }, () => client.call(TO, MISSING, {}));
    await expect(client.call(TO, MISSING, {})).rejects.toMatchObject({ der: 'OVERLOAD_RETRY' });
    await Promise.allSettled([...queued, client.close()]);
  });

  it('of bulks holds back calls with data to be pulled, and no others', async () => {
    client.setRpcQuota(0);
    client.setBulkQuota(2);
    const calls = Array.from({ length: 5 }, () => client.call(TO, MISSING, {}, { data: LONG }));
    await until(() => running === 2);
    expect((await client.call(TO, ECHO, { text: 'short', replyBytes: 0 })).output.text).toBe('short');
    await finishAll(calls);
    expect(most).toBe(2);
  });

  it('of bulks and one of all calls hold together, and both are given back', async () => {
    client.setBulkQuota(2);
    const long = Array.from({ length: 6 }, () => client.call(TO, MISSING, {}, { data: LONG }));
    const short = Array.from({ length: 6 }, () => client.call(TO, MISSING, {}));
    await finishAll([...long, ...short]);
    await finishAll(Array.from({ length: 6 }, () => client.call(TO, MISSING, {}, { data: LONG })));
    expect(most).toBeLessThanOrEqual(3);
  });

  it('of bulks is that of D_QUOTA_BULKS, else 64 for clients and none for servers', () => {
    expect([client.bulkQuota, server.bulkQuota]).toEqual([64, 0]);
    process.env['D_QUOTA_BULKS'] = '7';
    const bounded = cartClient();
    delete process.env['D_QUOTA_BULKS'];
    expect(bounded.bulkQuota).toBe(7);
    return bounded.close();
  });

  it('lets waiting calls go when it is raised or lifted', async () => {
    const calls = Array.from({ length: 10 }, () => client.call(TO, MISSING, {}));
    await until(() => running === 3);
    client.setRpcQuota(5);
    await until(() => running === 5);
    client.setRpcQuota(0);
    await until(() => running === 10);
    await finishAll(calls);
    expect(client.rpcQuota).toBe(0);
  });

  it('ends calls that wait at their deadline, when aborted, and when the context closes', async () => {
    const held = Array.from({ length: 3 }, () => client.call(TO, MISSING, {}).catch((error: unknown) => error));
    await until(() => running === 3);
    await expect(client.call(TO, ECHO, { text: '', replyBytes: 0 }, { timeoutMs: 40 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
    const controller = new AbortController();
    const aborted = expect(client.call(TO, ECHO, { text: '', replyBytes: 0 }, { signal: controller.signal })).rejects.toMatchObject({
      der: 'CANCELED',
    });
    controller.abort();
    await aborted;
    const closed = expect(client.call(TO, ECHO, { text: '', replyBytes: 0 })).rejects.toMatchObject({ der: 'CANCELED' });
    await client.close();
    await closed;
    for (const error of await Promise.all(held)) expect(error).toMatchObject({ der: 'CANCELED' });
  });

  it('lets waiting calls connect anew, once, when the connection is lost', async () => {
    const at = { host: '127.0.0.9', port: server.port };
    const peers: RawClient[] = [];
    const fake = createServer((socket) => peers.push(RawClient.over(socket))).listen(unixName(at));
    const caller = cartClient({ rpcQuota: 2, inFlightMax: 1 });
    caller.setGroup([{ rank: 0, uri: uriOf(at) }]);
    const calls = Array.from({ length: 3 }, () => caller.call(TO, MISSING, {}).catch((error: unknown) => error));
    await until(() => peers.length === 1);
    const [first] = peers;
    first?.send(
      frameBytes(HELLO_REPLY.encode({ version: 2, versionMin: 1, versionMax: 2, message: '' }), Buffer.alloc(0), (header) => {
        header.type = FrameType.HELLO_REPLY;
      }),
    );
    expect((await first?.frame())?.header.type).toBe(FrameType.HELLO);
    expect((await first?.frame())?.header.type).toBe(FrameType.REQUEST);
    first?.close();
    await until(() => peers.length > 1);
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(peers.length).toBe(2);
    await caller.close();
    await Promise.all(calls);
    await new Promise((resolve) => fake.close(resolve));
  });

  it('is given back by calls that fail, to a rank outside the group as well', async () => {
    const calls = Array.from({ length: 20 }, () => server.call({ rank: 7, tag: 0 }, ECHO, { text: '', replyBytes: 0 }));
    server.setRpcQuota(1);
    const later = Array.from({ length: 20 }, () => server.call({ rank: 7, tag: 0 }, ECHO, { text: '', replyBytes: 0 }));
    for (const result of await Promise.allSettled([...calls, ...later])) {
      expect(result).toMatchObject({ status: 'rejected', reason: { der: 'OOG' } });
    }
  });

  it('throws DER_INVAL for anything but a whole number from 0', () => {
    for (const max of [-1, 1.5, Number.NaN]) {
      expect(() => client.setRpcQuota(max)).toThrow(expect.objectContaining({ der: 'INVAL' }));
      expect(() => cartClient({ rpcQuota: max })).toThrow(expect.objectContaining({ der: 'INVAL' }));
    }
  });
});
