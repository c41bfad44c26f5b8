import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import { until } from '@daos/gurt/testing';

import { FrameType } from '../../src/wire/frame.js';
import { BODY_BYTES_MAX, INLINE_BYTES_MAX } from '../../src/limits.js';
import { ECHO, startServer } from '../helpers.js';
import { frameBytes, helloBytes, RawClient } from '../raw_client.js';

const PEERS = 16;
const FRAME_BYTES = BODY_BYTES_MAX + INLINE_BYTES_MAX;
/** Of anything else that a connection needs, or that is on its way to be collected. */
const SLACK_BYTES = 256 * 1024;

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

/** What buffers take when the garbage of before is gone: threads that may have to wait for a processor free it after a collection. */
async function settledBytes(): Promise<number> {
  let least = Infinity;
  for (let same = 0; same < 10; same++) {
    collectGarbage();
    await new Promise((resolve) => setTimeout(resolve, 20));
    const now = process.memoryUsage().arrayBuffers;
    if (now < least) same = 0;
    least = Math.min(now, least);
  }
  return least;
}

/** The test's own limit ends it when the condition never comes. */
async function checkMemory(peers: readonly RawClient[]): Promise<void> {
  // shared by all peers, which are in this process
  const largest = frameBytes(Buffer.alloc(BODY_BYTES_MAX), Buffer.alloc(INLINE_BYTES_MAX), (header) => {
    header.type = FrameType.REQUEST;
    header.opcode = ECHO.opcode;
  });
  for (const peer of peers) {
    peer.send(helloBytes());
    await peer.frame();
  }
  const before = await settledBytes();
  const grown = (): number => process.memoryUsage().arrayBuffers - before;
  for (const { socket } of peers) socket.write(largest.subarray(0, -1));
  await until(() => grown() > PEERS * (FRAME_BYTES - SLACK_BYTES));
  await until(() => peers.every(({ socket }) => socket.writableLength === 0));
  await until(() => {
    collectGarbage();
    return grown() < PEERS * (FRAME_BYTES + SLACK_BYTES);
  });
  expect(grown()).toBeGreaterThan(PEERS * (FRAME_BYTES - SLACK_BYTES));
  for (const peer of peers) peer.close();
  await until(() => {
    collectGarbage();
    return grown() < PEERS * SLACK_BYTES;
  });
}

describe('the memory of connections', () => {
  it('is that of one frame each, however long peers keep it open, and goes back with them', async () => {
    const server = await startServer();
    const peers = await Promise.all(Array.from({ length: PEERS }, () => RawClient.connect(server)));
    try {
      await checkMemory(peers);
    } finally {
      for (const peer of peers) peer.close();
      await server.close();
    }
  });
});
