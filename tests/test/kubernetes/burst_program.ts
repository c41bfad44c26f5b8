// An application that offers the servers more data at once than their memory limit holds, and reads it back.
import { daosInit } from '@daos/client';

const CLIENTS = 8;
const VALUES = 20;
const VALUE = Buffer.alloc(8 * 2 ** 20, 'burst');

async function burst(): Promise<void> {
  const daos = await daosInit({ agentDir: process.argv[2] ?? '' });
  const cont = await (await daos.poolConnect('tank', { mode: 'rw' })).contOpen('load', { mode: 'rw' });
  const kv = await cont.kvCreate({ class: 'RP_2GX' });
  const keys = Array.from({ length: VALUES }, (_, index) => `${index}`);
  await Promise.all(keys.map((key) => kv.put(key, VALUE)));
  const found = await Promise.all(keys.map(async (key) => VALUE.equals((await kv.get(key)) ?? Buffer.alloc(0))));
  if (found.includes(false)) throw new Error('a value is wrong');
  await daos.close();
}

await Promise.all(Array.from({ length: CLIENTS }, burst));
