import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';

import { SystemFolder, type FolderOptions } from '../src/folder.js';
import { storageReport } from '../src/storage/storage_report.js';

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'daos-report-'));
});
afterEach(() => rmSync(root, { recursive: true }));

/** A system of two engines that have their metadata, and no directory for data. */
async function create(dataTier?: FolderOptions['dataTier']): Promise<string> {
  const folder = new SystemFolder(join(root, 'system'), { dataTier });
  const engines = [20_000, 20_010].map((fabricPort) => ({ targets: 1, fabricPort }));
  await folder.writeConfigs([{ port: 10_001, engines }], folder.prepare());
  for (const engine of engines.keys()) mkdirSync(join(folder.engineStorage(engine), 'scm'), { recursive: true });
  return folder.dir;
}

async function missingIn(dir: string): Promise<string[]> {
  const { disks } = await storageReport(new SystemFolder(dir), undefined);
  return disks.filter(({ state }) => state === 'missing').map(({ path }) => relative(dir, path));
}

describe('the report of a system in one directory', () => {
  it('names the data directories that are missing, also after a move', async () => {
    renameSync(await create(), join(root, 'moved'));
    expect(await missingIn(join(root, 'moved'))).toEqual(['storage/engine0/data', 'storage/engine1/data']);
  });

  it('expects none beside other devices, whatever their paths are', async () => {
    const dir = await create((engine) => ({ class: 'file', bdev_list: [join(root, `fast/engine${engine}/data`)] }));
    expect(await missingIn(dir)).toEqual([]);
  });

  it('judges each engine by its own configuration', async () => {
    const dir = await create((engine) => ({ class: 'file', bdev_list: [join(root, engine ? 'fast' : 'system/storage/engine0/data')] }));
    expect(await missingIn(dir)).toEqual(['storage/engine0/data']);
  });
});
