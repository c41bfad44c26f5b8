import { telemetry } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { cartClient, defineRpc, type CartContext } from '../src/index.js';
import type { ServerConnection } from '../src/connection/server_connection.js';
import { clientOf, ECHO, FAIL, SLEEP, startServer, SUM } from './helpers.js';

/** Of what is known elsewhere, and asked for when metrics are read. */
function read(name: string, tag = 0): number {
  return telemetry.snapshot(`net/ofi+tcp/hg/${name}/ctx_${tag}`)[0]?.value ?? -1;
}

/** Answers when its connection is gone. */
const OUTLAST = defineRpc({ name: 'OUTLAST', module: 0xf2, version: 1, index: 22, request: {}, reply: {} });

/** Tags of their own, so that nothing else counts along. */
const SERVER_TAG = 77;

function value(name: string, tag = 0): number {
  return telemetry.metric(`net/ofi+tcp/${name}/ctx_${tag}`).snapshot().value;
}

describe('the metrics of a context', () => {
  let server: CartContext;
  let client: CartContext;
  const to = { rank: 0, tag: SERVER_TAG };

  beforeAll(async () => {
    server = await startServer({ tag: SERVER_TAG });
    client = clientOf(server);
    // the group's URI is that of tag 0
    client.setGroup([{ rank: 0, uri: `ofi+tcp://127.0.0.1:${server.port - SERVER_TAG}` }]);
  });

  afterAll(async () => {
    await client.close();
    await server.close();
  });

  it('count messages, and those that are under way', async () => {
    telemetry.reset('net');
    await client.call(to, ECHO, { text: 'a', replyBytes: 0 });
    const slow = client.call(to, SLEEP, { ms: 100 });
    await until(() => server.serving === 1);
    expect([read('req_sent'), read('resp_recv'), read('active_rpcs')]).toEqual([2, 1, 1]);
    expect([read('req_recv', SERVER_TAG), read('resp_sent', SERVER_TAG), read('active_rpcs', SERVER_TAG)]).toEqual([2, 1, 1]);
    await slow;
    expect([read('active_rpcs'), read('active_rpcs', SERVER_TAG)]).toEqual([0, 0]);
    // a handshake and two calls
    expect([read('frames_sent'), read('frames_sent', SERVER_TAG)]).toEqual([3, 3]);
  });

  it('count replies that came too late for their caller to be there', async () => {
    telemetry.reset('net');
    const short = clientOf(server);
    short.setGroup([{ rank: 0, uri: `ofi+tcp://127.0.0.1:${server.port - SERVER_TAG}` }]);
    server.handle(OUTLAST, async (request) => {
      const { connection } = request as unknown as { readonly connection: ServerConnection };
      await until(() => connection.isClosed, 5);
      return { output: {} };
    });
    const lost = expect(short.call(to, OUTLAST, {})).rejects.toMatchObject({ der: 'CANCELED' });
    await until(() => server.serving === 1);
    await short.close();
    await lost;
    await until(() => value('CM_RPC_REPLY_FAILED', SERVER_TAG) === 1);
    expect(value('CM_RPC_REPLIED', SERVER_TAG)).toBe(0);
  });

  it('count what was sent, and how it ended', async () => {
    telemetry.reset('net');
    await client.call(to, ECHO, { text: 'a', replyBytes: 0 });
    await expect(client.call(to, FAIL, { status: -1001 })).rejects.toMatchObject({ der: 'NO_PERM' });
    await expect(client.call(to, SLEEP, { ms: 5000 }, { timeoutMs: 50 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
    expect(value('CM_RPC_SENT')).toBe(3);
    expect(value('CM_RPC_COMPLETED')).toBe(1);
    expect(value('CM_RPC_COMPLETED_ERR')).toBe(2);
    expect(value('CM_RPC_TIMEDOUT')).toBe(1);
    // a busy server reads the last one when its caller has given up: it is not to count in the next test
    await until(() => value('CM_RPC_RECV', SERVER_TAG) === 3);
  });

  it('count what was received and replied to, and transfers of long data', async () => {
    telemetry.reset('net');
    await client.call(to, SUM, {}, { data: [Buffer.alloc(100)] });
    await client.call(to, SUM, {}, { data: [Buffer.alloc(2_000_000)] });
    expect(value('CM_RPC_RECV', SERVER_TAG)).toBe(2);
    expect(value('CM_RPC_REPLIED', SERVER_TAG)).toBe(2);
    expect(value('hg/bulks', SERVER_TAG)).toBe(1);
  });

  it('count calls that waited for a quota, and addresses where nobody listens', async () => {
    telemetry.reset('net');
    const bounded = cartClient({ rpcQuota: 1 });
    bounded.setGroup([{ rank: 0, uri: 'ofi+tcp://127.0.0.1:1' }]);
    const calls = [1, 2, 3].map(() => bounded.call({ rank: 0, tag: 0 }, SUM, {}));
    expect(value('CM_RPC_WAITQ_DEPTH')).toBe(2);
    expect(value('CM_RPC_QUOTA_EXCEEDED')).toBe(2);
    for (const { status } of await Promise.allSettled(calls)) expect(status).toBe('rejected');
    expect(value('CM_RPC_WAITQ_DEPTH')).toBe(0);
    expect(value('CM_FAILED_ADDR')).toBeGreaterThan(0);
    await bounded.close();
  });
});
