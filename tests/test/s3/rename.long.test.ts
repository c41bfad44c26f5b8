import { forEachLimit } from '@daos/gurt';

import { createKey, type RawOptions } from '../../src/s3.js';
import { Bucket, bob, dfs, keys, leaked, names, outcome, read, s3, temp, useGateways } from './fixture.js';
import { DENIED, admit, modeOf, setPolicy, statement } from './grants.js';

const COPY_REQUIRED = '409 CopyRequired';

describe('a rename through the gateway', () => {
  useGateways();

  it('leaves a closed directory at the path that it guards in snapshots', async () => {
    for (const key of ['open/k', 'top/closed/k']) await outcome(`PUT ${key}`, { body: 'text' });
    await dfs.container.createSnapshot();
    await dfs.chmod('/top/closed', 0o700);
    const results = [await outcome('POST a/?daos-rename=top%2F'), await outcome('POST b/?daos-rename=open%2F')];
    expect(results).toEqual([COPY_REQUIRED, '200']);
  });

  const put = async (...all: string[]): Promise<void> => {
    for (const Key of all) await s3.putObject({ Bucket, Key, Body: Buffer.from(Key.endsWith('/') ? '' : Key) });
  };
  const rename = (from: string, to: string, options?: RawOptions): Promise<string> =>
    outcome(`POST ${to}?daos-rename=${encodeURIComponent(from)}`, { body: '', ...options });
  const share = async (...directories: string[]): Promise<void> => {
    await admit('A::s3-bob@:rwt', bob);
    for (const path of ['/', ...directories]) await dfs.chmod(path, 0o777);
  };

  it('moves a file with its metadata, and a directory with its links, and creates and removes implicit directories', async () => {
    const { ETag } = await s3.putObject({ Bucket, Key: 'a/b/file', Body: 'data', Metadata: { by: 'me' } });
    await dfs.chmod('/a/b/file', 0o640);
    expect(await rename('a/b/file', 'x/y/new')).toBe('200');
    expect([await names('/'), await modeOf('/x/y/new')]).toEqual([['x'], 0o640]);
    await Promise.all([dfs.symlink('new', '/x/y/soft'), dfs.link('/x/y/new', '/x/hard')]);
    expect([await rename('x/', 'z/'), await rename('z/hard', 'z/other')]).toEqual(['200', '200']);
    expect([await keys(), await names('/z/y')]).toEqual([
      ['z/other', 'z/y/new'],
      ['new', 'soft'],
    ]);
    expect(await s3.headObject({ Bucket, Key: 'z/other' })).toMatchObject({ ETag, Metadata: { by: 'me' } });
    expect([String(await read('z/y/new')), await outcome('GET x/y/new'), await leaked()]).toEqual(['data', '404 NoSuchKey', []]);
  });

  it('replaces nothing, and refuses what is no rename', async () => {
    const long = `d/${'n'.repeat(250)}/`.repeat(4) + 'k';
    await put('d/k', long, 'e/', 'f', 'g');
    await dfs.mkdir('/keyless');
    const cases = [
      ['f', 'g', '409 KeyConflict'],
      ['f', 'f', '409 KeyConflict'],
      ['f', 'e', '409 KeyConflict'],
      ['d/', 'e/', '409 KeyConflict'],
      ['d/', 'f/', '409 KeyConflict'],
      ['f', 'f/below', '409 KeyConflict'],
      ['d/', 'keyless/', COPY_REQUIRED],
      ['d/', 'd/below/', '400 InvalidArgument'],
      ['d/', 'file', '400 InvalidArgument'],
      ['d/../f', 'h', '400 InvalidArgument'],
      ['', 'h', '400 InvalidArgument'],
      ['d/', `${'n'.repeat(30)}/`, '400 KeyTooLongError'],
      ['absent', 'h', '404 NoSuchKey'],
      ['d', 'h', '404 NoSuchKey'],
    ] as const;
    for (const [from, to, expected] of cases) expect([from, to, await rename(from, to)]).toEqual([from, to, expected]);
    expect(await rename('f', 'h', { headers: { 'x-amz-acl': 'private' } })).toBe('501 NotImplemented');
    expect(await keys()).toEqual(['d/k', long, 'e/', 'f', 'g']);
  });

  it('lets one of two renames to a name succeed, and makes no cycle', async () => {
    for (let i = 0; i < 10; i++) {
      await put(`${i}/a/k`, `${i}/b/k`, `${i}/f`, `${i}/g`);
      const outcomes = await Promise.all([
        rename(`${i}/f`, `${i}/h`),
        rename(`${i}/g`, `${i}/h`),
        rename(`${i}/a/`, `${i}/b/a/`),
        rename(`${i}/b/`, `${i}/a/b/`),
      ]);
      expect(outcomes.slice(0, 2).sort()).toEqual(['200', '409 KeyConflict']);
    }
    expect([(await keys()).length, await leaked()]).toEqual([40, []]);
  });

  it('needs the limits of the key to cover both names', async () => {
    await put('in/k', 'out/k');
    const [key, reader] = [await createKey(temp, '--bucket', `${Bucket}/in/`), await createKey(temp, '--read-only')];
    expect([
      await rename('out/k', 'in/new', { key }),
      await rename('out/absent', 'in/new', { key }),
      await rename('in/k', 'out/new', { key }),
      await rename('in/k', 'in/new', { key: reader }),
      await rename('in/k', 'in/new', { key }),
    ]).toEqual([DENIED, DENIED, DENIED, DENIED, '200']);
  });

  it.each([
    ['s3:GetObject', '/d/*.key'],
    ['s3:DeleteObject', '/d/*.key'],
    ['s3:PutObject', '/e/*.key'],
  ])('is refused by a denial of %s for one key of a directory', async (action, resource) => {
    await put('d/plain', 'd/deep/a.key');
    expect(await setPolicy([statement('Deny', '*', action, resource)])).toBe('204');
    expect([await rename('d/', 'e/'), await rename('d/deep/a.key', 'e/a.key'), await rename('d/plain', 'e/plain')]).toEqual([
      DENIED,
      DENIED,
      '200',
    ]);
  });

  it('needs the modes to allow reading and removing all that it moves', async () => {
    await put('d/sub/k');
    await share('/d', '/d/sub');
    for (const [path, mode, original] of [
      ['/d/sub/k', 0o600, 0o644],
      ['/d/sub', 0o755, 0o777],
      ['/d/sub', 0o733, 0o777],
      ['/d/sub', 0o1777, 0o777],
      ['/', 0o755, 0o777],
    ] as const) {
      await dfs.chmod(path, mode);
      expect([path, mode, await rename('d/', 'e/', { key: bob })]).toEqual([path, mode, DENIED]);
      await dfs.chmod(path, original);
    }
    expect(await rename('d/', 'e/', { key: bob })).toBe('200');
  });

  it('takes nothing out of a closed directory that others could then read', async () => {
    await put('closed/k', 'closed/sub/k', 'closed/private', 'closed/foreign');
    await Promise.all([dfs.chmod('/closed', 0o700), dfs.chmod('/closed/private', 0o600), dfs.chmod('/closed/foreign', 0o600)]);
    await dfs.chown('/closed/foreign', 52002, 52100);
    expect([await rename('closed/k', 'k'), await rename('closed/sub/', 'sub/'), await rename('closed/foreign', 'foreign')]).toEqual(
      Array(3).fill(COPY_REQUIRED),
    );
    expect([await rename('closed/private', 'private'), await rename('closed/k', 'closed/sub/new'), await rename('closed/', 'e/')]).toEqual(
      Array(3).fill('200'),
    );
    expect(await modeOf('/e')).toBe(0o700);
  });

  it('moves 5,000 entries, and leaves more, and buckets with versioning, to a copy', async () => {
    await dfs.mkdir('/many');
    await forEachLimit(Array(5000).keys(), 256, (i) => dfs.writeFile(`/many/${i}`, ''));
    expect(await rename('many/', 'more/')).toBe('200');
    await put('more/last');
    expect(await rename('more/', 'many/')).toBe(COPY_REQUIRED);
    await dfs.mkdir('/long');
    await forEachLimit(Array(5000).keys(), 256, (i) => dfs.writeFile(`/long/${String(i).padEnd(255, 'n')}`, ''));
    expect(await rename('long/', 'other/')).toBe(COPY_REQUIRED);
    await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Suspended' } });
    expect(await rename('more/last', 'last')).toBe(COPY_REQUIRED);
  });
});
