import { until } from '@daos/gurt/testing';

import { TestGateway } from '../../src/s3.js';
import { Bucket, DATA, MIB, dfs, gateway, keys, leaked, local, names, outcome, read, s3, temp, useGateways } from './fixture.js';
import { signedFields } from './forms.js';
import { enable, historyOf, textOf, versioned } from './versions.js';

describe('with versioning', () => {
  useGateways();

  it('a bucket reports its status, and refuses a configuration that it would not follow', async () => {
    const status = async () => (await s3.getBucketVersioning({ Bucket })).Status;
    const set = (inner: string) => outcome('PUT ?versioning', { body: `<VersioningConfiguration>${inner}</VersioningConfiguration>` });
    expect([await set(''), await set('<Status>Off</Status>'), await set('<Status>Enabled</Status><MfaDelete>Enabled</MfaDelete>')]).toEqual(
      ['400 IllegalVersioningConfigurationException', '400 MalformedXML', '501 NotImplemented'],
    );
    expect(await set('<Status>Enabled</Status><ExcludeFolders>true</ExcludeFolders>')).toBe('501 NotImplemented');
    expect(await status()).toBeUndefined();
    for (const wanted of ['Enabled', 'Suspended', 'Enabled'] as const) {
      await versioned().setStatus(wanted);
      expect(await status()).toBe(wanted);
    }
    expect(await outcome('PUT ?object-lock')).toBe('501 NotImplemented');
  });

  it('the next write of another gateway keeps what it replaces, without a copy', async () => {
    for (let i = 0; i < 5; i++) await s3.putObject({ Bucket, Key: 'd/k', Body: 'old' });
    const { oid } = await dfs.open('/d/k');
    const bucket = await enable();
    const { VersionId } = await s3.putObject({ Bucket, Key: 'd/k', Body: 'new' });
    expect((await bucket.list()).versions.map(({ id }) => id)).toEqual([VersionId, 'null']);
    expect([await historyOf(), String(await dfs.readFile('/d/k')), await names('/')]).toEqual([['d/k=new*', 'd/k=old'], 'new', ['d']]);
    await bucket.delete('d/k', VersionId);
    expect([(await dfs.open('/d/k')).oid, (await bucket.get('d/k'))?.id]).toEqual([oid, 'null']);
  });

  it('a delete marker hides a key and its directories, and its deletion brings them back', async () => {
    const bucket = await enable();
    const id = await bucket.put('a/b/k', 'one');
    await dfs.setxattr('/a/b/k', 'user.color', Buffer.from('blue'));
    const marker = await bucket.delete('a/b/k');
    expect([await keys(), await names('/'), (await bucket.list({ delimiter: '/' })).prefixes]).toEqual([[], [], ['a/']]);
    const get = async (query: string) => {
      const { status, code, headers } = await gateway.send(`GET /${Bucket}/a/b/k${query}`);
      return [status, code, headers['x-amz-delete-marker'], headers['x-amz-version-id']];
    };
    expect(await get('')).toEqual([404, 'NoSuchKey', 'true', marker]);
    expect(await get(`?versionId=${marker}`)).toEqual([405, 'MethodNotAllowed', 'true', marker]);
    expect(await get(`?versionId=${'0'.repeat(32)}`)).toEqual([404, 'NoSuchVersion', undefined, undefined]);
    expect([await outcome('GET a/b/k?versionId=x'), await outcome('GET ?versions&version-id-marker=null')]).toEqual(
      Array(2).fill('400 InvalidArgument'),
    );
    expect([await outcome('DELETE '), await outcome('PUT a/b/k', { headers: { 'if-match': '*' }, body: '' })]).toEqual([
      '409 BucketNotEmpty',
      '404 NoSuchKey',
    ]);
    expect(await s3.deleteObject({ Bucket, Key: 'a/b/k', VersionId: marker })).toMatchObject({ DeleteMarker: true, VersionId: marker });
    expect([await bucket.get('a/b/k'), String(await dfs.getxattr('/a/b/k', 'user.color'))]).toEqual([
      { id, body: Buffer.from('one') },
      'blue',
    ]);
    for (let i = 0; i < 2; i++) await bucket.delete('a/b/k', id);
    expect([await historyOf(), await leaked(), await outcome('DELETE ')]).toEqual([[], [], '204']);
  });

  it('the history has a key beside one below it, and refuses an undelete that the namespace cannot hold', async () => {
    const bucket = await enable();
    await bucket.put('a', 'file');
    const marker = await bucket.delete('a');
    const below = await bucket.put('a/b', 'below');
    expect(await outcome(`DELETE a?versionId=${marker}`)).toBe('409 KeyConflict');
    expect(await historyOf()).toEqual(['a deleted*', 'a=file', 'a/b=below*']);
    await bucket.delete('a/b', below);
    await bucket.delete('a', marker);
    expect(await historyOf()).toEqual(['a=file*']);
  });

  it('a key that ends in a slash has versions too', async () => {
    const bucket = await enable();
    const put = (note: string) => bucket.put('d/', '', { headers: { 'x-amz-meta-note': note } });
    const noteOf = async (VersionId?: string) => (await s3.headObject({ Bucket, Key: 'd/', VersionId })).Metadata!['note'];
    const [first, second, marker] = [await put('one'), await put('two'), await bucket.delete('d/')];
    expect([await names('/'), await historyOf(), await noteOf(first)]).toEqual([[], ['d/ deleted*', 'd/=', 'd/='], 'one']);
    await bucket.delete('d/', marker);
    expect(await noteOf()).toBe('two');
    await bucket.delete('d/', second);
    expect(await noteOf()).toBe('one');
    await bucket.delete('d/', first);
    expect([await names('/'), await historyOf(), await leaked()]).toEqual([[], [], []]);
  });

  it('while it is suspended, a write replaces only the null version, wherever that is', async () => {
    await versioned().put('k', 'plain');
    const bucket = await enable();
    await bucket.put('k', 'kept');
    await bucket.setStatus('Suspended');
    expect((await s3.putObject({ Bucket, Key: 'k', Body: 'first' })).VersionId).toBeUndefined();
    await bucket.put('k', 'second');
    expect(await historyOf()).toEqual(['k=second*', 'k=kept']);
    expect([await bucket.delete('k'), await bucket.delete('k'), await historyOf()]).toEqual(['null', 'null', ['k deleted*', 'k=kept']]);
    await bucket.put('k', 'third');
    expect([await historyOf(), await leaked()]).toEqual([['k=third*', 'k=kept'], []]);
  });

  it('copies, forms and multipart uploads add versions, and can read old ones', async () => {
    const bucket = await enable();
    const large = await bucket.put('k', DATA.subarray(0, 6 * MIB));
    const marker = await bucket.delete('k');
    const copyOf = (id: string) => ({ Bucket, Key: 'k', CopySource: `${Bucket}/k?versionId=${id}` });
    await expect(s3.copyObject(copyOf(marker))).rejects.toMatchObject({ name: 'InvalidRequest' });
    await expect(s3.copyObject({ ...copyOf(marker), CopySource: `${Bucket}/k` })).rejects.toMatchObject({ name: 'NoSuchKey' });
    const restored = await s3.copyObject(copyOf(large));
    const described = await s3.copyObject({
      Bucket,
      Key: 'k',
      CopySource: `${Bucket}/k`,
      MetadataDirective: 'REPLACE',
      Metadata: { a: 'b' },
    });
    expect([restored.CopySourceVersionId, described.CopySourceVersionId]).toEqual([large, restored.VersionId]);
    expect((await s3.headObject({ Bucket, Key: 'k', VersionId: restored.VersionId })).Metadata).toEqual({});

    const { UploadId } = await s3.createMultipartUpload({ Bucket, Key: 'k' });
    const part = await s3.uploadPartCopy({ ...copyOf(large), UploadId, PartNumber: 1 });
    const body = new FormData();
    for (const [name, value] of Object.entries(signedFields(local.key, { bucket: Bucket, key: 'k' }, []))) body.append(name, value);
    body.append('file', new Blob(['form']), 'name');
    const form = (await fetch(`${gateway.url}/${Bucket}`, { method: 'POST', body })).headers.get('x-amz-version-id');
    const completion = { Bucket, Key: 'k', UploadId, MultipartUpload: { Parts: [{ PartNumber: 1, ETag: part.CopyPartResult!.ETag }] } };
    const [completed, repeated] = [await s3.completeMultipartUpload(completion), await s3.completeMultipartUpload(completion)];
    expect([part.CopySourceVersionId, repeated.VersionId]).toEqual([large, completed.VersionId]);
    const last = await bucket.put('k', 'last');
    const ids = [last, completed.VersionId, form, described.VersionId, restored.VersionId, marker, large];
    expect((await bucket.list({ 'max-keys': '1' })).versions.map(({ id }) => id)).toEqual(ids);
    expect((await bucket.get('k', completed.VersionId))!.body.equals(DATA.subarray(0, 6 * MIB))).toBe(true);
    expect(await leaked()).toEqual([]);
  });

  it('tags belong to a version, and changing them adds none', async () => {
    const bucket = await enable();
    const ids = [await bucket.put('k', 'one', { headers: { 'x-amz-tagging': 'n=1' } }), await bucket.put('k', 'two')];
    const tagsOf = async (VersionId?: string) =>
      (await s3.getObjectTagging({ Bucket, Key: 'k', VersionId })).TagSet!.map(({ Value }) => Value);
    const tag = (Value: string, VersionId?: string) =>
      s3.putObjectTagging({ Bucket, Key: 'k', VersionId, Tagging: { TagSet: [{ Key: 'n', Value }] } });
    expect([await tagsOf(ids[0]), await tagsOf()]).toEqual([['1'], []]);
    expect([(await tag('old', ids[0])).VersionId, (await tag('new')).VersionId]).toEqual(ids);
    expect([await tagsOf(ids[0]), await tagsOf(ids[1]), await historyOf()]).toEqual([['old'], ['new'], ['k=two*', 'k=one']]);
    await expect(tag('none', await bucket.delete('k'))).rejects.toMatchObject({ name: 'MethodNotAllowed' });
  });

  it('a cleaner that deletes each page before it asks for the next meets every version once', async () => {
    const long = `${'x'.repeat(255)}/`.repeat(3) + 'y'.repeat(255);
    for (const key of ['a', 'd/e/k']) await versioned().put(key, 'plain');
    const bucket = await enable();
    for (let i = 0; i < 3; i++)
      for (const key of ['a', 'd.', 'd/', 'd/e/k', 'd0', long]) await bucket.put(key, key.endsWith('/') ? '' : `${i}`);
    for (const key of ['d.', 'gone', 'gone']) await bucket.delete(key);
    await dfs.remove('/d0');
    await dfs.writeFile('/a', 'mounted');
    await dfs.writeFile('/empty', '');
    const all = (await bucket.list()).versions.map(({ key, id }) => ({ key, id }));
    expect([...new Set(all.map(({ key }) => key))]).toEqual(['a', 'd.', 'd/', 'd/e/k', 'd0', 'empty', 'gone', long]);
    const met: typeof all = [];
    for (let next: Record<string, string> | undefined = {}; next;) {
      const page = await bucket.page({ 'max-keys': '1', ...next });
      met.push(...page.versions.map(({ key, id }) => ({ key, id })));
      await bucket.purge(page.versions);
      next = page.next;
    }
    expect([met, await historyOf(), await leaked()]).toEqual([all, [], []]);
  });

  it('lifecycle rules add markers, and remove noncurrent versions and markers that are left alone', async () => {
    const bucket = await enable();
    for (let i = 1; i <= 4; i++) for (const key of ['all/k', 'count/k', 'current/k', 'spared/k']) await bucket.put(key, `${i}`);
    await bucket.delete('all/k');
    await bucket.delete('spared/gone');
    const rule = (ID: string, actions: object) => ({ ID, Status: 'Enabled' as const, Filter: { Prefix: `${ID}/` }, ...actions });
    const Rules = [
      rule('all', { NoncurrentVersionExpiration: { NoncurrentDays: 1 }, Expiration: { ExpiredObjectDeleteMarker: true } }),
      rule('count', { NoncurrentVersionExpiration: { NoncurrentDays: 1, NewerNoncurrentVersions: 2 } }),
      rule('current', { Expiration: { Days: 1 } }),
      rule('spared', { NoncurrentVersionExpiration: { NoncurrentDays: 10_000 } }),
    ];
    await s3.putBucketLifecycleConfiguration({ Bucket, LifecycleConfiguration: { Rules } });
    const { stdout } = await temp.daos(['s3', 'list-expiring', 'tank', Bucket]);
    expect(['all', 'count', 'current'].map((name) => stdout.match(new RegExp(`"${name}/k" +version \\w{32}`, 'g'))?.length)).toEqual([
      4,
      1,
      undefined,
    ]);
    const hasty = await Promise.all([1, 2].map(() => TestGateway.start(temp, local.key, ['--lifecycle-day', '1'])));
    const left = [
      ...['count/k=4*', 'count/k=3', 'count/k=2'],
      ...['current/k deleted*', 'current/k=4', 'current/k=3', 'current/k=2', 'current/k=1'],
      ...['spared/gone deleted*', 'spared/k=4*', 'spared/k=3', 'spared/k=2', 'spared/k=1'],
    ];
    await until(async () => (await keys()).length === 2 && (await bucket.list()).versions.length <= left.length, 200);
    expect(await Promise.all(hasty.map((one) => one.stop()))).toEqual([0, 0]);
    expect([await historyOf(), await leaked()]).toEqual([left, []]);
  });

  describe('beside other clients, an ID never returns other bytes:', () => {
    const overwrite = async (path: string, text: string) => {
      await using file = await dfs.open(path, { access: 'rw' });
      await file.write(Buffer.from(text), 0);
    };

    it.each(['null', 'stamped'])('a write in place gives a %s version a new ID, under which it is kept', async (kind) => {
      await versioned().put('k', 'one');
      const bucket = await enable();
      const first = kind === 'null' ? kind : await bucket.put('k', 'one');
      await overwrite('/k', 'two');
      const { id } = (await bucket.get('k'))!;
      await s3.putObjectTagging({ Bucket, Key: 'k', Tagging: { TagSet: [] } });
      expect([await textOf('k', first), await textOf('k', id)]).toEqual([undefined, 'two']);
      await bucket.put('k', 'three');
      expect([await textOf('k', first), await textOf('k', id)]).toEqual([undefined, 'two']);
    });

    it('a rename makes no file the null version of another key', async () => {
      for (const key of ['a', 'b']) await versioned().put(key, key);
      const bucket = await enable();
      await dfs.rename('/b', '/a');
      await bucket.setStatus('Suspended');
      await bucket.put('c', 'c');
      await dfs.rename('/c', '/b');
      expect([await textOf('a', 'null'), await textOf('b', 'null')]).toEqual([undefined, undefined]);
      await bucket.put('a', 'null');
      expect(await historyOf()).toEqual(['a=null*', 'a=b', 'b=c*']);
    });

    it('a file with another hard link is copied into the history, and one that had one is moved', async () => {
      const bucket = await enable();
      const data = DATA.subarray(0, 3 * MIB);
      const id = await bucket.put('k', data);
      await dfs.link('/k', '/link');
      await bucket.put('k', 'next');
      await dfs.remove('/k');
      await dfs.link('/link', '/k');
      await bucket.delete('k');
      await overwrite('/link', 'changed');
      const { oid } = await dfs.open('/link');
      const marker = await bucket.delete('link');
      const kept = (await bucket.list({ prefix: 'k' })).versions.filter(({ isMarker }) => !isMarker);
      expect([kept.length, kept[1]!.id]).toEqual([2, id]);
      for (const version of kept) expect((await bucket.get('k', version.id))!.body.equals(data)).toBe(true);
      await bucket.delete('link', marker);
      expect([(await dfs.open('/link')).oid, String((await read('link')).subarray(0, 7)), await leaked()]).toEqual([oid, 'changed', []]);
    });

    it('a file that is still open when it enters the history gets a new ID if it is written', async () => {
      const bucket = await enable();
      const id = await bucket.put('k', 'one');
      await using file = await dfs.open('/k', { access: 'rw' });
      await bucket.put('k', 'two');
      await file.write(Buffer.from('ONE'), 0);
      const { id: changed } = (await bucket.list()).versions[1]!;
      await s3.putObjectTagging({ Bucket, Key: 'k', VersionId: changed, Tagging: { TagSet: [] } });
      expect([await textOf('k', id), await historyOf()]).toEqual([undefined, ['k=two*', 'k=ONE']]);
      await bucket.delete('k', changed);
      expect([await historyOf(), await leaked()]).toEqual([['k=two*'], []]);
    });

    it('a removal through a mount loses only the current file, and shows as a delete marker', async () => {
      const bucket = await enable();
      for (const text of ['one', 'two', 'three']) await bucket.put('d/k', text);
      await dfs.remove('/d', { force: true });
      expect([await historyOf(), await keys(), await outcome('GET d/k')]).toEqual([
        ['d/k deleted*', 'd/k=two', 'd/k=one'],
        [],
        '404 NoSuchKey',
      ]);
      await bucket.delete('d/k', (await bucket.list()).versions[0]!.id);
      expect([await historyOf(), String(await dfs.readFile('/d/k'))]).toEqual([['d/k=two*', 'd/k=one'], 'two']);
    });
  });
});
