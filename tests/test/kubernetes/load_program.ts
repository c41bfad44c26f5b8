// An application on the node: writes new keys until its standard input ends, and reads them all back. It prints the number of
// acknowledged writes after each one, and "verified" at the end. Any error that reaches it ends it.
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit } from '@daos/client';

const PAUSE_MS = 50;
const LIMITS = { timeoutMs: 120_000 };
const valueOf = (index: number) => Buffer.alloc(1 + ((index * 7919) % 100_000), `${index} `);

const daos = await daosInit({ agentDir: process.argv[2] ?? '' });
const pool = await daos.poolConnect('tank', { mode: 'rw' });
await pool.contCreate({ label: 'load', props: { rd_fac: '1' } });
const cont = await pool.contOpen('load', { mode: 'rw' });
const kv = await cont.kvCreate({ class: 'RP_2GX' });

process.stdin.resume();
let count = 0;
while (!process.stdin.readableEnded) {
  await kv.put(`${count}`, valueOf(count), LIMITS);
  process.stdout.write(`${++count}\n`);
  await sleep(PAUSE_MS);
}
for (let index = 0; index < count; index++) {
  if (!valueOf(index).equals(Buffer.from((await kv.get(`${index}`, LIMITS)) ?? []))) throw new Error(`key ${index} of ${count} is wrong`);
}
await cont.objOpen(kv.oid).verify(undefined);
await daos.close();
process.stdout.write('verified\n');
