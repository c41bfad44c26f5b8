// Run by recovery_full_disk.test.ts where the temporary folder is a small file system of its own. Prints what became of an index whose log
// does not fit into it any more.
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { isDaosError } from '@daos/common';
import { fileSystemSpaceSync } from '@daos/gurt';

import { LmdbUmem } from '../../../src/umem/lmdb_umem.js';
import type { UmemOptions } from '../../../src/umem/umem_options.js';
import { keyOf } from '../umem_fixture.js';

const USABLE_BYTES = 64 * 1024 * 1024;
const VALUES = 1000;
const VALUE_BYTES = 1000;
/** Enough to open an index, and too little for what its log holds. */
const LEFT_BYTES = 256 * 1024;
const OPTIONS: UmemOptions = { checkpointEntries: Infinity, checkpoint: { mode: 'disabled', frequencySeconds: 5, thresholdPercent: 75 } };

// Waiting for space does not keep a process alive.
const keepAlive = setInterval(() => undefined, 1000);
const pathsIn = (dir: string) => ({ index: join(dir, 'index'), logs: [join(dir, 'log.0'), join(dir, 'log.1')] as const });

function countValues(index: LmdbUmem): number {
  let values = 0;
  for (let i = 0; i <= VALUES; i++) if (index.get(keyOf(`key ${i}`))?.length === VALUE_BYTES) values++;
  return values;
}

function putAnother(index: LmdbUmem): string {
  try {
    index.put(keyOf(`key ${VALUES}`), Buffer.alloc(VALUE_BYTES));
    return 'accepted';
  } catch (error) {
    return isDaosError(error) ? error.der : String(error);
  }
}

const dir = tmpdir();
const ballast = join(dir, 'ballast');
await LmdbUmem.create(pathsIn(dir), USABLE_BYTES);
const umem = await LmdbUmem.open(pathsIn(dir), USABLE_BYTES, OPTIONS);
for (let i = 0; i < VALUES; i++) umem.put(keyOf(`key ${i}`), Buffer.alloc(VALUE_BYTES, i));
await umem.durable();

// what a crash would leave
const left = join(dir, 'left');
for (const name of ['index', 'log.0', 'log.1']) cpSync(join(dir, name), join(left, name));
await umem.close();
const { freeBytes } = fileSystemSpaceSync(dir);
writeFileSync(ballast, Buffer.alloc(freeBytes - LEFT_BYTES));
let refusal = 'none';
try {
  await LmdbUmem.open(pathsIn(left), USABLE_BYTES, OPTIONS);
} catch (error) {
  refusal = isDaosError(error) ? error.message : `no DaosError: ${String(error)}`;
}

// closing it in this state must leave the log as it is
await (await LmdbUmem.open(pathsIn(left), USABLE_BYTES, { ...OPTIONS, defersReplay: true })).close();
const deferred = await LmdbUmem.open(pathsIn(left), USABLE_BYTES, { ...OPTIONS, defersReplay: true });
const whileFull = { values: countValues(deferred), put: putAnother(deferred) };
rmSync(ballast);
await deferred.settled();
const withSpace = { values: countValues(deferred), put: putAnother(deferred) };
await deferred.durable();
const again = join(dir, 'again');
for (const name of ['index', 'log.0', 'log.1']) cpSync(join(left, name), join(again, name));
await deferred.close();

const opened = await LmdbUmem.open(pathsIn(again), USABLE_BYTES, OPTIONS);
const values = countValues(opened);
await opened.close();
clearInterval(keepAlive);
console.log(JSON.stringify({ refusal, whileFull, withSpace, values }));
