import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { deviceFolderFormat } from '@daos/bio';

import { VosDdbStore } from '../src/pool/vos_ddb_store.js';
import { OTHER, POOL } from './fake_pool.js';
import { TestSession } from './harness.js';

let dir: string;
let storage: string;
let data: string;
let config: string;
const test = new TestSession(new VosDdbStore());

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'ddb-devices-'));
  [storage, data, config] = [join(dir, 'scm'), join(dir, 'nvme'), join(dir, 'daos_nvme.conf')];
  await mkdir(storage);
  const calls = [{ method: 'bdev_aio_create', params: { name: 'AIO_0', filename: data } }];
  await writeFile(config, JSON.stringify({ subsystems: [{ subsystem: 'bdev', config: calls }] }));
});

afterEach(() => rm(dir, { recursive: true, force: true }));

async function makeShards(pool: string, count: number): Promise<void> {
  for (let target = 0; target < count; target++) await mkdir(join(storage, pool, `vos-${target}`), { recursive: true });
}

describe('smd_sync', () => {
  it('makes a lost table of devices anew from the labels of the devices and the shards of the pools', async () => {
    const device = await deviceFolderFormat(data);
    await makeShards(OTHER, 1);
    await makeShards(POOL, 3);
    const line = `Device: ${device}, state NORMAL, targets 0 1 2`;
    expect(await test.run(`smd_sync ${config} ${storage}`)).toContain(line);
    expect(await test.run(`dev_list ${storage}`)).toBe(line);
    // what is there stays
    expect(await test.run(`smd_sync ${config} ${storage}`)).toContain(line);
  });

  it('takes the storage folder for the device where no configuration names another one', async () => {
    const device = await deviceFolderFormat(storage);
    await makeShards(POOL, 2);
    expect(await test.run(`smd_sync ${join(dir, 'none')} ${storage}`)).toContain(`Device: ${device}, state NORMAL, targets 0 1`);
  });

  it('adds to a table what it lacks, and refuses to when the device of the others is missing', async () => {
    await deviceFolderFormat(data);
    await makeShards(POOL, 1);
    await test.run(`smd_sync ${config} ${storage}`);
    await makeShards(POOL, 4);
    expect(await test.run(`smd_sync ${config} ${storage}`)).toContain('targets 0 1 2 3');
    await rm(data, { recursive: true });
    await deviceFolderFormat(data);
    await expect(test.run(`smd_sync ${config} ${storage}`)).rejects.toThrow(/DER_NONEXIST.*plug it in, or replace it/);
  });

  it('makes no table without a device, a shard, a folder or a configuration that is one', async () => {
    await expect(test.run(`smd_sync ${config} ${storage}`)).rejects.toThrow(/DER_NONEXIST.*no pool has a shard/);
    await makeShards(POOL, 1);
    await expect(test.run(`smd_sync ${config} ${storage}`)).rejects.toThrow('DER_NONEXIST');
    await expect(test.run(`smd_sync ${config} ${join(dir, 'none')}`)).rejects.toThrow('DER_INVAL');
    for (const text of ['not JSON', 'null', '{"filename": 5}']) {
      await writeFile(config, text);
      await expect(test.run(`smd_sync ${config} ${storage}`)).rejects.toThrow(/DER_INVAL.*not a valid block device configuration/);
    }
    expect(existsSync(join(storage, 'smd.mdb'))).toBe(false);
  });
});
