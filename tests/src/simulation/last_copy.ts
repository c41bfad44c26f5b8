// On full disks, one of three ranks is excluded and cannot be refilled, and then a second starts from an old image. Some values have no
// current copy in service. Prints what a client and the administrator see, as JSON.
import type { daosInit } from '@daos/client';
import type { dsPoolAcceptRollback } from '@daos/pool/internal';
import { runSeeds, type Simulation } from '@daos/simulation';

import { Administrator } from './administrator.js';
import { PLAIN_SETTINGS } from './cases.js';
import { Cluster, type Host } from './cluster.js';
import { POOL_UUID } from './control_plane.js';
import { imageOf } from './devices/data_disks.js';
import { buildProgram } from './program.js';

const RUN_MS_MAX = 600_000;
const WITNESSED_MS = 5000;
/** Longer than an election and an exclusion. */
const SETTLE_MS = 40_000;
/** Enough for each pair of ranks to hold one. */
const STORES = 12;
const VALUE_BYTES = 20_000;

async function loseLastCopy(cluster: Cluster): Promise<object> {
  const admin = new Administrator(cluster);
  const [intact, excluded, restored] = cluster.servers as [Host, Host, Host];
  await admin.createPool();
  const thread = cluster.launch(cluster.simulation.process('client', () => undefined)).main;
  const stores = await thread.run(async () => {
    const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'objects', props: { rd_fac: '1' } });
    const container = await pool.contOpen('objects', { mode: 'rw' });
    return Promise.all(Array.from({ length: STORES }, () => container.kvCreate({ class: 'RP_2G1' })));
  });
  const write = async (value: string): Promise<void> => {
    await thread.run(() => Promise.all(stores.map((kv) => kv.put('key', value.padEnd(VALUE_BYTES)))));
    await admin.sleep(WITNESSED_MS);
  };
  await write('old');
  const restore = imageOf(restored);
  await write('new');
  for (const { disk } of cluster.servers) disk.fill();
  await admin.remove(excluded.id, 'exclude');
  await admin.sleep(WITNESSED_MS);
  restored.hold();
  restore();
  restored.release();
  await admin.sleep(SETTLE_MS);
  const reads = await thread.run(() => Promise.allSettled(stores.map((kv) => kv.get('key', { timeoutMs: WITNESSED_MS }))));
  const results = reads.map((read) => (read.status === 'rejected' ? 'refused' : String(read.value).trim()));
  return { reads: [...new Set(results)].sort(), rolledBack: await rolledBackRanks(cluster, intact) };
}

/** As `dmg system accept-rollback --dry-run` shows them. */
async function rolledBackRanks(cluster: Cluster, host: Host): Promise<number[] | undefined> {
  const { engine, thread } = cluster.engineOf(host) ?? {};
  if (!engine || !thread) return undefined;
  const pools = thread.require<{ dsPoolAcceptRollback: typeof dsPoolAcceptRollback }>('@daos/pool/internal');
  const { ranks } = await thread.run(() => pools.dsPoolAcceptRollback(engine.xs, POOL_UUID, { dryRun: true, absentRanks: [] }));
  return ranks.filter(({ state }) => state === 'rolledBack').map(({ rank }) => rank);
}

const program = await buildProgram();
let outcome: object | undefined;
const run = async (simulation: Simulation<never>): Promise<void> => {
  const cluster = new Cluster(simulation, program, PLAIN_SETTINGS, () => undefined);
  outcome = await simulation.complete('the reads', RUN_MS_MAX, loseLastCopy(cluster));
};
await runSeeds({ scenario: { name: 'last copy', faults: () => [], run }, firstSeed: 1, seeds: 1, shrink: { runsMax: 0 }, env: {} });
console.log(JSON.stringify(outcome));
