import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { isDaosError } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';
import { SeqPacketSocket } from '@daos/native';
import { mutate } from '@daos/simulation';

import { CHUNK_BYTES_MAX, FrameAssembler, frameSplit } from '../src/frame.js';
import { DrpcModule, DrpcRegistry, DrpcServer, drpcCall } from '../src/index.js';
import { callEncode, responseDecode, responseEncode } from '../src/message.js';

/** Messages per test; more for a soak. */
const ROUNDS = Number(process.env['DAOS_FUZZ_ROUNDS'] ?? 20_000);
const SEEDS = seedsOf('fuzz', 1, { alias: { seed: 'DAOS_FUZZ_SEED' } });
const SOCKET_ROUNDS = Math.ceil(ROUNDS / 40);
const REQUEST_BYTES_MAX = 4 * 1024 * 1024;
const PEER = { pid: 1, uid: 1, gid: 1 };
const TIMEOUT_MS = 180_000 + ROUNDS;

const MESSAGES = [
  callEncode({ module: DrpcModule.TEST, method: 1, sequence: 5n, body: Buffer.from('argument') }),
  callEncode({ module: 2, method: 207, sequence: 2n ** 62n, body: Buffer.alloc(300, 7) }),
  callEncode({ module: -1, method: -1, sequence: -1n, body: Buffer.alloc(0) }),
  callEncode({ module: DrpcModule.TEST, method: 1, sequence: 0n, body: Buffer.alloc(CHUNK_BYTES_MAX * 2, 1) }),
];

function packetsOf(message: Uint8Array): Buffer[] {
  return frameSplit(message).map((packet) => Buffer.concat(packet));
}

/** A few packets of messages, now and then changed, missing or twice. */
function conversation(random: Random): Buffer[] {
  const packets = packetsOf(MESSAGES[random.below(random.below(50) === 0 ? MESSAGES.length : 3)] as Uint8Array);
  const sent: Buffer[] = [];
  for (const packet of packets) {
    const chance = random.below(10);
    if (chance === 0) continue;
    sent.push(chance < 6 ? mutate(random, packet) : packet);
    if (chance === 1) sent.push(packet);
  }
  return sent;
}

describe('messages that were changed on their way', () => {
  it.each(SEEDS)(
    'are put together or refused, and the memory held is at most what arrived: DAOS_SEED=%d',
    (seed) => {
      const random = seededRandom(seed);
      let whole = 0;
      for (let round = 0; round < ROUNDS; round++) {
        const frames = new FrameAssembler(REQUEST_BYTES_MAX);
        const sent = conversation(random);
        let received = 0;
        try {
          for (const packet of sent) {
            received += packet.length;
            const message = frames.push(packet);
            if (!message) continue;
            whole++;
            if (message.length > received) throw new Error(`${message.length} bytes of ${received}`);
          }
        } catch (error) {
          if (!isDaosError(error, 'TRUNC', 'PROTO', 'MISMATCH', 'OVERFLOW')) throw error;
        }
      }
      expect(whole).toBeGreaterThan(ROUNDS / 10);
    },
    TIMEOUT_MS,
  );

  it.each(SEEDS)(
    'are answered by the registry, whatever is in them: DAOS_SEED=%d',
    async (seed) => {
      const random = seededRandom(seed + 1);
      const registry = new DrpcRegistry();
      registry.register(DrpcModule.TEST, (_, body) => body);
      let read = 0;
      for (let round = 0; round < ROUNDS; round++) {
        const message = mutate(random, MESSAGES[random.below(3)] as Uint8Array);
        const { response, isReadable } = await registry.process(message, PEER);
        const { sequence } = responseDecode(response);
        if (isReadable) read++;
        else if (sequence !== -1n) throw new Error(`answer ${sequence} to what could not be read`);
      }
      expect(read).toBeGreaterThan(ROUNDS / 20);
      expect(read).toBeLessThan(ROUNDS);
    },
    TIMEOUT_MS,
  );

  it.each(SEEDS)(
    'are responses or refused with DER_PROTO: DAOS_SEED=%d',
    (seed) => {
      const random = seededRandom(seed + 2);
      const response = responseEncode({ sequence: 9n, status: 0, body: Buffer.alloc(50, 3) });
      for (let round = 0; round < ROUNDS; round++) {
        try {
          responseDecode(mutate(random, response));
        } catch (error) {
          if (!isDaosError(error, 'PROTO')) throw error;
        }
      }
    },
    TIMEOUT_MS,
  );

  it.each(SEEDS)(
    'leave a server serving, and no connection behind: DAOS_SEED=%d',
    async (seed) => {
      const random = seededRandom(seed + 3);
      const dir = await mkdtemp(join(tmpdir(), 'drpc-fuzz-'));
      const path = join(dir, 's.sock');
      const server = DrpcServer.listen(path);
      server.register(DrpcModule.TEST, (_, body) => body);
      try {
        for (let round = 0; round < SOCKET_ROUNDS; round++) {
          const socket = SeqPacketSocket.connect(path);
          if (!socket) throw new Error(`nobody listens at ${path}`);
          socket.start({ packet: () => undefined, closed: () => undefined });
          // a server that hangs up in the middle is in its right
          for (const packet of conversation(random)) await socket.send([[packet, Buffer.alloc(0)]]).catch(() => undefined);
          socket.close();
          if (round % 50 === 0) expect((await drpcCall(path, DrpcModule.TEST, 1, Buffer.from('well'))).toString()).toBe('well');
        }
        expect((await drpcCall(path, DrpcModule.TEST, 1, Buffer.from('well'))).toString()).toBe('well');
      } finally {
        await server.close();
        await rm(dir, { recursive: true });
      }
    },
    TIMEOUT_MS,
  );
});
