// Frozen samples of records that containers hold. They must stay readable: add new ones, and never edit these.
import type { DaosObject, Transaction } from '@daos/client';

import { keepDirectoryTimes, modifiedEpochOf } from '../src/directory_times.js';
import { Orphans } from '../src/vfs/store/orphans.js';
import { fakeMount } from './fake_mount.js';

describe('version 1 of the record of directory times', () => {
  const SAMPLE = '01' + '0807060504030201' + '1817161514131211';
  const [COMMIT, MODIFIED] = [0x0102030405060708n, 0x1112131415161718n];

  it('counts until the directory is modified again, and only in a known version', () => {
    expect(modifiedEpochOf(COMMIT, Buffer.from(SAMPLE, 'hex'))).toBe(MODIFIED);
    expect(modifiedEpochOf(COMMIT + 1n, Buffer.from(SAMPLE, 'hex'))).toBe(COMMIT + 1n);
    expect(modifiedEpochOf(COMMIT, Buffer.from(`02${SAMPLE.slice(2)}`, 'hex'))).toBe(COMMIT);
  });

  it('is written under the same keys', async () => {
    const written: string[] = [];
    const update = (_: unknown, dkey: Buffer, [{ akey, value }]: [{ akey: Buffer; value: Buffer }], { epochAt }: { epochAt: number }) => {
      value.writeBigUInt64LE(COMMIT, epochAt);
      written.push(dkey.toString(), akey.toString(), value.toString('hex'));
    };
    await keepDirectoryTimes({} as Transaction, { update } as unknown as DaosObject, MODIFIED);
    expect(written).toEqual(['\0daos.private\0', 'private', SAMPLE]);
  });
});

describe('the record of an unlinked file whose session has ended', () => {
  it.each([
    ['frees the file', 1, false, 0n],
    ['is ignored in a later version', 2, false, 4n],
    ['does not free a file that a repair has linked again', 1, true, 4n],
  ])('%s', async (_, version, isRelinked, size) => {
    const { dfs } = await fakeMount();
    await dfs.writeFile('/file', 'text');
    const { inode } = await dfs.open('/file');
    const akey = `0123456789abcdef/${inode.oid.hi}.${inode.oid.lo}`;
    await dfs.fs.shared.update(undefined, 'orphans', [{ akey, type: 'single', value: Uint8Array.of(version) }]);
    if (isRelinked) await dfs.root.adopt('found', inode.oid);
    const locks = dfs.fileLocks(() => undefined);
    await new Orphans(dfs.fs, locks).reap();
    expect(await dfs.fs.openFileArray(inode, 'ro').getSize()).toBe(size);
    await locks.close();
  });
});
