// The first server of a rolling upgrade returns while a client writes, and the two servers of the previous release that hold the other
// replicas receive pool maps late. Prints as JSON, for each seed, whether the replicas agree afterwards.
import { EventEmitter, on } from 'node:events';

import type { Container, KvObject, daosInit } from '@daos/client';
import { runSeeds, type Simulation } from '@daos/simulation';

import { Administrator } from './administrator.js';
import { PLAIN_SETTINGS } from './cases.js';
import { Cluster, type Host } from './cluster.js';
import { buildProgram, previousProgram } from './program.js';

const RUN_MS_MAX = 900_000;
const SEEDS = 3;
const WRITE_EVERY_MS = 1;
/** Longer than the leader takes to receive the map. */
const AFTERWARDS_MS = 100;

const log = new EventEmitter<{ line: [string] }>();

async function logged(text: string): Promise<void> {
  for await (const [line] of on(log, 'line')) if (String(line).includes(text)) return;
}

/** A store with three replicas, none of them on `rank`. */
async function storeBeside(container: Container, rank: number): Promise<KvObject> {
  for (;;) {
    const store = await container.kvCreate({ class: 'RP_3G1' });
    const { groups } = container.objOpen(store.oid, { mode: 'ro' }).layout();
    if (groups.every((shards) => shards.every((shard) => shard.rank !== rank))) return store;
  }
}

async function returnBesideLateLeader(cluster: Cluster): Promise<string> {
  const admin = new Administrator(cluster);
  await admin.createPool();
  const { svcLdr } = await admin.query();
  const [leader, voter, upgraded] = cluster.servers.filter(({ id }) => id !== svcLdr) as [Host, Host, Host];
  const thread = cluster.launch(cluster.simulation.process('client', () => undefined)).main;
  const container = await thread.run(async () => {
    const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'objects', props: { rd_fac: '2' } });
    return pool.contOpen('objects', { mode: 'rw' });
  });
  const store = await thread.run(() => storeBeside(container, svcLdr));

  await new Promise<void>((resolve) => cluster.stop(upgraded, resolve));
  cluster.install(upgraded);
  upgraded.release();
  await logged('Pool rebuild started');
  // The map reaches the upgraded server, then the voter; then the leader gets the refusal of a write, and last the map.
  const slow = (sender: number, { id }: Host, slowBy: number): unknown =>
    cluster.simulation.network.impose({ slowBy, applies: (from, to) => from === sender && to === id });
  slow(svcLdr, voter, 20);
  for (const host of [leader, voter]) slow(upgraded.id, host, 40);
  slow(svcLdr, leader, 300);

  let isOver = false;
  void logged('Pool rebuild finished')
    .then(() => admin.sleep(AFTERWARDS_MS))
    .then(() => (isOver = true));
  const writes: Promise<unknown>[] = [];
  for (; !isOver; await admin.sleep(WRITE_EVERY_MS)) writes.push(thread.run(() => store.put(`key ${writes.length}`, 'value')));
  await Promise.all(writes);
  await admin.untilHealthy();
  return thread.run(() => container.objOpen(store.oid, { mode: 'ro' }).verify(undefined)).then(() => 'agree', String);
}

const [program, previous] = await Promise.all([buildProgram(), previousProgram()]);
const outcomes: string[] = [];
const run = async (simulation: Simulation<never>): Promise<void> => {
  const cluster = new Cluster(simulation, program, { ...PLAIN_SETTINGS, ranks: 4 }, (line) => log.emit('line', line), previous);
  outcomes.push(await simulation.complete('the upgrade', RUN_MS_MAX, returnBesideLateLeader(cluster)));
};
const scenario = { name: 'previous leader', faults: () => [], run };
await runSeeds({ scenario, firstSeed: 1, seeds: SEEDS, shrink: { runsMax: 0 }, env: {} });
console.log(JSON.stringify(outcomes));
