// Frozen samples of records that containers hold. They must stay readable: add new ones, and never edit these.
import type { DaosObject, Transaction } from '@daos/client';

import { decodeLocks, encodeLocks } from '../src/locks/lock_record.js';
import { keepDirectoryTimes, modifiedEpochOf } from '../src/directory_times.js';
import { xattrKey } from '../src/entry.js';
import {
  FENCE_MARK,
  closedMark,
  decodeAnnotation,
  decodeImplicitMark,
  encodeAnnotation,
  implicitMark,
  isClosed,
} from '../src/keyspace/annotation.js';
import { Xattr } from '../src/keyspace/entries.js';
import { UploadRecords } from '../src/keyspace/upload_records.js';
import { decodeCustody, encodeCustody } from '../src/keyspace/versions/custody.js';
import { KEPT_XATTR, decodeKept, encodeKept, keptName } from '../src/keyspace/versions/kept.js';
import { decodeVersioning, encodeVersioning } from '../src/keyspace/versions/status.js';
import { derivedStamp, impliedMarkerId, nullStamp, splitStamp, withStamp } from '../src/keyspace/versions/version_id.js';
import { AKEY_VERSIONING, HISTORY_NAMES } from '../src/layout.js';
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

describe.each(["in the superblock's object", 'in the table'])('the record %s of an unlinked file whose session has ended', (where) => {
  it.each([
    ['frees the file', 1, false, 0n],
    ['is ignored in a later version', 2, false, 4n],
    ['does not free a file that a repair has linked again', 1, true, 4n],
  ])('%s', async (_, version, isRelinked, size) => {
    const { dfs } = await fakeMount();
    await dfs.writeFile('/file', 'text');
    const { inode } = await dfs.open('/file');
    const akey = `0123456789abcdef/${inode.oid.hi}.${inode.oid.lo}`;
    const record = { type: 'single', value: Uint8Array.of(version) } as const;
    const table = dfs.container.objOpen({ hi: dfs.fs.shared.oid.hi | 0x0600_0000_0000_0000n, lo: 0n });
    if (where === 'in the table') await table.update(undefined, akey, [{ akey: 'orphan', ...record }]);
    else await dfs.fs.shared.update(undefined, 'orphans', [{ akey, ...record }]);
    if (isRelinked) await dfs.root.adopt('found', inode.oid);
    await dfs.fs.orphans.reap();
    expect(await dfs.fs.openFileArray(inode, 'ro').getSize()).toBe(size);
  });
});

describe('version 1 of the records of a keyspace', () => {
  it('has annotations under the same names, which count only in a known version', () => {
    const sample = '01' + '0807060504030201' + '0500000000000000' + '0900000000000000' + '0700000000000000' + '6869';
    const version = { oid: { lo: 9n, hi: 7n }, size: 5, epoch: 0x0102030405060708n };
    expect([Xattr.annotation, Xattr.mark].map(xattrKey).map(String)).toEqual(['x:user.daos.annotation', 'x:user.daos.mark']);
    expect(encodeAnnotation(version, Buffer.from('hi')).toString('hex')).toBe(sample);
    expect(decodeAnnotation(Buffer.from(sample, 'hex'))).toEqual({ ...version, payload: Buffer.from('hi') });
    expect(decodeAnnotation(Buffer.from(`02${sample.slice(2)}`, 'hex'))).toBeUndefined();
  });

  it('has marks', () => {
    const samples = ['0101', '01010500000006000000', '01020201000000000000'];
    expect([implicitMark({ uid: 5, gid: 6 }), closedMark(0x0102)].map((mark) => mark.toString('hex'))).toEqual(samples.slice(1));
    expect(samples.map((mark) => decodeImplicitMark(Buffer.from(mark, 'hex')))).toEqual([{}, { owner: { uid: 5, gid: 6 } }, undefined]);
    expect(['01020201000000000000', '01020000000000100000'].map((mark) => isClosed(Buffer.from(mark, 'hex')))).toEqual([false, true]);
  });

  it('has uploads, and refuses those of a later version', async () => {
    const { dfs } = await fakeMount();
    const put = (dkey: string, akey: string, value: string) => dfs.fs.shared.update(undefined, dkey, [{ akey, type: 'single', value }]);
    await put(
      'uploads',
      'ab',
      '{"version":1,"id":"ab","key":"k","uid":5,"createdMs":6,"note":"n","file":"1.2","chunkSize":0,"strideBytes":8}',
    );
    await put('u:ab', 'p:1', '{"version":1,"number":1,"size":8,"createdMs":7,"note":"m"}');
    await put('u:ab', 'p:2', '{"version":1,"number":2,"size":9,"createdMs":7,"note":"m","aside":{"file":"3.4","chunkSize":0}}');
    await put('u:ab', 'c:3', '{"version":1}');
    const records = new UploadRecords(dfs.fs);
    const [upload] = await records.uploads();
    expect([upload?.key, upload?.uid, upload?.note, upload?.strideBytes]).toEqual(['k', 5, 'n', 8]);
    expect(await records.parts('ab')).toMatchObject({ parts: [{ size: 8 }, { size: 9 }], hasClaims: true });
    expect((await records.objectsOf(upload!)).map(({ hi, lo }) => `${hi}.${lo}`)).toEqual(['1.2', '3.4']);
    await put('uploads', 'cd', '{"version":2}');
    await expect(records.upload('cd')).rejects.toThrow(/has version 2/);
  });
});

