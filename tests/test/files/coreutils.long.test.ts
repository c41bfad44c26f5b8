import { execFileSync, type ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { LINK_XATTR } from '@daos/dfs';
import { seedsOf } from '@daos/gurt/testing';
import { fileXattr } from '@daos/native';

import { TempSystem } from '../../src/index.js';
import { ended, itWith, mountAt, mountObstacle } from '../../src/mounts.js';
import { compareWithCoreutils } from './coreutils_comparison.js';

describe('daos fs, compared with coreutils', () => {
  let temp: TempSystem;
  beforeAll(async () => {
    temp = await TempSystem.shared();
  });
  afterAll(() => temp.remove());

  it.each(seedsOf('files/coreutils', 4, { first: 100 }))(
    'agrees for daos:// paths: seed %i',
    (seed) => compareWithCoreutils(temp, seed, 100),
    600_000,
  );

  (mountObstacle() === undefined ? describe : describe.skip)('with a mount', () => {
    let dfuse: ChildProcess;
    beforeAll(async () => {
      dfuse = await mountAt(temp, join(temp.work, 'mount'), ['tank', 'home', '--disable-caching']);
    });
    afterAll(async () => {
      dfuse.kill();
      await ended(dfuse);
    });

    itWith('rsync', 'tar')('is copied, not linked, by rsync -aX and tar --xattrs', () => {
      writeFileSync(join(temp.work, 'mount', 'file'), 'text');
      const script =
        'rsync -aX mount/ synced; mkdir unpacked; tar --xattrs -C mount -c . | tar --xattrs -C unpacked -x; cat synced/file unpacked/file';
      expect(execFileSync('sh', ['-ec', script], { cwd: temp.work, encoding: 'utf8' })).toBe('texttext');
      for (const name of ['synced', 'unpacked']) expect(fileXattr(Buffer.from(join(temp.work, name)), LINK_XATTR)).toBeUndefined();
    });

    it.each(seedsOf('files/coreutils', 2, { first: 200 }))(
      'agrees for paths spelt either way: seed %i',
      (seed) => compareWithCoreutils(temp, seed, 100, join(temp.work, 'mount')),
      600_000,
    );
  });
});
