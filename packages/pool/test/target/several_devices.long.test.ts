import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { uuidGenerate } from '@daos/common';
import { startEngine, type RunningEngine } from '@daos/engine';
import { POOL_SYSTEM, dsDeviceList, dsDeviceReplace, dsDeviceSetFaulty, dsPoolTgtCreate } from '@daos/pool/ds';
import { vosPoolCreate } from '@daos/vos';

const MIB = 1024 * 1024;
const BYTES = 20_480;

describe('the second of two devices', () => {
  const url = new URL('../device_module.js', import.meta.url).href;
  const [first, second] = ['00000000-0000-4000-8000-000000000001', '00000000-0000-4000-8000-000000000002'];
  const dir = mkdtempSync(join(tmpdir(), 'daos-devices-'));
  const [storageDir, disk, shelf] = [join(dir, 'scm'), join(dir, 'b'), join(dir, 'shelf')];
  let engine: RunningEngine;

  async function start(): Promise<void> {
    engine = await startEngine({
      modules: ['failingPoolModule', 'deviceProbe'].map((exportName) => ({ url, exportName })),
      targetCount: 2,
      storageDir,
      dataTier: { storageClass: 'file', paths: [join(dir, 'a'), disk], otherPaths: [], isDirect: false },
      socketDir: dir,
      standalone: { rank: 0, server: async () => new Uint8Array(0) },
    });
  }

  async function restart(meanwhile: () => unknown): Promise<void> {
    await engine.stop();
    await meanwhile();
    await start();
  }

  const sized = (poolUuid: string, mib: number) => ({ poolUuid, scmBytesPerTarget: 16 * MIB, nvmeBytesPerTarget: mib * MIB });
  const write = (pool: string) => engine.xs.onTargets('probe.write', { pool, bytes: BYTES });
  const read = (pool: string, target = 1) => engine.xs.onTarget(target, 'probe.read', { pool, bytes: BYTES });
  const bound = async () => (await dsDeviceList(engine.xs)).find(({ targets }) => targets.includes(1))!;
  const plugged = async () => (await dsDeviceList(engine.xs)).find(({ folder }) => folder === disk)!.uuid;
  const shards = (pool: string) => readdirSync(join(storageDir, pool)).filter((name) => name.startsWith('vos-'));
  const replace = async (exclude = async (_pool: string): Promise<void> => undefined) =>
    dsDeviceReplace(engine.xs, { oldDevice: (await bound()).uuid, newDevice: await plugged(), exclude });

  async function plugEmptyDisk(): Promise<void> {
    await dsDeviceSetFaulty(engine.xs, (await bound()).uuid);
    renameSync(disk, shelf);
    mkdirSync(disk);
  }

  async function expectReturn(): Promise<void> {
    rmSync(disk, { recursive: true });
    renameSync(shelf, disk);
    await replace();
    expect([await read(first), await read(second), (await bound()).problem]).toEqual([BYTES, BYTES, undefined]);
  }

  beforeAll(async () => {
    await start();
    for (const pool of [first, second]) {
      await dsPoolTgtCreate(engine.xs, sized(pool, 16));
      await write(pool);
    }
  });
  afterAll(async () => {
    await engine.stop();
    rmSync(dir, { recursive: true, force: true });
  });

  it.each([
    ['is too short', (file: string) => truncateSync(file, MIB)],
    ['is missing', (file: string) => rmSync(file)],
  ])('becomes faulty alone if a data file %s, and only the right disk returns', async (_, damage) => {
    const file = join(disk, second, 'vos-1.data');
    await restart(() => {
      cpSync(disk, shelf, { recursive: true });
      damage(file);
    });
    expect(await bound()).toMatchObject({ state: 'FAULTY', problem: expect.stringContaining(file) });
    expect(await read(second, 0)).toBe(BYTES);
    await expect(replace()).rejects.toMatchObject({ der: 'DF_INVAL', detail: expect.stringContaining('is then lost') });
    await expect(read(first)).rejects.toMatchObject({ der: 'NVME_IO' });
    await expectReturn();
  });

  it('keeps all its shards when their replacement fails half way, which leaves the new disk empty', async () => {
    await plugEmptyDisk();
    const obstacle = join(disk, second);
    await expect(replace(async () => writeFileSync(obstacle, ''))).rejects.toThrow(obstacle);
    rmSync(obstacle);
    expect([readdirSync(disk), shards(first)]).toEqual([['device'], ['vos-0', 'vos-1']]);
    await expectReturn();
  });

  it('returns at the first attempt after it has changed places with another faulty device', async () => {
    const other = join(dir, 'a');
    for (const path of [other, disk]) {
      const uuids = (await dsDeviceList(engine.xs)).sort((a, b) => b.folder.localeCompare(a.folder)).map(({ uuid }) => uuid);
      for (const uuid of uuids) await dsDeviceSetFaulty(engine.xs, uuid);
      renameSync(disk, shelf);
      renameSync(other, disk);
      renameSync(shelf, other);
      for (const uuid of uuids) await dsDeviceReplace(engine.xs, { oldDevice: uuid, newDevice: uuid, exclude: async () => undefined });
      expect([(await bound()).folder, await read(first, 0), await read(first)]).toEqual([path, BYTES, BYTES]);
    }
  });

  it('keeps them after a crash before the commit', async () => {
    await plugEmptyDisk();
    const place = { dir: join(storageDir, first, `vos-1.on-${await plugged()}`), dataPath: join(disk, first, 'vos-1.data') };
    mkdirSync(join(disk, first));
    await restart(() => vosPoolCreate({ ...place, uuid: first, scmBytes: 16 * MIB, nvmeBytes: 16 * MIB }));
    expect([readdirSync(disk), shards(first)]).toEqual([['device'], ['vos-0', 'vos-1']]);
    await expectReturn();
  });

  it('catches up with the pools that were created, grown and destroyed while it was faulty', async () => {
    const [system, created] = [engine.xs.tls(POOL_SYSTEM), uuidGenerate()];
    await dsDeviceSetFaulty(engine.xs, (await bound()).uuid);
    await dsPoolTgtCreate(engine.xs, sized(created, 24));
    await system.growTargets(sized(first, 32));
    await system.destroyTargets(second);
    await replace();
    await write(created);
    for (const pool of [first, created]) {
      const [a, b] = await system.querySpace(pool);
      expect([b?.nvme.totalBytes, await read(pool)]).toEqual([a!.nvme.totalBytes, BYTES]);
    }
    expect(existsSync(join(disk, second))).toBe(false);
  });

  it('is replaced after a crash that follows the commit', async () => {
    const [shard, old] = [join(storageDir, first, 'vos-1'), join(dir, 'old index')];
    await plugEmptyDisk();
    cpSync(shard, old, { recursive: true });
    await replace();
    const { uuid } = await bound();
    await restart(() => {
      renameSync(shard, `${shard}.on-${uuid}`);
      renameSync(old, shard);
    });
    expect([await read(first), shards(first), (await bound()).state]).toEqual([undefined, ['vos-0', 'vos-1'], 'NORMAL']);
  });
});
