// Compares one index (log, overlay, checksums and LMDB, without the rest of VOS) with and without levels. At each size it
// 1. loads keys in key order, which is not measured, and adds the last two checkpoints' worth without levels;
// 2. adds as many keys as it has, but at most 700,000, with levels;
// 3. merges the levels into the base, as an idle index does.
// Each step prints its cost per key, and that of reads after it. Usage: node bench/levels_bench.mjs [--files] [--keys 1e5,1e6] [--dir DIR]
// --files: the dkeys of one-chunk files in directories of ten, instead of random dkeys of one object.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { IndexKey } from '../dist/src/layout/index_key.js';
import { Space } from '../dist/src/layout/spaces.js';
import { usedBytesOf } from '../dist/src/umem/lmdb_store.js';
import { LmdbUmem } from '../dist/src/umem/lmdb_umem.js';
import { UMEM_TUNING } from '../dist/src/umem/umem_options.js';

const { values: options } = parseArgs({
  options: {
    files: { type: 'boolean', default: false },
    keys: { type: 'string', default: '1e5,1e6' },
    dir: { type: 'string', default: tmpdir() },
  },
});
// The rows that VOS writes for a key with a value of 64 B.
const [DKEY_HEAD, AKEY_HEAD] = [Buffer.alloc(36, 1), Buffer.alloc(133, 2)];
const USABLE_BYTES = 2 ** 35;
const BATCH_KEYS = 1000;
const LOAD_KEYS = 20_000;
const LEVELED_KEYS_MAX = 700_000;
const READS = 10_000;
const DAY_MS = 86_400_000;
const DIRECTORY_KEYS = 20;
const [key, end] = [new IndexKey(), new IndexKey()];
let [keys, logBytes] = [0, 0];

/** A permutation of the 32-bit integers. */
function scattered(n) {
  const mixed = Math.imul(n ^ (n >>> 16), 0x85ebca6b);
  return Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35) >>> 0;
}

/** With `--files`, odd keys are chunks and even ones are entries. */
const objectOf = (n) => (options.files ? (n % 2 === 1 ? n : n - (n % DIRECTORY_KEYS)) : 1);
const dkeyOf = (n, name = scattered(n)) => key.space(Space.DKEY).u48(objectOf(n)).u8(8).u32(name).u32(0);
const akeyOf = (n) => key.space(Space.AKEY).u48(n).u16(0x161);
const procField = (file, name) => Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(readFileSync(`/proc/self/${file}`, 'utf8'))[1]);

async function load({ checked }, count) {
  const names = new Uint32Array(count).map((_, i) => scattered(keys + i));
  if (!options.files) names.sort();
  for (let at = 0; at < count; at += LOAD_KEYS) {
    const slice = names.subarray(at, at + LOAD_KEYS);
    await checked.batch(() => {
      slice.forEach((name, i) => checked.put(dkeyOf(keys + i, name), DKEY_HEAD));
      slice.forEach(() => checked.put(akeyOf(keys++), AKEY_HEAD));
    });
  }
}

async function insert(index, count) {
  for (let i = 0; i < count; i++) {
    if (index.has(dkeyOf(keys))) throw new Error(`key ${keys} exists`);
    index.put(key, DKEY_HEAD);
    index.put(akeyOf(keys), AKEY_HEAD);
    if (++keys % BATCH_KEYS > 0) continue;
    await index.durable();
    // Without a backlog, the size of a checkpoint does not depend on the speed of the disk.
    await index.settled();
  }
  await index.absorb();
}

async function cpuUsOf(count, work) {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return Number(((user + system) / count).toFixed(1));
}

async function readUs(read) {
  const run = () => {
    for (let i = 0; i < READS; i++) if (!read(Math.floor(Math.random() * keys))) throw new Error('a key is missing');
  };
  run();
  return cpuUsOf(READS, run);
}

async function report(index, step, count, work) {
  const [writtenBefore, logBefore] = [procField('io', 'wchar'), logBytes];
  const endOf = (n) => end.space(Space.DKEY).u48(objectOf(n) + 1);
  const record = {
    step,
    cpu_us: await cpuUsOf(count, work),
    keys,
    // LMDB's pages, each of which its commit flushes to the device. Includes the log only without io_uring.
    written_bytes: Math.round((procField('io', 'wchar') - writtenBefore) / count),
    log_bytes: Math.round((logBytes - logBefore) / count),
    get_us: await readUs((n) => index.has(dkeyOf(n)) && index.has(akeyOf(n))),
    last_dkey_us: await readUs((n) => index.findLast(dkeyOf(n | 1, 0), endOf(n | 1))),
    list_ten_us: await readUs((n) => [...index.range({ from: dkeyOf(n & ~1), to: endOf(n & ~1), limit: 10 })].length),
    levels: index.store.plan.levels.length,
    memory_mb: Math.round(procField('status', 'RssAnon') / 1000),
    filter_mb: Math.round(index.checked.filter.bytes / 1e6),
    false_positives: Array.from({ length: READS }).filter((_, i) => index.checked.mayHold(dkeyOf(keys + i))).length / READS,
    index_mb: Math.round(usedBytesOf(index.store) / 1e6),
  };
  console.log(JSON.stringify(record));
}

/** Switches the levels of the open index, because reopening it would verify all rows. */
async function setLevelRows({ store }, rows) {
  store.plan.entryRows = rows;
  await store.merge(Infinity, UMEM_TUNING.sliceEntries);
}

async function compareAt(index, size) {
  if (size <= keys) throw new Error(`the index already has ${keys} keys: choose sizes that are further apart`);
  const [flatKeys, leveledKeys] = [Math.min(size - keys, UMEM_TUNING.checkpointEntries), Math.min(size, LEVELED_KEYS_MAX)];
  await setLevelRows(index, Infinity);
  await load(index, size - keys - flatKeys);
  await report(index, 'without levels', flatKeys, () => insert(index, flatKeys));
  await setLevelRows(index, UMEM_TUNING.levelRowsMin);
  await report(index, 'with levels', leveledKeys, () => insert(index, leveledKeys));
  await report(index, 'merge', leveledKeys, async () => {
    while (await index.store.mergeIntoBase(UMEM_TUNING.sliceEntries));
  });
}

const dir = mkdtempSync(join(options.dir, 'levels_bench-'));
try {
  const paths = { index: join(dir, 'index'), logs: [join(dir, 'log.0'), join(dir, 'log.1')] };
  const checkpoint = { mode: 'lazy', frequencySeconds: 5, thresholdPercent: 50 };
  const settings = {
    hasChecksums: true,
    hasLevels: true,
    levelIdleMs: DAY_MS,
    checkpoint,
    compaction: { slackBytes: Infinity, delayMs: DAY_MS },
    onLogWrite: ({ bytes }) => (logBytes += bytes),
  };
  await LmdbUmem.create(paths, USABLE_BYTES, settings);
  const index = await LmdbUmem.open(paths, USABLE_BYTES, settings);
  for (const size of options.keys.split(',')) await compareAt(index, Number(size));
  await index.close();
} finally {
  rmSync(dir, { recursive: true, force: true });
}
