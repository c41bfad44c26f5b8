import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { KIB, REDUNDANT, arraysIn } from './arrays.js';
import { Users } from './fixture.js';

const [ABSENT, FAULTY] = [1, 2];

describe('four engines with two devices each', () => {
  let work: string;
  let temp: TempSystem;
  let users: Users;
  let stored: Awaited<ReturnType<typeof arraysIn>>[];
  let device: { readonly host: string; readonly uuid: string };

  const shows = (pool: string, pattern: RegExp) =>
    until(async () => pattern.test(await users.dmg(`pool query ${pool}`).catch(String)), 1000);
  const rests = (pool: string, disabled: number) => shows(pool, new RegExp(`disabled=${disabled},.*Rebuild (done|idle)`, 's'));
  const fail = () => users.dmg(`storage set nvme-faulty --force --host ${device.host} --uuid ${device.uuid}`);

  async function modify(offset: number): Promise<void> {
    for (const arrays of stored) {
      await arrays.write(offset, 20 * KIB);
      await arrays.truncate(300 * KIB);
      await arrays.write(512 * KIB, 128 * KIB);
    }
  }

  beforeAll(async () => {
    work = mkdtempSync(join(tmpdir(), 'daos-faulty-'));
    const disks = (engine: number) => [0, 1].map((index) => join(work, `disk-${engine}-${index}`));
    for (const path of [0, 1, 2, 3].flatMap(disks)) mkdirSync(path);
    const dataTier = (engine: number) => ({ class: 'file', bdev_list: disks(engine), bdev_size: 2 });
    temp = await TempSystem.start({
      engineEnv: { CRT_EVENT_DELAY: '10' },
      engines: 4,
      targets: 2,
      size: 4_000_000_000n,
      dir: join(work, 'system'),
      dataTier,
    });
    users = await Users.of(temp);
    expect(await temp.daos(['container', 'destroy', 'tank', 'home'])).toMatchObject({ code: 0 });
    device = (await users.devices(FAULTY))[0]!;
    stored = [];
    for (const cksum of ['crc32', 'off'])
      stored.push(await arraysIn(await users.container('tank', `sum_${cksum}`, { ...REDUNDANT, cksum })));
    for (const arrays of stored) await arrays.write(0, 400 * KIB);
  });
  afterAll(async () => {
    await users?.close().catch(() => undefined);
    await temp?.remove();
    rmSync(work, { recursive: true });
  });

  it('lose nothing when a device fails while another rank is stopped and misses writes', async () => {
    await users.dmg(`system stop --ranks ${ABSENT}`);
    await modify(10 * KIB);
    await fail();
    expect(await users.dmg('pool query tank')).toMatch(new RegExp(`${device.uuid}.*Next command: dmg system start --ranks=${ABSENT}`, 's'));
    await users.dmg(`system start --ranks ${ABSENT}`);
    await users.rebuilt(1);
    for (const arrays of stored) await arrays.verify();
  });

  it('name the device after the rebuild, and reintegrate none of its targets', async () => {
    expect((await temp.daos(['health', 'check'])).stdout).toContain(device.uuid);
    await expect(users.dmg(`pool reintegrate tank --ranks ${FAULTY}`)).rejects.toThrow(/is faulty/);
  });

  it('create, extend and grow pools beside it, which get its target when it returns', async () => {
    const sizes = '--scm-size=64MB --nvme-size=400MB';
    await users.dmg(`pool create created ${sizes}`);
    await users.dmg(`pool create extended ${sizes} --ranks 0,1,3`);
    const pools = ['created', 'extended'];
    const beside = await Promise.all(pools.map(async (pool) => arraysIn(await users.container(pool, 'data', REDUNDANT))));
    for (const arrays of beside) await arrays.write(0, 10 * KIB);
    await users.dmg(`pool extend extended --ranks ${FAULTY}`);
    await users.dmg('pool resize created --size=2GB');
    for (const pool of pools) await rests(pool, 1);
    for (const arrays of beside) await arrays.write(5 * KIB, 10 * KIB);

    await users.dmg(`storage replace nvme --host ${device.host} --old-uuid ${device.uuid} --new-uuid ${device.uuid}`);
    for (const pool of ['tank', ...pools]) await rests(pool, 0);
    for (const arrays of beside) await arrays.verify();
    expect((await temp.daos(['health', 'check'])).stdout).not.toContain(device.uuid);
  });

  it('lose nothing when it fails during a reintegration by command, and its own rank restarts', async () => {
    await users.dmg('pool set-prop tank auto_reintegrate:off');
    await users.dmg(`system stop --ranks ${ABSENT}`);
    await modify(100 * KIB);
    await users.dmg(`system start --ranks ${ABSENT}`);
    await users.dmg(`pool reintegrate tank --ranks ${ABSENT}`);
    await fail();
    await users.dmg(`system stop --force --ranks ${FAULTY}`);
    await users.dmg(`system start --ranks ${FAULTY}`);
    await users.rebuilt(1);
    for (const arrays of stored) await arrays.verify();
  });
});
