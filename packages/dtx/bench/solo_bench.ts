// 64 B updates on one target, by themselves and through `Dtx.lead`. node dist/bench/solo_bench.js
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Hlc, IodType, uuidGenerate, type Epoch } from '@daos/common';
import { systemClock } from '@daos/gurt';
import { vosPoolCreate, vosPoolOpen, type DtxHandle, type VosContainer } from '@daos/vos';

import { Dtx, type DtxHost } from '../src/ds/index.js';

const UPDATES = 100_000;
const KEYS = 10_000;
const IN_FLIGHT = 256;
const MIB = 2 ** 20;

const hlc = new Hlc();
const keys = Array.from({ length: KEYS }, (_, i) => Buffer.from(`key ${i}`));
const akey = Buffer.from('value');
const value = Buffer.alloc(64, 'v');
const flavours = { dkey: 'hashed', akey: 'hashed' } as const;
const oid = { oid: { hi: 1n, lo: 1n }, shard: 0, layoutVersion: 1 };

function update(vos: VosContainer, i: number, epoch: Epoch, handle?: DtxHandle): Promise<void> {
  const iods = [{ akey, type: IodType.SINGLE, size: 64, recxs: [], flags: 0 }];
  return vos.update({ oid, flavours, dkey: keys[i % KEYS] as Buffer, epoch, flags: 0, iods, values: [value] }, handle);
}

/** Figures are per second, and per second of processor time of this process. */
async function measure(name: string, run: (i: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const cpu = process.cpuUsage();
  const startMs = performance.now();
  await Promise.all(
    Array.from({ length: IN_FLIGHT }, async () => {
      while (next < UPDATES) await run(next++);
    }),
  );
  const rate = (seconds: number): string => `${(UPDATES / seconds / 1000).toFixed(0)} k/s`;
  const { user, system } = process.cpuUsage(cpu);
  const rates = [(performance.now() - startMs) / 1000, (user + system) / 1e6].map((seconds) => rate(seconds).padStart(9));
  console.log(`${name.padEnd(24)} ${rates.join(' ')} of CPU`);
}

const dir = await mkdtemp(join(tmpdir(), 'dtx-bench-'));
const [uuid, container] = [uuidGenerate(), uuidGenerate()];
await vosPoolCreate({ dir, uuid, scmBytes: 512 * MIB, nvmeBytes: 0 });
const pool = await vosPoolOpen({ dir, uuid, now: () => hlc.get() });
await pool.containerCreate(container);
const vos = pool.containerOpen(container);
const here = { rank: 0, target: 0, shard: 0 };
const host = { clock: systemClock, now: () => hlc.get(), mapVersion: () => 1 } satisfies Partial<DtxHost>;
const dtx = new Dtx(host as unknown as DtxHost);
const client = uuidGenerate();
const lead =
  (make: (i: number, handle: DtxHandle) => Promise<void>) =>
  (i: number): Promise<Epoch> =>
    dtx.lead({
      id: { uuid: client, hlc: hlc.get() },
      place: { pool: uuid, container },
      participants: [here],
      version: 1,
      isResent: false,
      make: (handle) => make(i, handle),
      send: () => Promise.reject(new Error('nobody else takes part')),
    });
const done = Promise.resolve();
try {
  await measure(
    'lead without an update',
    lead(() => done),
  );
  await measure('update', (i) => update(vos, i, hlc.get()));
  await measure(
    'update through lead',
    lead((i, handle) => update(vos, i, handle.epoch, handle)),
  );
  await measure('update', (i) => update(vos, i, hlc.get()));
  await measure(
    'update through lead',
    lead((i, handle) => update(vos, i, handle.epoch, handle)),
  );
} finally {
  vos.close();
  await pool.close();
  await rm(dir, { recursive: true });
}
