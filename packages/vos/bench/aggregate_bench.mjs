// node bench/aggregate_bench.mjs: how long aggregation and garbage collection hold the thread, and what fetches and updates
// beside them wait. Lengths of slices are processor time of the thread (what the machine gives to others does not count).
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IodType, uuidGenerate } from '@daos/common';

import { Aggregation } from '../dist/src/aggregate/aggregation.js';
import { AggregateFlag, vosPoolCreate } from '../dist/src/index.js';
import { poolOpen } from '../dist/src/shard/open_shards.js';

const MIB = 1 << 20;
const ROUNDS = Number(process.argv[2] ?? 30);
const WAIT_MS = 2000;
const oid = { oid: { hi: 7n, lo: 1n }, shard: 0, layoutVersion: 1 };
const flavours = { dkey: 'hashed', akey: 'hashed' };
const key = (text) => Buffer.from(text);

/**
 * On processors so far, in milliseconds; of this thread alone. The kernel counts it up when the thread stops, else once per
 * tick of 4 ms: so it sleeps for an instant.
 */
const stat = `/proc/self/task/${process.pid}/schedstat`;
const never = new Int32Array(new SharedArrayBuffer(4));
const busyMs = () => {
  Atomics.wait(never, 0, 0, 0.001);
  return Number(readFileSync(stat, 'latin1').split(' ')[0]) / 1e6;
};

const root = await mkdtemp(join(tmpdir(), 'aggregate-bench-'));
const uuid = uuidGenerate();
const dir = join(root, 'shard');
await vosPoolCreate({ dir, uuid, scmBytes: 512 * MIB, nvmeBytes: 1024 * MIB });
const pool = await poolOpen({ dir, uuid });
const containerUuid = uuidGenerate();
await pool.containerCreate(containerUuid);
const container = pool.containerOpen(containerUuid);
let epoch = 0n;

const single = (dkey, akey, data) =>
  container.update({
    oid,
    flavours,
    epoch: ++epoch,
    flags: 0,
    dkey: key(dkey),
    iods: [{ akey: key(akey), type: IodType.SINGLE, size: data.length, recxs: [] }],
    values: [data],
  });
const extent = (akey, at, data) =>
  container.update({
    oid,
    flavours,
    epoch: ++epoch,
    flags: 0,
    dkey: key('arrays'),
    iods: [{ akey: key(akey), type: IodType.ARRAY, size: 1, recxs: [{ idx: BigInt(at), nr: BigInt(data.length) }] }],
    values: [data],
  });
const fetch = (n) =>
  container.fetch({
    oid,
    flavours,
    epoch,
    flags: 0,
    dkey: key(`d${n % 3000}`),
    iods: [{ akey: key(`a${n % 3}`), type: IodType.SINGLE, size: 0, recxs: [] }],
  });

async function fill() {
  for (let i = 0; i < ROUNDS; i++) {
    const writes = [];
    for (let k = 0; k < 1000; k++) writes.push(single(`d${(i * 13 + k) % 3000}`, `a${k % 3}`, Buffer.alloc(64, k)));
    for (let k = 0; k < 100; k++) writes.push(extent('large', k * 5000 + i * 50, Buffer.alloc(5000, k)));
    for (let k = 0; k < 200; k++) writes.push(extent('small', ((i * 60 + k) * 7919) % 200_000, Buffer.alloc(100, k)));
    await Promise.all(writes);
  }
}

const percentile = (sorted, share) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
function row(what, values) {
  const sorted = [...values].sort((a, b) => a - b);
  const [p50, p90, p99, p999, max] = [0.5, 0.9, 0.99, 0.999, 1].map((share) => percentile(sorted, share).toFixed(2).padStart(8));
  console.log(`${what.padEnd(44)} ${String(sorted.length).padStart(7)} ${p50} ${p90} ${p99} ${p999} ${max}`);
}

/** Latencies of fetches and updates while `work` goes on. */
async function beside(what, work) {
  let isDone = false;
  const [fetches, updates] = [[], []];
  const timed = async (into, run) => {
    const begun = performance.now();
    await run();
    into.push(performance.now() - begun);
  };
  const readers = async () => {
    // each arrives in a turn of its own, as a request does
    for (let n = 0; !isDone; n += 7) {
      const asked = performance.now();
      await new Promise((resolve) => setImmediate(resolve));
      await fetch(n);
      fetches.push(performance.now() - asked);
    }
  };
  const writers = async (n) => {
    for (let k = 0; !isDone; k++) await timed(updates, () => single(`d${(n * 500 + k) % 3000}`, 'a0', Buffer.alloc(64, k)));
  };
  const others = [readers(), writers(0), writers(1), writers(2), writers(3)];
  await work();
  isDone = true;
  await Promise.all(others);
  row(`fetch ${what}, ms`, fetches);
  row(`update ${what}, ms`, updates);
}

/** Aggregates up to now; the result is the processor time of each slice. */
async function aggregate() {
  const slices = [];
  const aggregation = new Aggregation(container.open(), { lo: 0n, hi: epoch }, { flags: AggregateFlag.FORCE_MERGE });
  const { pacer } = aggregation.work;
  let begun = busyMs();
  for (const name of ['pause', 'wait']) {
    const inner = pacer[name].bind(pacer);
    pacer[name] = async (...of) => {
      slices.push(busyMs() - begun);
      try {
        return await inner(...of);
      } finally {
        begun = busyMs();
      }
    };
  }
  await aggregation.run();
  return slices;
}

/** The same for a loop without work: what the machine adds to some slices, whoever has them. */
async function idleSlices() {
  const slices = [];
  for (let i = 0; i < 800; i++) {
    const begun = busyMs();
    for (const end = performance.now() + 0.5; performance.now() < end;);
    slices.push(busyMs() - begun);
    await new Promise((resolve) => setImmediate(resolve));
  }
  return slices;
}

try {
  console.log(`${' '.repeat(44)}   count      p50      p90      p99    p99.9      max`);
  await fill();
  await beside('alone', () => new Promise((resolve) => setTimeout(resolve, WAIT_MS)));
  for (let round = 1; round <= 3; round++) {
    if (round > 1) await fill();
    const slices = [];
    await beside(`beside aggregation ${round}`, async () => slices.push(...(await aggregate())));
    row(`slices of aggregation ${round}, ms of processor`, slices);
  }
  row('slices of 0.5 ms without work, ms of processor', await idleSlices());
  await fill();
  await beside('beside garbage collection', async () => {
    await container.objectDelete(oid);
    await pool.settled();
  });
} finally {
  container.close();
  await pool.close();
  await rm(root, { recursive: true, force: true });
}
