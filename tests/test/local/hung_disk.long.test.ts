import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { HAS_LOOP_DEVICES, until } from '@daos/gurt/testing';

import { Drive } from '../../src/local/drive.js';
import { LocalService } from '../../src/local/local_service.js';
import { itWith } from '../../src/mounts.js';
import { releaseBelow, runTool } from '../../src/thrash/system/host.js';

/** More than the threads of a process that can wait for a disk. */
const CALLS = 5;

let dir: string;
let service: LocalService;
let frozen: string | undefined;

function thaw(): void {
  if (frozen !== undefined) runTool('fsfreeze', '--unfreeze', frozen);
  frozen = undefined;
}

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'daos-hung-disk-'));
  service = new LocalService(join(dir, 'system'));
});
afterEach(async () => {
  thaw();
  await service.kill();
  releaseBelow(dir);
  rmSync(dir, { recursive: true });
});

(HAS_LOOP_DEVICES ? itWith('mkfs.ext4', 'fsfreeze') : it.skip)('status names a disk that hangs, and exits', async () => {
  const path = join(service.dir, 'storage');
  new Drive(join(dir, 'image')).mount(path);
  await service.start(['--size=100MB', '--targets=1']);
  runTool('fsfreeze', '--freeze', (frozen = path));
  const named = { code: 1, disks: [{ path, state: 'failed', problem: 'it does not respond' }] };
  for (const status of await Promise.all(Array.from({ length: CALLS }, () => service.status()))) expect(status).toMatchObject(named);
  expect(await service.status()).toMatchObject(named);
  thaw();
  await until(async () => (await service.status()).code === 0, 1000);
});
