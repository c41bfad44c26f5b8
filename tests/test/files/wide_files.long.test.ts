import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsContCreate, dfsMount } from '@daos/dfs';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const [ENGINES, TARGETS] = [3, 3];
const CHUNK_BYTES = 4096;
const FILE_BYTES = 100 * CHUNK_BYTES + 1;
/** Requests of the object and DTX modules, with the ranks at both ends. */
const REQUEST = /received frame \[REQUEST opcode=0x([4a])\w{6} id=\d+ (-?\d+):\d+>(\d+):/g;

let temp: TempSystem;
beforeAll(async () => void (temp = await TempSystem.start({ engines: ENGINES, targets: TARGETS })));
afterAll(() => temp.remove());

/** The requests so far that have not stayed within an engine. */
function requests(): { client: number; prepares: number; commits: number } {
  const { logDir } = temp.system.folder;
  const logs = readdirSync(logDir).map((name) => readFileSync(join(logDir, name), 'utf8'));
  const counts = { client: 0, prepares: 0, commits: 0 };
  for (const [, module, from, to] of logs.join('').matchAll(REQUEST)) {
    if (from !== to) counts[Number(from) >>> 0 >= ENGINES ? 'client' : module === '4' ? 'prepares' : 'commits']++;
  }
  return counts;
}

it.each(['SX', 'RP_3GX', 'EC_2P1GX'])('stat and removal of a wide file of class %s take one request per engine', async (objectClass) => {
  await using daos = await daosInit({ agentDir: temp.system.agentDir });
  const pool = await daos.poolConnect('tank', { mode: 'rw' });
  await dfsContCreate(pool, { label: objectClass, props: { rd_fac: '0', rd_lvl: 'rank' } });
  const dfs = await dfsMount(await pool.contOpen(objectClass, { mode: 'rw' }));
  await dfs.writeFile('/wide', Buffer.alloc(FILE_BYTES, 1), { class: objectClass, chunkSize: CHUNK_BYTES });
  await dfs.readFile('/wide');
  expect(await temp.dmg(['server', 'set-logmasks', '-m', 'hg=DEBUG'])).toMatchObject({ code: 0 });

  const start = requests();
  expect((await dfs.stat('/wide')).size).toBe(BigInt(FILE_BYTES));
  const statted = requests();
  await dfs.remove('/wide');
  await until(() => requests().commits >= statted.commits + ENGINES - 1);
  const removed = requests();
  // Besides the entry and the first group.
  expect(statted.client - start.client).toBeLessThanOrEqual(ENGINES + (objectClass.startsWith('EC') ? 4 : 2));
  expect([removed.prepares - statted.prepares, removed.commits - statted.commits]).toEqual([ENGINES - 1, ENGINES - 1]);
  await dfs.umount();
});
