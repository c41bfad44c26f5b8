import { randomBytes } from 'node:crypto';

import { isDaosError } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { INLINE_BYTES_MAX, SHARED_REGION_BYTES } from '../../src/limits.js';
import { MAPPED_BYTES, SLOT_BYTES, SlotRegion } from '../../src/provider/sockets/slot_region.js';
import { FrameType, type FrameHeader } from '../../src/wire/frame.js';
import { FrameParser, LANDING_MIN, type FrameReceiver } from '../../src/wire/frame_parser.js';
import { FrameWriter } from '../../src/wire/frame_writer.js';
import { frameBytes } from '../raw_client.js';

const SEEDS = seedsOf('sharing/frames', 3);
const FRAMES = 300;
const HEADERS = 1000;
const NOTHING = Buffer.alloc(0);
const DIRECTION_BYTES = SHARED_REGION_BYTES / 2;
/** Each payload is a part of this; its offset depends on the seed. */
const SOURCE = randomBytes(2 * DIRECTION_BYTES);
const EDGES = [1, LANDING_MIN, INLINE_BYTES_MAX, SLOT_BYTES, 2 * SLOT_BYTES, 5 * SLOT_BYTES, DIRECTION_BYTES];

/** Half of the lengths are at a boundary, or one byte from it. */
function randomLength(random: Random): number {
  return random.below(2) === 0 ? random.below(4 * SLOT_BYTES) : EDGES[random.below(EDGES.length)]! + random.below(3) - 1;
}

function randomBlocks(random: Random, data: Buffer): Buffer[] {
  const cuts = [0, random.below(data.length + 1), random.below(data.length + 1), data.length].sort((a, b) => a - b);
  return cuts.slice(1).map((end, i) => data.subarray(cuts[i], end));
}

/** Compares each frame with the payload of its id, and discards the long data of every seventh. */
class Verifier implements FrameReceiver {
  readonly payloads: Buffer[] = [];
  readonly wrongIds: number[] = [];
  frames = 0;
  sharedFrames = 0;

  landing({ rpcId, dataLength }: FrameHeader): Uint8Array | undefined {
    return rpcId % 7 === 0 ? undefined : Buffer.allocUnsafe(dataLength);
  }

  onFrame({ rpcId, slots, dataLength }: FrameHeader, buf: Buffer, _: DataView, bodyStart: number, landed: Uint8Array | undefined): void {
    const isLong = dataLength > LANDING_MIN;
    const data = isLong ? (landed ?? NOTHING) : buf.subarray(bodyStart, bodyStart + dataLength);
    const expected = isLong && rpcId % 7 === 0 ? NOTHING : this.payloads[rpcId];
    if (rpcId !== this.frames++ || !expected?.equals(data)) this.wrongIds.push(rpcId);
    if (slots !== 0) this.sharedFrames++;
  }
}

/** One direction of a connection, whose reader can lag. */
class Pipe {
  readonly verifier = new Verifier();
  private readonly writer = new FrameWriter();
  private readonly parser = new FrameParser(this.verifier);
  readonly unread: Buffer[] = [];

  constructor(from: SlotRegion, to: SlotRegion) {
    this.writer.region = from;
    this.parser.region = to;
  }

  write(random: Random): void {
    const data = SOURCE.subarray(random.below(SLOT_BYTES)).subarray(0, randomLength(random));
    this.writer.begin();
    this.writer.header.type = FrameType.REPLY;
    this.writer.header.rpcId = this.verifier.payloads.push(data) - 1;
    this.writer.end(randomBlocks(random, data), data.length);
    this.unread.push(...randomBlocks(random, Buffer.concat(this.writer.take())));
  }

  read(random: Random, chunks: number): void {
    for (const chunk of this.unread.splice(0, chunks)) {
      if (random.below(2) === 0) this.parser.feed(chunk);
      else this.parser.feedShared(chunk, chunk.length);
    }
  }
}

describe('frames with data in shared memory', () => {
  it.each(SEEDS)('arrive intact and in order in both directions, however the readers lag: DAOS_SEED=%d', (seed) => {
    const random = seededRandom(seed);
    const memory = new ArrayBuffer(MAPPED_BYTES);
    const [client, server] = [new SlotRegion(memory, 'client'), new SlotRegion(memory, 'server')];
    const pipes = [new Pipe(client, server), new Pipe(server, client)];
    for (let i = 0; i < FRAMES; i++) {
      for (const pipe of pipes) pipe.write(random);
      for (const pipe of pipes) if (random.below(4) === 0) pipe.read(random, random.below(40));
    }
    for (const pipe of pipes) {
      pipe.read(random, pipe.unread.length);
      expect(pipe.verifier).toMatchObject({ frames: FRAMES, wrongIds: [] });
      expect(pipe.verifier.sharedFrames).toBeGreaterThan(FRAMES / 4);
    }
    // No slot has leaked.
    expect([client, server].map((region) => region.put([SOURCE.subarray(0, DIRECTION_BYTES)]))).toEqual([0xffff, 0xffff]);
  });

  it.each(SEEDS)('deliver exactly the named slots, or fail with DER_PROTO, whatever their header says: DAOS_SEED=%d', (seed) => {
    const random = seededRandom(seed);
    const memory = new ArrayBuffer(MAPPED_BYTES);
    new SlotRegion(memory, 'client').put([SOURCE.subarray(0, DIRECTION_BYTES)]);
    const region = new SlotRegion(memory, 'server');
    let accepted = 0;
    for (let i = 0; i < HEADERS; i++) {
      const slots = (random.below(0x10000) & random.below(0x10000)) | (1 << random.below(16));
      const named = Array.from({ length: 16 }, (_, slot) => slot).filter((slot) => slots & (1 << slot));
      const dataLength = random.below(2) === 0 ? randomLength(random) : named.length * SLOT_BYTES + 1 - random.below(SLOT_BYTES + 2);
      const isValid = dataLength > INLINE_BYTES_MAX && Math.ceil(dataLength / SLOT_BYTES) === named.length;
      const verifier = new Verifier();
      verifier.frames = 1;
      const parts = named.map((slot) => SOURCE.subarray(slot * SLOT_BYTES, (slot + 1) * SLOT_BYTES));
      verifier.payloads.push(NOTHING, isValid ? Buffer.concat(parts, dataLength) : NOTHING);
      const parser = new FrameParser(verifier);
      parser.region = region;
      let isRefused = false;
      try {
        parser.feed(frameBytes(NOTHING, NOTHING, (header) => Object.assign(header, { rpcId: 1, slots, dataLength })));
      } catch (error) {
        if (!isDaosError(error, 'PROTO')) throw error;
        isRefused = true;
      }
      expect([isRefused, verifier.sharedFrames, verifier.wrongIds]).toEqual([!isValid, Number(isValid), []]);
      accepted += verifier.sharedFrames;
    }
    expect(accepted).toBeGreaterThan(HEADERS / 4);
    expect(accepted).toBeLessThan((3 * HEADERS) / 4);
  });
});
