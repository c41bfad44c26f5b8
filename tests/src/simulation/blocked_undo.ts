// A rank stops during a rewrite, a device of another rank becomes faulty, and the rewrite is aborted. Its undo then waits for the exclusion
// of that device, which waits for the reintegration of the first rank. Prints as JSON what is read afterwards.
// With `--early` the abort precedes the rank's return. Otherwise it follows at once, so the rank discards its copies before the rebuild.
import type { Container, daosInit } from '@daos/client';
import type { abortRewrite, beginRewrite } from '@daos/client/internal';
import { MgmtMethod } from '@daos/drpc';
import { DevManageResp, SetFaultyReq, SmdDevReq, SmdDevResp } from '@daos/proto/ctl/smd';
import { runSeeds, type Simulation } from '@daos/simulation';

import { Administrator } from './administrator.js';
import { PLAIN_SETTINGS } from './cases.js';
import { Cluster, type Host } from './cluster.js';
import { buildProgram } from './program.js';
import type { Settings } from './settings.js';

const RUN_MS_MAX = 900_000;
/** Longer than an exclusion. */
const SETTLE_MS = 20_000;
const POLL_MS = 100;
const WRITE_MS_MAX = 2000;
/** Enough for each pair of targets to hold one. */
const STORES = 24;
/** It is stored on the data device. */
const VALUE_BYTES = 20_000;
const SETTINGS: Settings = {
  ...PLAIN_SETTINGS,
  targets: 2,
  devices: {
    ...{ storageClass: 'file', count: 2, slot: 1, fault: 'evictedDevice', beside: 'otherRestart', remedy: 'return' },
    ...{ isQuiet: true, isRepairedEarly: false, isRepairInterrupted: false },
  },
};

interface Outcome {
  /** The distinct values, once the undo is complete, and after the device has returned. */
  readonly reads: string[][];
}

async function undoBesideFaultyDevice(cluster: Cluster, isAbortedEarly: boolean): Promise<Outcome> {
  const admin = new Administrator(cluster);
  const [, broken, absent] = cluster.servers as [Host, Host, Host];
  await admin.createPool();
  const thread = cluster.launch(cluster.simulation.process('client', () => undefined)).main;
  const history = thread.require<{ abortRewrite: typeof abortRewrite; beginRewrite: typeof beginRewrite }>('@daos/client/internal');
  const container: Container = await thread.run(async () => {
    const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'objects', props: { rd_fac: '1' } });
    return pool.contOpen('objects', { mode: 'rw' });
  });
  const stores = await thread.run(() =>
    Promise.all(Array.from({ length: STORES }, (_, i) => container.kvCreate({ class: i % 2 === 0 ? 'RP_2G1' : 'EC_2P1G1' }))),
  );
  const write = (value: string): Promise<unknown> =>
    thread.run(() => Promise.all(stores.map((kv) => kv.put('key', value.padEnd(VALUE_BYTES), { timeoutMs: WRITE_MS_MAX }))));
  const read = async (): Promise<string[]> => {
    const values = await thread.run(() => Promise.all(stores.map((kv) => kv.get('key'))));
    return [...new Set(values.map((value) => String(value).trim()))].sort();
  };

  await write('stable');
  const { stable } = await thread.run(() => history.beginRewrite(container, 'stable', 'refuse'));
  await write('before the stop');
  await new Promise<void>((resolve) => cluster.stop(absent, resolve));
  await admin.sleep(SETTLE_MS);
  if (isAbortedEarly) await write('during the absence');
  const { devices } = await admin.callRank(broken.id, MgmtMethod.SMD_LIST_DEVS, [SmdDevReq, {}], SmdDevResp);
  await admin.callRank(broken.id, MgmtMethod.DEV_SET_FAULTY, [SetFaultyReq, { uuid: devices[1]?.uuid }], DevManageResp);
  const abort = (): Promise<unknown> => thread.run(() => history.abortRewrite(container, stable));
  if (isAbortedEarly) {
    // These stay in doubt until the index of the faulty target is detached.
    await write('in doubt').catch(() => undefined);
    await abort().catch((error: unknown) => {
      if (!String(error).includes('DER_INPROGRESS')) throw error;
    });
  }
  absent.release();
  while ((await admin.query()).disabledRanks.includes(`${absent.id}`)) await admin.sleep(POLL_MS);
  await abort();
  const undone = await read();
  admin.suspectDisks.add(broken.id);
  await admin.untilHealthy();
  return { reads: [undone, await read()] };
}

const program = await buildProgram();
let outcome: Outcome | undefined;
const run = async (simulation: Simulation<never>): Promise<void> => {
  const cluster = new Cluster(simulation, program, SETTINGS, () => undefined);
  outcome = await simulation.complete('the undo', RUN_MS_MAX, undoBesideFaultyDevice(cluster, process.argv.includes('--early')));
};
await runSeeds({ scenario: { name: 'blocked undo', faults: () => [], run }, firstSeed: 1, seeds: 1, shrink: { runsMax: 0 }, env: {} });
console.log(JSON.stringify(outcome));
