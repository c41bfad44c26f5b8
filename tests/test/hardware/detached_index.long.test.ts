import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { poolQuery } from '@daos/control';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { KIB, REDUNDANT, arraysIn } from './arrays.js';
import { Users } from './fixture.js';

let work: string;
let temp: TempSystem;
let users: Users;

beforeAll(async () => {
  work = mkdtempSync(join(tmpdir(), 'daos-detached-'));
  const disk = (engine: number) => join(work, `disk-${engine}`);
  for (const engine of [0, 1, 2]) mkdirSync(disk(engine));
  const dataTier = (engine: number) => ({ class: 'file', bdev_list: [disk(engine)], bdev_size: 1 });
  temp = await TempSystem.start({ engineEnv: { CRT_EVENT_DELAY: '10' }, engines: 3, targets: 1, size: 900_000_000n, dataTier });
  users = await Users.of(temp);
  await temp.daos(['container', 'destroy', 'tank', 'home']);
});
afterAll(async () => {
  await users?.close().catch(() => undefined);
  await temp?.remove();
  rmSync(work, { recursive: true });
});

async function usedKib(): Promise<number> {
  const data = (await poolQuery(users.admin, 'tank', ['space'])).tiers!.at(-1)!;
  return Number(data.totalBytes - data.freeBytes) / KIB;
}

it("a container that is destroyed while a faulty device's index is detached leaves nothing on that device", async () => {
  await arraysIn(await users.container('tank', 'kept', REDUNDANT));
  const doomed = await users.container('tank', 'doomed', REDUNDANT);
  await (await arraysIn(doomed)).write(0, 300 * KIB);
  await doomed.close();
  const pool = await users.daos.poolConnect('tank');
  const { host, uuid } = (await users.devices(2))[0]!;
  await users.dmg('pool set-prop tank auto_reintegrate:off');
  await users.dmg('system stop --ranks 1');
  await users.dmg(`storage set nvme-faulty --force --host ${host} --uuid ${uuid}`);
  await users.dmg('system start --ranks 1');

  // The index is detached for the return of rank 1, and stays so if that is not completed.
  const returning = await temp.pidOfRank(1);
  const reintegrating = temp.dmg('pool reintegrate tank --ranks 1'.split(' '));
  await until(() => existsSync(join(temp.storageOf(2), 'scm', pool.uuid, 'vos-0', 'detached')), 2);
  process.kill(returning, 'SIGSTOP');
  await users.dmg('system stop --force --ranks 1');
  await reintegrating;
  const refusal = await pool.contDestroy('doomed', { timeoutMs: 20_000 }).then(() => '', String);

  await users.dmg(`storage replace nvme --host ${host} --old-uuid ${uuid} --new-uuid ${uuid}`);
  await users.dmg('system start --ranks 1');
  await users.dmg('pool reintegrate tank --ranks 1');
  await users.rebuilt(0);
  await until(async () => (await usedKib()) < 300, 1000);
  expect(refusal).toContain('the device of target 0 is faulty');
  // as a closed shard would say
  expect(refusal).not.toContain('replace it');
}, 400_000);
