// Run by disk_rounds.ts on a small file system: rounds in which another program fills the disk and frees it, while values are written.
// Arguments: folder on the disk, journal, seed, rounds, kind of file system. Kills itself now and then; the journal's last line says so.
import { appendFileSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { seededRandom } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import { Ballast } from '@daos/native/testing';

import { Journal } from './journal.js';
import { ServiceLoad, ShardLoad, tryWrite, type Load } from './loads.js';

const WRITERS = 4;
/** Of a write, once the disk has free space again. */
const RETRIES_MAX = 500;
/** What is in memory would be gone with the process. */
const ROUNDS_PER_LIFE = process.argv[6] === 'tmpfs' ? Infinity : 10;
/** So many rounds are short for a long one. */
const LONG_ONE_IN = 8;

const [dir = '', path = '', seed = '', rounds = ''] = process.argv.slice(2);
const random = seededRandom(Number(seed));
const ballast = new Ballast(join(dir, 'ballast'));
const journal = new Journal(path);
/** Reported, not asserted. */
const longest = { answerMs: 0, backMs: 0 };
const whileFull = { shard: 0, service: 0, refused: 0 };
/** The writes that are neither acknowledged nor refused yet. */
const inFlight = new Set<Promise<unknown>>();
let isFull = false;
let isOver = false;

async function writeOn(load: Load, writer: number): Promise<void> {
  while (!isOver) {
    const keys = load.keys.filter((_, i) => i % WRITERS === writer);
    const begun = performance.now();
    const wasFull = isFull;
    const write = tryWrite(load, keys[random.below(keys.length)] as string, random);
    inFlight.add(write);
    const refusal = await write;
    inFlight.delete(write);
    const ms = performance.now() - begun;
    if (wasFull && isFull) {
      if (refusal !== undefined) whileFull.refused++;
      else whileFull[load instanceof ShardLoad ? 'shard' : 'service']++;
      longest.answerMs = Math.max(longest.answerMs, ms);
    }
    if (refusal !== undefined) await sleep(5);
  }
}

async function checkAll(loads: readonly Load[], share: number): Promise<void> {
  for (const load of loads) {
    for (const key of load.keys) {
      if (random.below(share) > 0) continue;
      const wrong = journal.check(key, await load.read(key));
      if (wrong !== undefined) throw new Error(wrong);
    }
  }
}

/** Each part takes a write again. */
async function backToWork(loads: readonly Load[]): Promise<void> {
  const begun = performance.now();
  for (const load of loads) {
    for (let retries = 0; ; retries++) {
      const refusal = await tryWrite(load, load.keys[0] as string, random);
      if (refusal === undefined) break;
      if (retries === RETRIES_MAX) throw new Error(`there is free space, but after ${retries} retries still ${refusal}`);
      await sleep(20);
    }
  }
  longest.backMs = Math.max(longest.backMs, performance.now() - begun);
}

function report(done: number): void {
  writeSync(1, JSON.stringify({ rounds: done, ...longest, whileFull, acknowledged: journal.acknowledged }));
}

async function round(loads: readonly Load[], shard: Load): Promise<void> {
  isOver = false;
  const writers = loads.flatMap((load) => Array.from({ length: WRITERS }, (_, i) => writeOn(load, i)));
  // a failure is told at once
  const failed = Promise.all(writers);
  failed.catch(() => undefined);
  await Promise.race([failed, sleep(random.below(60))]);
  await ballast.fill([0, 4096, 65_536, 1_000_000][random.below(4)] as number);
  isFull = true;
  // long enough for checkpoints now and then
  await Promise.race([failed, sleep(random.below(random.below(LONG_ONE_IN) === 0 ? 4000 : 250))]);
  // no write waits for free space
  const begunWhileFull = [...inFlight];
  await Promise.race([failed, until(() => !begunWhileFull.some((write) => inFlight.has(write)))]);
  // reads need no room
  const [first] = loads;
  if (first) await shard.read(shard.keys[0] as string);
  isFull = false;
  ballast.free();
  isOver = true;
  await failed;
  await backToWork(loads);
}

ballast.free();
const shard = await ShardLoad.open(dir, journal);
const loads = [shard, await ServiceLoad.open(dir, journal)];
await backToWork(loads);
await checkAll(loads, 1);
const from = readFileSync(path, 'utf8').split('round\n').length - 1;
for (let count = from; count < Number(rounds); count++) {
  await round(loads, shard);
  await checkAll(loads, 4);
  await shard.tidy();
  appendFileSync(path, 'round\n');
  if (count % ROUNDS_PER_LIFE === ROUNDS_PER_LIFE - 1 && count + 1 < Number(rounds)) {
    report(count + 1);
    appendFileSync(path, 'killed\n');
    process.kill(process.pid, 'SIGKILL');
    await sleep(10_000);
  }
}
await checkAll(loads, 1);
for (const load of loads) await load.close();
report(Number(rounds));
process.exit(0);
