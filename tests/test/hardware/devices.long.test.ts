import { execFileSync } from 'node:child_process';
import {
  constants,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { KvObject } from '@daos/client';
import { HAS_LOOP_DEVICES, LoopDevice, until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { ReplicatedLoad } from '../failures/replicated_load.js';
import { Users } from './fixture.js';

const GIB = 1024 ** 3;
const RANK = 1;
const REPLICATED = { rd_fac: '1', rd_lvl: '1' };
const KEYS = Array.from({ length: 40 }, (_, key) => `key ${key}`);

const valueOf = (key: string) => Buffer.alloc(300_001, key);

(HAS_LOOP_DEVICES ? describe : describe.skip).each(['kdev', 'file'])('three engines with two devices of class %s each', (storageClass) => {
  const isRaw = storageClass === 'kdev';
  let work: string;
  let temp: TempSystem;
  let users: Users;
  let stored: KvObject;
  /** By device node or mount point. */
  const disks = new Map<string, LoopDevice>();

  const slot = (engine: number, index: number) => join(work, `slot-${engine}-${index}`);

  /** Puts an empty disk at a path of `bdev_list`. */
  function plug(path: string): void {
    const loop = new LoopDevice(join(work, `image-${disks.size}`), 2 * GIB, disks.size % 2 === 0 ? 512 : 4096);
    const place = isRaw ? loop.path : `${loop.image}.mount`;
    disks.set(place, loop);
    if (!isRaw) {
      mkdirSync(place);
      execFileSync('mkfs.ext4', ['-q', '-J', 'size=4', loop.path]);
      execFileSync('mount', ['-o', 'noinit_itable', loop.path, place]);
    }
    rmSync(path, { force: true });
    symlinkSync(place, path);
  }

  function exchange(a: string, b: string): void {
    renameSync(a, `${a}.tmp`);
    renameSync(b, a);
    renameSync(`${a}.tmp`, b);
  }

  async function start(size?: bigint): Promise<void> {
    const dataTier = (engine: number) => ({
      class: storageClass,
      bdev_list: [slot(engine, 0), slot(engine, 1)],
      ...(!isRaw && { bdev_size: 1.5, bdev_direct_io: true }),
    });
    temp = await TempSystem.start({ engines: 3, targets: 3, size, dir: join(work, 'system'), dataTier });
    users = await Users.of(temp);
  }

  async function restart(meanwhile: () => void): Promise<void> {
    await users.close();
    await temp.system.killAll();
    meanwhile();
    await temp.remove();
    await start();
  }

  async function underLoad(action: () => Promise<unknown>): Promise<void> {
    const cont = await users.container('tank', 'copies');
    const started = await ReplicatedLoad.start(cont, 8);
    await until(() => started.writes >= 50);
    const errors = await action().then(
      () => started.stop(),
      async (error: unknown) => [error, await started.stop()],
    );
    expect(errors).toEqual([]);
    await started.verifyCopies();
    await cont.objOpen(stored.oid).verify(undefined);
    for (const key of KEYS) expect((await cont.kvOpen(stored.oid).get(key))?.equals(valueOf(key))).toBe(true);
  }

  async function replace(state: string): Promise<void> {
    const devices = await users.devices(RANK);
    const [old, next] = ['EVICTED', state].map((wanted) => devices.find((device) => device.state === wanted)!);
    await users.dmg(`storage replace nvme --host ${old!.host} --old-uuid ${old!.uuid} --new-uuid ${next!.uuid}`);
    await users.rebuilt(0);
  }

  const states = async () => (await users.devices(RANK)).map(({ targets, state }) => `${targets} ${state}`);

  beforeAll(async () => {
    work = mkdtempSync(join(tmpdir(), 'daos-devices-'));
    for (const engine of [0, 1, 2]) for (const index of [0, 1]) plug(slot(engine, index));
    await start(4_000_000_000n);
    stored = await (await users.container('tank', 'copies', REPLICATED)).kvCreate({ class: 'RP_2GX' });
    for (const key of KEYS) await stored.put(key, valueOf(key));
  });
  afterAll(async () => {
    await users?.close().catch(() => undefined);
    await temp?.remove();
    for (const [place, loop] of disks) {
      if (!isRaw) execFileSync('umount', ['--lazy', place]);
      loop.detach();
    }
    rmSync(work, { recursive: true });
  });

  it('spreads the targets, and uses direct I/O', async () => {
    expect(await states()).toEqual(['0,2 NORMAL', '1 NORMAL']);
    const [pid, place] = [await temp.pidOfRank(RANK), realpathSync((await users.devices(RANK))[1]!.path)];
    const isDirect = (fd: string) => {
      try {
        const flags = parseInt(/flags:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/fdinfo/${fd}`, 'utf8'))![1]!, 8);
        return readlinkSync(`/proc/${pid}/fd/${fd}`).startsWith(place) ? (flags & constants.O_DIRECT) !== 0 : [];
      } catch {
        return [];
      }
    };
    expect(new Set(readdirSync(`/proc/${pid}/fd`).flatMap(isDirect))).toEqual(new Set([true]));
    await expect(open(disks.get(place)!.path, constants.O_RDONLY | constants.O_EXCL)).rejects.toMatchObject({ code: 'EBUSY' });
  });

  it('shares them among pools that are created, grown and destroyed', async () => {
    const usage = await users.dmg('storage query usage');
    await users.dmg('pool create small --scm-size=200MB --nvme-size=200MB');
    await users.dmg('pool resize small --size=2GB');
    await users.dmg('pool create rest --size=100%');
    await expect(users.dmg('pool create more --scm-size=64MB --nvme-size=200MB')).rejects.toThrow(/NOSPACE/);
    for (const label of ['small', 'rest']) {
      const kv = await (await users.container(label, 'data', {})).kvCreate();
      await kv.put('key', Buffer.alloc(300_000, label));
      expect((await kv.get('key'))?.equals(Buffer.alloc(300_000, label))).toBe(true);
    }
    await users.close();
    users = await Users.of(temp);
    for (const label of ['small', 'rest']) await users.dmg(`pool destroy ${label} --recursive --force`);
    expect(await users.dmg('storage query usage')).toBe(usage);
  });

  it('finds them by their labels after a kill, with exchanged names and without the device table', async () => {
    const before = await users.devices(RANK);
    await restart(() => {
      for (const engine of [0, 1, 2]) exchange(slot(engine, 0), slot(engine, 1));
      if (isRaw) exchange(slot(0, 0), slot(2, 1));
      rmSync(join(temp.storageOf(RANK), 'scm', 'smd.mdb'));
    });
    const after = await users.devices(RANK);
    expect(after.slice(0, 2)).toMatchObject(before.map(({ uuid, path }) => ({ uuid, path: expect.not.stringMatching(path) })));
    await underLoad(async () => undefined);
    if (isRaw) await restart(() => exchange(slot(0, 0), slot(2, 1)));
  });

  it('loses only the target of a device that fails, and replaces it while the others serve', async () => {
    const [pid, { path }] = [await temp.pidOfRank(RANK), (await users.devices(RANK))[1]!];
    await underLoad(async () => {
      disks.get(realpathSync(path))!.unplug();
      await users.rebuilt(1);
      expect(await states()).toEqual(['0,2 NORMAL', '1 EVICTED']);
      const cont = await users.container('tank', 'meanwhile', REPLICATED);
      await cont.close();
      for (const verb of ['create-snap', 'query', 'destroy'])
        expect(await temp.daos(['container', verb, 'tank', 'meanwhile'])).toMatchObject({ code: 0 });
      for (const command of ['create more --size=50%', 'destroy more']) await users.dmg(`pool ${command}`);
      plug(path);
      await replace('NEW');
    });
    expect([await states(), await temp.pidOfRank(RANK)]).toEqual([['0,2 NORMAL', '1 NORMAL'], pid]);
  });

  if (!isRaw) {
    it('loses only the target of a device that stalls', async () => {
      const place = realpathSync((await users.devices(RANK))[1]!.path);
      await underLoad(async () => {
        execFileSync('fsfreeze', ['--freeze', place]);
        await users.rebuilt(1).finally(() => execFileSync('fsfreeze', ['--unfreeze', place]));
        expect(await states()).toEqual(['0,2 NORMAL', '1 EVICTED']);
        await replace('EVICTED');
      });
    });
  }

  it('starts without a missing device, and takes it back', async () => {
    const { path } = (await users.devices(RANK))[0]!;
    await restart(() => renameSync(path, `${path}.away`));
    await users.rebuilt(2);
    expect(await states()).toEqual(['0,2 EVICTED', '1 NORMAL']);
    renameSync(`${path}.away`, path);
    await underLoad(() => replace('EVICTED'));
  });

  it('is checked without findings, and formatted again', async () => {
    await users.close();
    users = await Users.of(temp);
    for (const command of ['system stop', 'check enable', 'check start']) await users.dmg(command);
    await until(async () => /completed/i.test(await users.dmg('check query')), 500);
    expect(await users.dmg('check query')).toMatch(/No reports/i);
    for (const command of ['check disable', 'storage format --force']) await users.dmg(command);
    await until(async () => /\[0-2\] +Joined/.test(await users.dmg('system query').catch(String)), 500);
    await users.dmg('pool create all --scm-size=200MB --nvme-size=2GB');
  });
});
