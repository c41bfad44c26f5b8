import { mkdir, mkdtemp, open, rm, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { UUID_NIL } from '@daos/common';
import type { EngineInfo } from '@daos/engine';

import { PoolStorage } from '../../src/ds/shard/storage.js';

it('an I/O error while a map is stored is DER_NVME_IO', async () => {
  const storageDir = await mkdtemp(join(tmpdir(), 'daos-map-'));
  const handle = await open(storageDir);
  try {
    const storage = new PoolStorage({ storageDir } as EngineInfo);
    await mkdir(storage.dir(UUID_NIL));
    jest.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync').mockRejectedValue(Object.assign(new Error('EIO'), { code: 'EIO' }));
    const record = { mapVersion: 1, map: new Uint8Array(1), term: 1, leaderRank: 0, svcRanks: [0] };
    await expect(storage.writeMap(UUID_NIL, record)).rejects.toThrow(/DER_NVME_IO.*cannot store the map/);
  } finally {
    jest.restoreAllMocks();
    await handle.close();
    await rm(storageDir, { recursive: true });
  }
});
