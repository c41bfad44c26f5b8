// A process with the library of one checkout: `worker.js CHECKOUT WORKLOAD`. It answers each message with the figures of a turn.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import type * as client from '@daos/client';
import type * as dfs from '@daos/dfs';

import { measure } from '../measure/latency.js';
import { ratesOf, type Figure } from '../measure/report.js';
import { WORKLOADS, type Phase } from './workloads.js';

const [checkout = '', name] = process.argv.slice(2);
const load = (folder: string): Promise<unknown> => import(pathToFileURL(join(checkout, 'packages', folder, 'dist/src/index.js')).href);

async function timed({ name, count, inFlight, bytes, call }: Phase): Promise<Figure> {
  return { name, ...ratesOf(await measure(count, inFlight, call), bytes) };
}

async function turn(phases: readonly Phase[]): Promise<void> {
  const figures: Figure[] = [];
  for (const phase of phases) figures.push(await timed(phase));
  process.send?.(figures);
}

const workload = WORKLOADS.find((one) => one.name === name);
if (!workload) throw new Error(`unknown workload "${name}"`);
const { daosInit } = (await load('client')) as typeof client;
const { dfsMount } = (await load('dfs')) as typeof dfs;
const daos = await daosInit();
const pool = await daos.poolConnect('tank');
const phases = await workload.prepare(
  {
    newContainer: async (label) => {
      await pool.contCreate({ label });
      return pool.contOpen(label, { mode: 'rw' });
    },
    mountHome: async () => dfsMount(await pool.contOpen('home', { mode: 'rw' })),
  },
  `compare-${process.pid}`,
);
// a failure ends the process, with its stack
process.on('message', () => void turn(phases));
process.once('disconnect', () => void daos.close().finally(() => process.exit(0)));
process.send?.([]);
