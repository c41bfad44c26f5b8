import { existsSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import type { EngineConfig } from '../../src/config/engine_config.js';
import { EngineStorage } from '../../src/harness/storage.js';

const MIB = 2n ** 20n;
const POOL = '11111111-2222-4333-8444-555555555555';
const OTHER_UUID = '99999999-2222-4333-8444-555555555555';

let root: string;
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), 'daos-tiers-'))));
afterEach(() => rmSync(root, { recursive: true }));

function storageOf(data = join(root, 'data'), freeBytes?: (path: string) => Promise<bigint>): EngineStorage {
  const scm = { storageClass: 'file', mount: join(root, 'scm'), sizeBytes: 2n * MIB };
  return new EngineStorage(
    { index: 0, scm, data: { storageClass: 'file', devices: [data], sizeBytes: 8n * MIB } } as unknown as EngineConfig,
    freeBytes,
  );
}

function create(...paths: string[]): void {
  for (const path of paths) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), path === 'data/device' ? `daos-device 1 ${POOL}\n` : 'x');
  }
}

async function format(storage: EngineStorage, isForced = false): Promise<void> {
  await storage.checkFormattable(isForced);
  await storage.formatScm(isForced);
  await storage.formatData();
}

it.each([
  [['data/thesis/chapter', 'data/clock'], /data cannot be formatted: it contains "clock", "thesis"/],
  [['scm/superblock', 'data/notes'], /data cannot be formatted: it contains "notes"/],
  [['scm/clock', `scm/${POOL}/vos-0`], /scm cannot be formatted: it contains "1111.*", "clock"/],
  [['data'], /data is a file/],
])('a format is refused, with force too, for %j', async (files, message) => {
  create(...files);
  await expect(format(storageOf(), true)).rejects.toMatchObject({ description: expect.stringMatching(message) });
  expect(files.filter((file) => !existsSync(join(root, file)))).toEqual([]);
});

it('a reformat removes what DAOS has created, and nothing else', async () => {
  create('scm/superblock', 'scm/clock', 'scm/smd.mdb', `scm/${POOL}/vos-0/index.mdb`, 'data/device', `data/${POOL}/vos-0.data`);
  create('scm/notes', `data/${OTHER_UUID}/photo`, 'data/lost+found/#12');
  await format(storageOf(), true);
  expect(readdirSync(join(root, 'scm')).sort()).toEqual(['daos_nvme.conf', 'daos_nvme.conf.new', 'notes']);
  expect(readdirSync(join(root, 'data')).sort()).toEqual([OTHER_UUID, 'lost+found']);
});

it('a format keeps the directories themselves: they may be links or mount points', async () => {
  create('disk/lost+found/#12', 'scm/superblock');
  symlinkSync(join(root, 'disk'), join(root, 'data'));
  const { ino } = statSync(join(root, 'scm'));
  await format(storageOf(), true);
  expect([lstatSync(join(root, 'data')).isSymbolicLink(), statSync(join(root, 'scm')).ino]).toEqual([true, ino]);
});

it('a disk that is not mounted does not become a new tier', async () => {
  create('data/device', `data/${POOL}/vos-0.data`);
  await expect(format(storageOf())).rejects.toThrow(/scm cannot be formatted: it has no metadata, but .*data holds/);
  symlinkSync(join(root, 'unmounted', 'scm'), join(root, 'scm'));
  await expect(format(storageOf(), true)).rejects.toThrow(/symbolic link .* leads nowhere/);
  expect(existsSync(join(root, 'data', POOL))).toBe(true);
});

it('tiers have to fit together only on one file system', async () => {
  const free = () => Promise.resolve(9n * MIB);
  await expect(storageOf(undefined, free).checkFormattable()).rejects.toThrow(/configured for 10 MiB, but .* has only 9.0 MiB/);
  const elsewhere = mkdtempSync('/dev/shm/daos-tier-');
  await storageOf(elsewhere, free)
    .checkFormattable()
    .finally(() => rmSync(elsewhere, { recursive: true }));
});

it('the empty blob stores of an interrupted format do not block the next one, but those with pools do', async () => {
  create(`scm/kdev/${OTHER_UUID}/block_device`);
  await format(storageOf());
  create(`scm/kdev/${OTHER_UUID}/${POOL}/vos-0.data`);
  await expect(format(storageOf(), true)).rejects.toThrow(/it contains .*kdev/);
});

it('a plain format does not delete the data that an interrupted replacement has set aside', async () => {
  create('data/device', `data/${POOL}/vos-0.data`);
  await storageOf().formatScm(false, true);
  await expect(format(storageOf())).rejects.toThrow(/daos_replaced holds/);
});

it('a directory that two engines have under different names is refused', () => {
  mkdirSync(join(root, 'data'));
  symlinkSync(join(root, 'data'), join(root, 'alias'));
  expect(() => storageOf().checkDistinct([storageOf(), storageOf(join(root, 'alias'))])).toThrow(/it is the same as .*alias/);
});
