import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { DaosError } from '@daos/common';
import { poolQuery } from '@daos/control';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { KIB, REDUNDANT, arraysIn } from './arrays.js';
import { Users } from './fixture.js';

const DATA_LOSS = new DaosError('DATA_LOSS').status;

let work: string;
let temp: TempSystem;
let users: Users;

const disk = (engine: number) => join(work, `disk-${engine}`);

beforeAll(async () => {
  work = mkdtempSync(join(tmpdir(), 'daos-missed-'));
  for (const engine of [0, 1, 2]) mkdirSync(disk(engine));
  const dataTier = (engine: number) => ({ class: 'file', bdev_list: [disk(engine)], bdev_size: 2 });
  temp = await TempSystem.start({
    engineEnv: { CRT_EVENT_DELAY: '10' },
    engines: 3,
    targets: 2,
    size: 3_000_000_000n,
    dir: join(work, 'system'),
    dataTier,
  });
  users = await Users.of(temp);
  await temp.daos(['container', 'destroy', 'tank', 'home']);
});
afterAll(async () => {
  await users?.close().catch(() => undefined);
  await temp?.remove();
  rmSync(work, { recursive: true });
});

it("a device with the only copy of writes from a rank's absence is not replaced, and brings them back", async () => {
  const stored = [];
  for (const cksum of ['crc32', 'off']) stored.push(await arraysIn(await users.container('tank', cksum, { ...REDUNDANT, cksum })));
  const { host, uuid, path } = (await users.devices(2))[0]!;
  const replaceWith = (next: string) => users.dmg(`storage replace nvme --host ${host} --old-uuid ${uuid} --new-uuid ${next}`);
  await users.dmg('system stop --ranks 1');
  for (const arrays of stored) await arrays.write(0, 300 * KIB);
  await users.dmg(`storage set nvme-faulty --force --host ${host} --uuid ${uuid}`);
  await users.dmg('system start --ranks 1');
  await until(async () => {
    const { disabledRanks, rebuild } = await poolQuery(users.admin, 'tank', ['rebuild', 'disabled_engines']);
    return [...disabledRanks!].join() === '2' && rebuild!.derivedState === 'failed' && rebuild!.status === DATA_LOSS;
  }, 1000);
  const failuresWithout = await Promise.all(stored.map(async (arrays) => [...new Set(await arrays.failures())]));
  expect(await users.dmg('pool query tank')).toContain('only copy');

  renameSync(path, `${path}.pulled`);
  mkdirSync(path);
  const blank = (await users.devices(2)).find((device) => device.uuid !== uuid)!;
  const refusal = await replaceWith(blank.uuid).then(() => '', String);
  const mark = /delete (\S+\/vos-\d\.only-copy)/.exec(refusal)?.[1] ?? refusal;
  expect(readFileSync(mark, 'utf8')).toMatch(/^\d{19}$/);

  rmSync(path, { recursive: true });
  renameSync(`${path}.pulled`, path);
  await replaceWith(uuid);
  await users.rebuilt(0);
  for (const arrays of stored) expect(await arrays.failures()).toEqual([]);
  for (const label of ['crc32', 'off'])
    expect(await temp.daos(['container', 'check', '--repair', 'tank', label])).toMatchObject({ code: 0 });
  for (const arrays of stored) await arrays.verify();
  expect(failuresWithout).toEqual([['DATA_LOSS'], ['DATA_LOSS']]);
  await until(() => !existsSync(mark), 200);
}, 400_000);
