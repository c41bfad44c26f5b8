// CPU time of small operations on a shard with index checksums (layout 3) and without (layout 2), in alternating rounds.
//   node bench/checksum_bench.mjs [KEYS] [ROUNDS]
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IodType, uuidGenerate } from '@daos/common';

import { vosPoolCreate, vosPoolOpen } from '../dist/src/index.js';
import { pathsOf } from '../dist/src/shard/pool_files.js';
import { LayoutVersion, superblockRead, superblockWrite } from '../dist/src/shard/superblock.js';
import { LmdbUmem } from '../dist/src/umem/lmdb_umem.js';

const KEYS = Number(process.argv[2] ?? 100_000);
const ROUNDS = Number(process.argv[3] ?? 3);
const IN_FLIGHT = 64;
const SCM_BYTES = 2 ** 30;
const where = { oid: { oid: { hi: 0n, lo: 1n }, shard: 0, layoutVersion: 1 }, flavours: { dkey: 'hashed', akey: 'hashed' }, flags: 0 };
const akey = Buffer.from('value');
const values = [Buffer.alloc(64, 7)];
const single = [{ akey, type: IodType.SINGLE, size: 64, recxs: [] }];
const extent = (i) => [{ akey, type: IodType.ARRAY, size: 1, recxs: [{ idx: BigInt(scattered(i) * 64), nr: 64n }] }];
const scattered = (i) => Math.imul(i, 0x9e3779b1) >>> 0;
const dkeyOf = (i) => Buffer.from(`key-${scattered(i)}`);
const ARRAY = Buffer.from('array');
let epoch = 1n;

const WORKLOADS = {
  insert: (container, i) => container.update({ ...where, epoch: epoch++, dkey: dkeyOf(i), iods: single, values }),
  fetch: (container, i) => container.fetch({ ...where, epoch, dkey: dkeyOf(i), iods: single }),
  'fetch absent': (container, i) => container.fetch({ ...where, epoch, dkey: dkeyOf(KEYS + i), iods: single }),
  overwrite: (container, i) => container.update({ ...where, epoch: epoch++, dkey: dkeyOf(i), iods: single, values }),
  'extent write': (container, i) => container.update({ ...where, epoch: epoch++, dkey: ARRAY, iods: extent(i), values }),
  'extent read': (container, i) => container.fetch({ ...where, epoch, dkey: ARRAY, iods: extent(i) }),
};

async function createShard(dir, uuid, layoutVersion) {
  await vosPoolCreate({ dir, uuid, scmBytes: SCM_BYTES, nvmeBytes: 0 });
  if (layoutVersion >= LayoutVersion.CHECKSUMS) return;
  const paths = pathsOf(dir, undefined);
  await Promise.all([paths.index, ...paths.logs].map((path) => rm(path)));
  await LmdbUmem.create(paths, SCM_BYTES);
  await superblockWrite(paths.superblock, { ...(await superblockRead(paths.superblock)), layoutVersion });
}

/** Microseconds of CPU time per operation, of all threads and with the checkpoint. Reads come from LMDB, not from caches. */
async function round(layoutVersion) {
  const dir = await mkdtemp(join(tmpdir(), 'vos-bench-'));
  const uuid = uuidGenerate();
  await createShard(dir, uuid, layoutVersion);
  const pool = await vosPoolOpen({ dir, uuid, durability: 'none' });
  await pool.containerCreate(uuid);
  const container = pool.containerOpen(uuid);
  const costs = {};
  for (const [name, operation] of Object.entries(WORKLOADS)) {
    pool.store.heads.clear();
    const before = process.cpuUsage();
    for (let i = 0; i < KEYS; i += IN_FLIGHT) await Promise.all(Array.from({ length: IN_FLIGHT }, (_, j) => operation(container, i + j)));
    await pool.store.umem.absorb();
    const { user, system } = process.cpuUsage(before);
    costs[name] = (user + system) / KEYS;
  }
  container.close();
  await pool.close();
  await rm(dir, { recursive: true });
  return costs;
}

const rounds = { without: [], with: [] };
for (let i = 0; i < ROUNDS; i++) {
  rounds.without.push(await round(LayoutVersion.LIVE_ROWS));
  rounds.with.push(await round(LayoutVersion.CHECKSUMS));
}
for (const name of Object.keys(WORKLOADS)) {
  const [without, withChecksums] = [rounds.without, rounds.with].map((costs) => Math.min(...costs.map((cost) => cost[name])));
  const change = (100 * (withChecksums / without - 1)).toFixed(0);
  console.log(`${name.padEnd(14)} ${without.toFixed(2)} µs without checksums, ${withChecksums.toFixed(2)} µs with: ${change}%`);
}
