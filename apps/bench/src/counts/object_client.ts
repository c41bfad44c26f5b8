// `object_client CLASS WORKLOAD`: for each number on its input it makes that many calls, one at a time, and then prints "done".
import { createInterface } from 'node:readline';

import { daosInit } from '@daos/client';
import { POOL_LABEL } from '@daos/local-app';

import { WORKLOADS } from '../cost/catalog.js';
import { prepareCall } from '../cost/daos_operations.js';

const [objectClass = '', name] = process.argv.slice(2);
const workload = WORKLOADS.find((one) => one.name === name);
if (!workload) throw new Error(`there is no workload ${name}`);
await using daos = await daosInit();
const pool = await daos.poolConnect(POOL_LABEL);
await pool.contCreate({ label: 'objects', props: { rd_lvl: 'rank' } });
const call = await prepareCall(await pool.contOpen('objects', { mode: 'rw' }), objectClass, workload);
let calls = 0;
for await (const line of createInterface(process.stdin)) {
  for (let left = Number(line); left > 0; left--) await call(calls++);
  process.stdout.write('done\n');
}
