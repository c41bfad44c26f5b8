import type { ReplySink } from '@daos/cart';
import type { TargetXstream } from '@daos/engine';
import type { ShardPlace } from '@daos/placement';
import type { VosExported, VosShardExport } from '@daos/vos';

import { RebuildOp, type WantedPart } from '../../src/rpc.js';
import { ShardReads } from '../../src/ds/target/shard_reads.js';

const MIB = 1024 * 1024;
const PARTS = 100;
const SOURCES = 12;
const HELD_BYTES_MAX = 8 * MIB;

/** The end of a network on which every part has so many bytes. */
function sourceOf(partBytes: number, calls: number[]): TargetXstream {
  const call = async (_to: unknown, _rpc: unknown, { parts }: { parts: WantedPart[] }) => {
    await new Promise((resolve) => setImmediate(resolve));
    const answered = parts.slice(0, Math.max(1, Math.floor(MIB / partBytes)));
    calls.push(answered.length);
    const output = { parts: answered.map(() => ({ status: 0, message: '', sizes: [0, partBytes], next: undefined })) };
    return { output, data: Buffer.alloc(answered.length * partBytes) };
  };
  return { cart: { call } } as unknown as TargetXstream;
}

function placeOn(targetId: number): ShardPlace {
  return { shard: 0, rank: targetId, target: 0, targetId, failSeq: 1, rebuilding: false, reintegrating: false };
}

const run = { version: 1, op: RebuildOp.REBUILD, term: 1n, generation: 1 };

function requestOf(i: number): VosShardExport {
  const oid = { oid: { hi: 0n, lo: BigInt(i) }, shard: 0, layoutVersion: 1 };
  return { oid, flavours: { dkey: 'hashed', akey: 'hashed' }, epr: { lo: 0n, hi: 1n } };
}

/** Asks for all parts at once; keeps each for a while. Returns the most bytes that were held at a time. */
async function readAll(partBytes: number, calls: number[], isPresent = false): Promise<number> {
  const reads = new ShardReads(sourceOf(partBytes, calls), 'pool', run, { isPresent });
  let held = 0;
  let most = 0;
  const use = async (i: number): Promise<void> => {
    const request = requestOf(i);
    const part: VosExported = await reads.read(placeOn(i % SOURCES), 'container', request.oid, request);
    held += partBytes;
    most = Math.max(most, held);
    await new Promise((resolve) => setTimeout(resolve, 1));
    held -= partBytes;
    reads.written(part);
  };
  await Promise.all(Array.from({ length: PARTS }, (_, i) => use(i)));
  return most;
}

describe('parts that are read from other targets', () => {
  it('are in memory up to a bound, a lower one beside clients, however many are wanted, and all come', async () => {
    const most = await readAll(MIB, []);
    expect(most).toBeGreaterThan(MIB);
    expect(most).toBeLessThanOrEqual(HELD_BYTES_MAX);
    expect(await readAll(MIB, [], true)).toBeLessThanOrEqual(HELD_BYTES_MAX / 4);
  });

  it('are not forgotten while they wait for memory, after a reply within the turn of its request', async () => {
    let calls = 0;
    const call = async () => (calls++, { output: { parts: [{ status: 0, message: '', sizes: [0, 1] }] }, data: Buffer.alloc(1) });
    const clients = { isPresent: false };
    const reads = new ShardReads({ cart: { call } } as unknown as TargetXstream, 'pool', run, clients);
    const read = () => reads.read(placeOn(0), 'container', requestOf(0).oid, requestOf(0));
    const tick = () => new Promise((resolve) => process.nextTick(resolve));
    const first = await read();
    await tick();
    const second = read();
    reads.written(first);
    await tick();
    clients.isPresent = true;
    void read();
    await new Promise((resolve) => setImmediate(resolve));
    clients.isPresent = false;
    reads.written(await second);
    expect(calls).toBe(3);
  });

  it('come in memory that is used again, but not before they are written', async () => {
    const memory = new Set<ArrayBufferLike>();
    const call = async (_to: unknown, _rpc: unknown, { parts }: { parts: WantedPart[] }, { sink }: { sink: ReplySink }) => {
      await new Promise((resolve) => setImmediate(resolve));
      const data = sink(MIB)!.fill(Number(parts[0]?.oidLo));
      memory.add(data.buffer);
      return { output: { parts: [{ status: 0, message: '', sizes: [0, MIB], next: undefined }] }, data };
    };
    const reads = new ShardReads({ cart: { call } } as unknown as TargetXstream, 'pool', run, { isPresent: false });
    const use = async (i: number): Promise<void> => {
      const request = requestOf(i);
      const part = await reads.read(placeOn(i % SOURCES), 'container', request.oid, request, true);
      await new Promise((resolve) => setTimeout(resolve, i % 3));
      expect(Buffer.alloc(MIB, i).equals(part.data[0]!)).toBe(true);
      reads.written(part);
    };
    await Promise.all(Array.from({ length: PARTS }, (_, i) => use(i)));
    expect(memory.size).toBeLessThanOrEqual(HELD_BYTES_MAX / MIB + 1);
  });

  it('travel together when they are small', async () => {
    const calls: number[] = [];
    await readAll(100, calls);
    expect(calls.length).toBeLessThanOrEqual(2 * SOURCES);
    expect(calls.reduce((sum, count) => sum + count, 0)).toBe(PARTS);
  });
});