describe('version 1 of the records of the version history', () => {
  const ADDRESS = '0000000000000007' + 'abababababababab';

  it('has a status, and a mark that closes the keyspace to earlier releases only', () => {
    const versioning = { status: 'suspended', sinceNs: 0x0102n } as const;
    expect([encodeVersioning(versioning), FENCE_MARK].map((bytes) => bytes.toString('hex'))).toEqual([
      '01020201000000000000',
      '0102ffffffffffff1f00',
    ]);
    expect([decodeVersioning(Buffer.from('01020201000000000000', 'hex')), isClosed(FENCE_MARK)]).toEqual([versioning, false]);
    expect(() => decodeVersioning(Buffer.from('02020201000000000000', 'hex'))).toThrow(/later release/);
    expect([AKEY_VERSIONING, ...Object.values(HISTORY_NAMES)].map(String)).toEqual(['DFS_VERSIONING', 'versions', 'versioned_keys']);
  });

  it('has a stamp before the payload of an annotation', () => {
    const [sample, stamp] = [`007374616d70000103${ADDRESS}6869`, { address: ADDRESS, isNull: true }];
    expect(Buffer.from(withStamp(stamp, Buffer.from('hi'), true)).toString('hex')).toBe(sample);
    expect(splitStamp(Buffer.from(sample, 'hex'))).toEqual({ stamp, payload: Buffer.from('hi'), isStale: true });
  });

  it('derives the same names and IDs', () => {
    const content = { oid: { lo: 9n, hi: 7n }, size: 5, epoch: 0x0102030405060708n };
    expect([String(keptName('d/k', ADDRESS)), nullStamp('d/k', 7n).address, derivedStamp(content).address, impliedMarkerId('d/k')]).toEqual(
      [
        'kRrFlnbPFbh5AF8G3VTAVv81Cx6Cj2Yx.0000000000000007abababababababab',
        '00000000000000079e87c0f82b2a4c41',
        '166612cdb8cc4000dbe933a446af9172',
        '0000000000000000871157c2e03a79a8',
      ],
    );
  });

  it('has the record of a version', () => {
    const sample =
      '{"version":1,"position":"1f","isMarker":false,"retiredMs":6,"above":[{"inode":{"mode":16832,"uid":5,"gid":4},"acl":"Ag=="}]}';
    const record = { position: 31n, isMarker: false, retiredMs: 6, above: [{ inode: { mode: 0o40700, uid: 5, gid: 4 }, acl: 'Ag==' }] };
    expect([KEPT_XATTR, String(encodeKept(record)), decodeKept(Buffer.from(sample))]).toEqual(['daos.version', sample, record]);
    expect(() => decodeKept(Buffer.from(sample.replace(':1,', ':2,')))).toThrow(/later release/);
  });

  it('has the time of a version, and the ID of the removal after it, as 0.8.0 writes them', () => {
    const sample = '{"version":1,"position":"1f","isMarker":true,"sinceMs":5,"retiredMs":6,"above":[]}';
    const record = { position: 31n, isMarker: true, sinceMs: 5, retiredMs: 6, above: [] };
    expect([String(encodeKept(record)), decodeKept(Buffer.from(sample)), impliedMarkerId('d/k', 31n)]).toEqual([
      sample,
      record,
      '0000000000000000dccee3bda7b092ad',
    ]);
  });

  it.each([
    ['0103060000000000000009000000000000000700000000000000', { sinceMs: 6, holder: { lo: 9n, hi: 7n } }],
    ['01040600000000000000', { sinceMs: 6 }],
    [
      `01040600000000000000${Buffer.from('{"inode":{"mode":16877,"uid":5,"gid":4}}').toString('hex')}`,
      { sinceMs: 6, last: { inode: { mode: 0o40755, uid: 5, gid: 4 }, acl: undefined } },
    ],
  ])('has the custodian %s', (sample, custody) => {
    expect([encodeCustody(custody).toString('hex'), decodeCustody(Buffer.from(sample, 'hex'))]).toEqual([sample, custody]);
  });
});

it('the record of a lock whose file may be closed is read and written as 0.8.0 does', () => {
  const stored =
    '{"locks":[{"owner":"1f\\u00001f","kind":"flock","isExclusive":true,"start":"0","end":"9223372036854775807","pid":7,"session":"ab","closing":{"asked":2,"answered":1}}]}';
  const record = decodeLocks(Buffer.from(stored));
  expect(record.locks).toMatchObject([{ owner: '1f', handle: '1f', closing: { asked: 2, answered: 1 } }]);
  expect(encodeLocks(record).toString()).toBe(stored);
});
