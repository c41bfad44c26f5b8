// Blocks the port of each rank's target in turn, in a system whose only load is a write to one key. Each run has the same seed, so one blocks
// the leader of that write, to which no server sends anything, and one the leader of the pool service. Prints what happens as JSON.
import { targetTag } from '@daos/cart';
import type { daosInit } from '@daos/client';
import { runSeeds, type Simulation } from '@daos/simulation';

import { Administrator } from './administrator.js';
import { Cluster, FABRIC_PORT, type Host } from './cluster.js';
import { buildProgram } from './program.js';
import { settingsOf } from './settings.js';

const SIZE = { ranks: 3, targets: 1, hasSpare: false, serviceReplicas: 3 };
const RUN_MS_MAX = 200_000;
/** Until the servers have committed the first write among themselves. */
const SETTLE_MS = 20_000;

interface Outcome {
  readonly write: string;
  readonly disabledRanks: string;
}

async function writeBesideBlockedPort(cluster: Cluster, rank: number): Promise<Outcome> {
  const admin = new Administrator(cluster);
  await admin.createPool();
  const thread = cluster.launch(cluster.simulation.process('client', () => undefined)).main;
  const write = await thread.run(async () => {
    const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'objects', props: { rd_fac: '1' } });
    const kv = await (await pool.contOpen('objects', { mode: 'rw' })).kvCreate({ class: 'RP_3G1' });
    await kv.put('key', 'before');
    await thread.sleep(SETTLE_MS);
    cluster.internet.block(cluster.servers[rank] as Host, FABRIC_PORT + targetTag(0));
    return kv.put('key', 'after').then(() => 'succeeded', String);
  });
  return { write, disabledRanks: (await admin.query()).disabledRanks };
}

const program = await buildProgram();
const outcomes: Outcome[] = [];
for (let rank = 0; rank < SIZE.ranks; rank++) {
  const run = async (simulation: Simulation<never>): Promise<void> => {
    const cluster = new Cluster(simulation, program, { ...settingsOf(1), ...SIZE }, () => undefined);
    outcomes[rank] = await simulation.complete('the write', RUN_MS_MAX, writeBesideBlockedPort(cluster, rank));
  };
  await runSeeds({ scenario: { name: 'blocked port', faults: () => [], run }, firstSeed: 1, seeds: 1, shrink: { runsMax: 0 }, env: {} });
}
console.log(JSON.stringify(outcomes));
