// A rank leaves a full pool, whose values are then written anew, and returns. Prints as JSON how many runs that took, and what is read.
import type { daosInit } from '@daos/client';
import { runSeeds, type Simulation } from '@daos/simulation';

import { Administrator } from './administrator.js';
import { PLAIN_SETTINGS } from './cases.js';
import { Cluster, type Host } from './cluster.js';
import { buildProgram } from './program.js';

const RUN_MS_MAX = 900_000;
/** Longer than an exclusion, and than aggregation takes to free what was removed. */
const SETTLE_MS = 60_000;
const VALUE = Buffer.alloc(1024 * 1024, 1);

/** Returns the number of keys that lack their new value. */
async function returnWhenFull(cluster: Cluster): Promise<number> {
  const admin = new Administrator(cluster);
  const absent = cluster.servers[2] as Host;
  await admin.createPool();
  const thread = cluster.launch(cluster.simulation.process('client', () => undefined)).main;
  const keys: string[] = [];
  const kv = await thread.run(async () => {
    const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'objects', props: { rd_fac: '1' } });
    const store = await (await pool.contOpen('objects', { mode: 'rw' })).kvCreate({ class: 'RP_3G1' });
    try {
      for (; ; keys.push(`key ${keys.length}`)) await store.put(`key ${keys.length}`, Buffer.alloc(2 * VALUE.length));
    } catch (error) {
      if (!String(error).includes('DER_NOSPACE')) throw error;
    }
    return store;
  });
  absent.hold();
  await admin.sleep(SETTLE_MS);
  await thread.run(() => Promise.all(keys.map((key) => kv.remove(key))));
  await admin.sleep(SETTLE_MS);
  for (const key of keys) await thread.run(() => kv.put(key, VALUE));
  absent.release();
  await admin.untilHealthy();
  const values = await thread.run(() => Promise.all(keys.map((key) => kv.get(key))));
  return values.filter((value) => !value || !VALUE.equals(value)).length;
}

const program = await buildProgram();
const outcome = { reintegrations: 0, wrongValues: 0 };
const run = async (simulation: Simulation<never>): Promise<void> => {
  const settings = { ...PLAIN_SETTINGS, env: { ...PLAIN_SETTINGS.env, D_LOG_MASK: 'INFO' } };
  const cluster = new Cluster(simulation, program, settings, (line) => {
    if (line.includes('REINT produced')) outcome.reintegrations++;
  });
  outcome.wrongValues = await simulation.complete('the return', RUN_MS_MAX, returnWhenFull(cluster));
};
await runSeeds({ scenario: { name: 'full return', faults: () => [], run }, firstSeed: 1, seeds: 1, shrink: { runsMax: 0 }, env: {} });
console.log(JSON.stringify(outcome));
