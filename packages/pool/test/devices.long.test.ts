import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { DeviceRole, SmdDb, deviceFolderRead, smdDevGetByTgt } from '@daos/bio';
import { uuidGenerate } from '@daos/common';
import { startEngine, type RunningEngine } from '@daos/engine';
import { until } from '@daos/gurt/testing';
import { dsDeviceList, dsDeviceReplace, dsDeviceSetFaulty, dsPoolTgtCreate } from '@daos/pool/ds';
import { ClusterEventReq } from '@daos/proto/shared/event';

import { deviceFolders } from '../src/ds/devices/data_devices.js';

const MIB = 1024 * 1024;
const SMALL = 10;
/** Stays in memory until a checkpoint writes it to the data file. */
const LOGGED = 8192;
const LARGE = 20_480;
const ERRORS_MAX = 4;
const DEVICE_SET_FAULTY = 20;
const DEVICE_MEDIA_ERROR = 21;

it('devices serve 64 targets each', () => {
  expect(deviceFolders('/nvme', 1)).toEqual(['/nvme']);
  expect(deviceFolders('/nvme', 64)).toEqual(['/nvme']);
  expect(deviceFolders('/nvme', 128)).toEqual(['/nvme', '/nvme/device-1']);
});

describe('the device under the data files of an engine', () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-device-'));
  const [storageDir, dataDir] = [join(dir, 'scm'), join(dir, 'nvme')];
  const pool = uuidGenerate();
  const url = new URL('./device_module.js', import.meta.url).href;
  const events: number[] = [];
  let engine: RunningEngine;

  const start = (): Promise<RunningEngine> =>
    startEngine({
      modules: [
        { url, exportName: 'failingPoolModule' },
        { url, exportName: 'deviceProbe' },
      ],
      targetCount: 2,
      storageDir,
      dataDir,
      socketDir: dir,
      autoFaulty: { enable: true, ioErrorsMax: ERRORS_MAX, checksumErrorsMax: 100 },
      standalone: {
        rank: 0,
        server: async (_module, _method, body) => {
          events.push(ClusterEventReq.decode(body).event?.id ?? 0);
          return new Uint8Array(0);
        },
      },
    });
  const write = (target: number, bytes: number) => engine.xs.onTarget(target, 'probe.write', { pool, bytes });
  const read = (target: number, bytes: number) => engine.xs.onTarget(target, 'probe.read', { pool, bytes });

  beforeAll(async () => {
    engine = await start();
    await dsPoolTgtCreate(engine.xs, { poolUuid: pool, scmBytesPerTarget: 16 * MIB, nvmeBytesPerTarget: 16 * MIB });
  });
  afterAll(async () => {
    await engine.stop();
    rmSync(dir, { recursive: true, force: true });
  });

  it('counts the I/O errors of all targets and becomes faulty when there are too many', async () => {
    for (const target of [0, 1]) for (const bytes of [SMALL, LOGGED, LARGE]) await write(target, bytes);
    // A bad block counts once, however often it is read.
    for (let i = 0; i < ERRORS_MAX; i++) await write(i % 2, LARGE + 1 + i);
    await engine.xs.onTargets('probe.readsFail', true);
    for (let i = 0; i < ERRORS_MAX; i++) {
      await expect(read(i % 2, LARGE + 1 + i)).rejects.toMatchObject({ der: 'NVME_IO', detail: expect.not.stringMatching('FAULTY') });
    }
    await until(() => events.length === ERRORS_MAX);
    expect(new Set(events)).toEqual(new Set([DEVICE_MEDIA_ERROR]));
    await expect(read(0, LARGE)).rejects.toMatchObject({ der: 'NVME_IO' });
    await until(() => events.includes(DEVICE_SET_FAULTY));
    await engine.xs.onTargets('probe.readsFail', false);
  });

  const refusesDataAlone = async (): Promise<void> => {
    const faulty = { der: 'NVME_IO', detail: expect.stringMatching('is FAULTY') };
    for (const target of [0, 1]) {
      await until(() =>
        read(target, LARGE).then(
          () => false,
          () => true,
        ),
      );
      await expect(read(target, LARGE)).rejects.toMatchObject(faulty);
      await expect(write(target, LOGGED)).rejects.toMatchObject(faulty);
      await expect(write(target, LARGE)).rejects.toMatchObject(faulty);
      await expect(write(target, 8 * LARGE)).rejects.toMatchObject(faulty);
      await write(target, SMALL);
      expect(await read(target, SMALL)).toBe(SMALL);
    }
  };

  it('then refuses what needs it on every target; what lies in the index is served', refusesDataAlone);

  it('is faulty also after a restart', async () => {
    await engine.stop();
    const smd = await SmdDb.open(join(storageDir, 'smd.mdb'));
    expect(smdDevGetByTgt(smd, 1, DeviceRole.DATA)).toEqual({
      uuid: await deviceFolderRead(dataDir),
      state: 'FAULTY',
      targets: [0, 1],
    });
    await smd.close();
    engine = await start();
    await refusesDataAlone();
    await expect(
      dsPoolTgtCreate(engine.xs, { poolUuid: uuidGenerate(), scmBytesPerTarget: 16 * MIB, nvmeBytesPerTarget: 16 * MIB }),
    ).rejects.toMatchObject({ der: 'NVME_IO' });
  });

  const states = async () => Object.fromEntries((await dsDeviceList(engine.xs)).map(({ uuid, reported }) => [reported, uuid]));
  const replace = (oldDevice = '', newDevice = '', exclude = async (_pool: string): Promise<void> => undefined) =>
    dsDeviceReplace(engine.xs, { oldDevice, newDevice, exclude });
  const refusal = (text: string) => ({ der: 'INVAL', detail: expect.stringContaining(text) });

  it('returns to service with its data', async () => {
    const { EVICTED: device } = await states();
    await expect(replace(device, uuidGenerate())).rejects.toMatchObject(refusal('this engine has no device'));
    expect(await replace(device, device, () => Promise.reject(new Error('nothing is lost')))).toEqual({ pools: [pool], targets: [0, 1] });
    expect([await read(0, LARGE), await read(1, LARGE), await states()]).toEqual([LARGE, LARGE, { NORMAL: device }]);
    expect([await read(0, LOGGED), await read(1, LOGGED)]).toEqual([LOGGED, LOGGED]);
    await expect(replace(device, device)).rejects.toMatchObject(refusal('is in service'));
  });

  it('keeps the engine from starting when it is missing without being faulty', async () => {
    await engine.stop();
    renameSync(dataDir, `${dataDir}.away`);
    await expect(start()).rejects.toThrow('is missing');
    expect(existsSync(dataDir)).toBe(false);
    renameSync(`${dataDir}.away`, dataDir);
    engine = await start();
    expect(await read(0, LARGE)).toBe(LARGE);
  });

  it('is not replaced by a device with data of pools, nor while a pool needs its targets', async () => {
    const { NORMAL: old = '' } = await states();
    await dsDeviceSetFaulty(engine.xs, old);
    renameSync(dataDir, `${dataDir}.old`);
    expect(await states()).toEqual({ EVICTED: old });
    const foreign = join(dataDir, uuidGenerate());
    mkdirSync(foreign, { recursive: true });
    const { NEW: device } = await states();
    await expect(replace(old, device)).rejects.toMatchObject(refusal('holds data of pool'));
    await expect(replace(old, old)).rejects.toMatchObject(refusal('this engine has no device'));
    await engine.stop();
    await expect(start()).rejects.toThrow('holds data of pool');
    rmSync(foreign, { recursive: true });
    engine = await start();
    await expect(read(0, SMALL)).rejects.toMatchObject({ der: 'NVME_IO', detail: expect.stringContaining('dmg storage replace nvme') });
    await expect(replace(old, device, () => Promise.reject(new Error('needed')))).rejects.toThrow('needed');
    expect(await states()).toEqual({ EVICTED: old, NEW: device });
  });

  it('is replaced by a new one with empty shards, also after an interrupted attempt', async () => {
    const shard = join(storageDir, pool, 'vos-0');
    renameSync(join(shard, 'superblock'), join(shard, 'superblock.lost'));
    const { EVICTED: old, NEW: device } = await states();
    const excluded: string[] = [];
    await replace(old, device, async (id) => void excluded.push(id));
    expect([excluded, await read(0, SMALL), await read(1, LARGE)]).toEqual([[pool], undefined, undefined]);
    await write(1, LARGE);
    await engine.stop();
    engine = await start();
    expect([await read(1, LARGE), await states()]).toEqual([LARGE, { NORMAL: device }]);
  });
});
