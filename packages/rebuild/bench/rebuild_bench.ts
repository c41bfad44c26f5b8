// Shards are copied after an exclusion, and beside that as many bytes from one process to another, which makes every 4 MiB durable:
// node dist/bench/rebuild_bench.js BYTES OBJECTS
// The keys of one object are copied while clients write: node dist/bench/rebuild_bench.js --keys KEYS
import { spawn } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { ContProp, IodType, ObjectType, objectClassByName, objectIdEncode } from '@daos/common';
import { dcContCreate, dcContOpen } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjOpen, dcObjUpdate } from '@daos/object/dc';
import { dsPoolSvcExclude } from '@daos/pool/ds';

import { RebuildOp } from '../src/rpc.js';
import { Engines } from '../test/engines/engines.js';
import { moveSmallRecords } from '../test/engines/small_records.js';

const MIB = 2 ** 20;
const FLUSH_BYTES = 4 * MIB;
const WRITERS = 16;

async function rebuild(valueBytes: number, count: number): Promise<{ objects: number; bytes: number; seconds: number }> {
  const engines = new Engines();
  engines.scmMib = 512;
  engines.nvmeMib = Math.max(512, Math.ceil((2 * valueBytes * count) / MIB));
  await engines.start(3);
  const pool = await engines.connect();
  const container = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
  const cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
  const redundancy = objectClassByName('RP_2G1')?.redundancy ?? 0;
  const value = Buffer.alloc(valueBytes, 'v');
  const iods = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: valueBytes, recxs: [] }];
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < count) {
      const oid = objectIdEncode({ hi: 0n, lo: BigInt(++next) }, ObjectType.MULTI_HASHED, redundancy, 1);
      await dcObjUpdate(dcObjOpen(cont, oid, { writable: true }), Buffer.from('d'), iods, [value]);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  await engines.stopRank(2);
  const { mapVersion } = await dsPoolSvcExclude(engines.engine(0).xs, engines.svc, [{ rank: 2 }]);
  const startMs = performance.now();
  const { objects, bytes } = await engines.run(RebuildOp.REBUILD, mapVersion);
  const seconds = (performance.now() - startMs) / 1000;
  await engines.stop();
  return { objects: Number(objects), bytes: Number(bytes), seconds };
}

/** Seconds that it takes to bring so many bytes from another process to the disk. */
async function plainCopy(bytes: number): Promise<number> {
  const dir = await mkdtemp(join(tmpdir(), 'daos-copy-'));
  try {
    await writeFile(join(dir, 'from'), Buffer.alloc(bytes, 'v'));
    const into = await open(join(dir, 'to'), 'w');
    const startMs = performance.now();
    const source = spawn(process.execPath, [fileURLToPath(import.meta.url), '--send', join(dir, 'from')], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    let unflushed = 0;
    for await (const chunk of source.stdout as AsyncIterable<Buffer>) {
      await into.write(chunk);
      unflushed += chunk.length;
      if (unflushed < FLUSH_BYTES) continue;
      await into.datasync();
      unflushed = 0;
    }
    await into.datasync();
    await into.close();
    return (performance.now() - startMs) / 1000;
  } finally {
    await rm(dir, { recursive: true });
  }
}

const [first = '', second = ''] = process.argv.slice(2);
if (first === '--send') createReadStream(second, { highWaterMark: MIB }).pipe(process.stdout);
else if (first === '--keys') {
  const engines = new Engines();
  await engines.start(3);
  const { records, seconds } = await moveSmallRecords(engines, Number(second) || 10_000, WRITERS);
  await engines.stop();
  process.stdout.write(`${records} keys beside ${WRITERS} writers: ${(records / seconds).toFixed(0)} keys/s\n`);
  process.exit(0);
} else {
  const { objects, bytes, seconds } = await rebuild(Number(first) || MIB, Number(second) || 200);
  const copySeconds = await plainCopy(bytes);
  const rate = (time: number): string => `${(bytes / MIB / time).toFixed(1)} MiB/s`;
  process.stdout.write(
    `${objects} objects: ${rate(seconds)}, ${(objects / seconds).toFixed(0)} objects/s; plain copy ${rate(copySeconds)}; ratio ${(copySeconds / seconds).toFixed(2)}\n`,
  );
  process.exit(0);
}
