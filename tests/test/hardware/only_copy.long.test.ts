import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { KvObject } from '@daos/client';
import { HAS_LOOP_DEVICES, LoopDevice } from '@daos/gurt/testing';
import { vosPoolOpen } from '@daos/vos';

import { TempSystem } from '../../src/index.js';
import { Users } from './fixture.js';

const KEYS = Array.from({ length: 16 }, (_, key) => `key ${key}`);

const valueOf = (key: string) => Buffer.alloc(300_001, key);

(HAS_LOOP_DEVICES ? describe : describe.skip)('a block device with the only copy of data, beside another and a spare', () => {
  let work: string;
  let temp: TempSystem;
  let users: Users;
  let stored: KvObject;
  /** The last one gets an early copy of the second. */
  let disks: LoopDevice[];

  const slot = (index: number) => join(work, `slot-${index}`);

  async function start(size?: bigint): Promise<void> {
    const dataTier = () => ({ class: 'kdev', bdev_list: [0, 1, 2].map(slot) });
    temp = await TempSystem.start({ engines: 1, targets: 2, size, dir: join(work, 'system'), dataTier });
    users = await Users.of(temp);
  }

  async function restart(meanwhile: () => unknown): Promise<void> {
    await users.close();
    await temp.remove();
    await meanwhile();
    await start();
  }

  function plug(index: number, disk: number): void {
    rmSync(slot(index), { force: true });
    symlinkSync(disks[disk]!.path, slot(index));
  }

  async function replaceWith(index: number): Promise<void> {
    const devices = await users.devices(0);
    const [{ host, uuid }, next] = [devices[1]!, devices.find(({ path }) => path === slot(index))!];
    await users.dmg(`storage replace nvme --host ${host} --old-uuid ${uuid} --new-uuid ${next.uuid}`);
    await users.rebuilt(0);
  }

  async function expectData(): Promise<void> {
    expect(await temp.daos('container set-prop tank plain status:healthy'.split(' '))).toMatchObject({ code: 0 });
    const kv = (await users.container('tank', 'plain')).kvOpen(stored.oid);
    for (const key of KEYS) expect((await kv.get(key))?.equals(valueOf(key))).toBe(true);
  }

  beforeAll(async () => {
    work = mkdtempSync(join(tmpdir(), 'daos-only-copy-'));
    disks = [0, 1, 2, 3].map((index) => new LoopDevice(join(work, `image-${index}`), 512 * 1024 ** 2, 512));
    for (const index of [0, 1, 2]) plug(index, index);
    await start(800_000_000n);
    execFileSync('cp', ['--sparse=always', disks[1]!.image, disks[3]!.image]);
    stored = await (await users.container('tank', 'plain', { rd_fac: '0' })).kvCreate({ class: 'SX' });
    for (const key of KEYS) await stored.put(key, valueOf(key));
  });
  afterAll(async () => {
    await users?.close().catch(() => undefined);
    await temp?.remove();
    for (const disk of disks) disk.detach();
    rmSync(work, { recursive: true });
  });

  it('fails alone when it is busy, is not given up for the spare, and returns without a destroyed container', async () => {
    const doomed = await users.container('tank', 'doomed', {});
    let holder = -1;
    await restart(() => (holder = openSync(slot(1), constants.O_RDONLY | constants.O_EXCL)));
    closeSync(holder);
    expect(await users.dmg('storage query list-devices')).toMatch(/State:EVICTED.*\n +Problem: .* is mounted or in use/);
    await users.rebuilt(1);
    expect(await temp.daos('container destroy tank doomed'.split(' '))).toMatchObject({ code: 0 });
    await expect(replaceWith(2)).rejects.toThrow(/DER_RF.* is still readable/);
    await replaceWith(1);
    await expectData();

    const { uuid } = await users.daos.poolConnect('tank');
    const dir = join(temp.storageOf(0), 'scm', uuid, 'vos-1');
    let containers: string[] = [];
    await restart(async () => {
      const vos = await vosPoolOpen({ dir, uuid, readOnly: true });
      containers = vos.containerList();
      await vos.close();
    });
    expect(containers).not.toContain(doomed.uuid);
  });

  it('is not replaced by its outdated copy, until that is erased as the error says', async () => {
    await restart(() => plug(1, 3));
    await users.rebuilt(1);
    const refusal = await replaceWith(1).then(() => '', String);
    expect(refusal).toMatch(/DER_DF_INVAL.*older/);
    plug(1, 1);
    await replaceWith(1);
    await expectData();

    const { host, uuid } = (await users.devices(0))[1]!;
    await users.dmg(`storage set nvme-faulty --host ${host} --uuid ${uuid} --force`);
    await users.rebuilt(1);
    plug(1, 3);
    execFileSync('dd', /"dd (.*?)"/.exec(refusal)![1]!.split(' '), { stdio: 'ignore' });
    await replaceWith(1);
  });

  it('is listed with the reason when its space cannot be read', async () => {
    rmSync(slot(1));
    expect(await users.dmg('storage query list-devices')).toMatch(/Problem: its space is unknown: .*not a block device/);
  });
});
