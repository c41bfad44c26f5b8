import { readFileSync } from 'node:fs';

import { defineRpc, f, type CartContext, type CartListenOptions } from '../../src/index.js';
import { SHARING_BYTES_MIN } from '../../src/limits.js';
import { netMetrics } from '../../src/net_metrics.js';
import { ECHO, startServer } from '../helpers.js';

export const MIB = 1024 * 1024;
/** Not that of clients, so that each side has its own metrics. */
const SERVER_TAG = 78;
export const TO = { rank: 0, tag: SERVER_TAG };

/** Replies with so many bytes of one value. */
export const FILL = defineRpc({ name: 'FILL', module: 0xf2, version: 1, index: 30, request: { bytes: f.u32, value: f.u32 }, reply: {} });

export async function startFillServer(options: Partial<CartListenOptions> = {}): Promise<CartContext> {
  const server = await startServer({ tag: SERVER_TAG, ...options });
  server.handle(FILL, ({ input }) => ({ output: {}, data: [Buffer.alloc(input.bytes, input.value)] }));
  return server;
}

/** The URI of the server's rank, which is that of tag 0. */
export function rankUri(server: CartContext): string {
  return `ofi+tcp://127.0.0.1:${server.port - SERVER_TAG}`;
}

/** Two round trips, after which a negotiation that has begun is complete. */
export async function settle(client: CartContext): Promise<void> {
  for (let i = 0; i < 2; i++) await client.call(TO, ECHO, { text: '', replyBytes: 0 });
}

/** Reads enough for the client to request shared memory. */
export async function makeBusy(client: CartContext): Promise<void> {
  await client.call(TO, FILL, { bytes: SHARING_BYTES_MIN, value: 1 });
  await settle(client);
}

/** The bytes that clients and servers of this process send through shared memory during `work`. */
export async function sharedDuring(work: () => Promise<unknown>): Promise<{ readonly client: number; readonly server: number }> {
  const [client, server] = [netMetrics(0).sharedBytes, netMetrics(SERVER_TAG).sharedBytes];
  const before = { client: client.total, server: server.total };
  await work();
  return { client: client.total - before.client, server: server.total - before.server };
}

/** Of this process, which maps a region twice if it has both ends of the connection. */
export function mappingCount(): number {
  return readFileSync('/proc/self/maps', 'latin1').split('/memfd:daos ').length - 1;
}
