import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';

import { GetObjectCommand, PutObjectCommand, paginateListObjectsV2, type CompletedPart } from '@aws-sdk/client-s3';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';
import { objectIdToString } from '@daos/common';
import { Keyspace } from '@daos/dfs/keyspace';
import { seededRandom } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';
import { signRequest } from '@daos/s3/testing';

import { responseOf } from '../../src/s3.js';
import { Bucket, DATA, MIB, dfs, gateway, keys, leaked, local, md5, names, outcome, pool, read, s3, temp, useGateways } from './fixture.js';

describe('through S3', () => {
  useGateways();

  describe('objects', () => {
    it.each([0, 5, 300_000, 3 * MIB + 1])('of %d bytes are files, with their metadata, ETag and ranges', async (size) => {
      const [Key, Body] = ['a b/ü+%/<x>&', DATA.subarray(0, size)];
      const description = { ContentType: 'text/x', Metadata: { a: '<b> & "c"' } };
      await s3.putObject({ Bucket, Key, Body, ...description, Tagging: 'k=v%20w' });
      expect(md5(await dfs.readFile(`/${Key}`))).toBe(md5(Body));
      await s3.copyObject({ Bucket, Key: 'copy', CopySource: encodeURIComponent(`${Bucket}/${Key}`) });
      expect(md5(await read('copy'))).toBe(md5(Body));
      expect(await s3.headObject({ Bucket, Key: 'copy' })).toMatchObject({ ContentLength: size, ETag: `"${md5(Body)}"`, ...description });
      expect((await s3.getObjectTagging({ Bucket, Key: 'copy' })).TagSet).toEqual([{ Key: 'k', Value: 'v w' }]);
      expect((await s3.listObjects({ Bucket })).Contents).toMatchObject([{ Key, Size: size, ETag: `"${md5(Body)}"` }, { Key: 'copy' }]);
      const tail = await gateway.send(`GET /${Bucket}/copy`, { headers: { range: 'bytes=2-', 'x-amz-checksum-mode': 'ENABLED' } });
      if (size === 0) expect(tail.code).toBe('InvalidRange');
      else expect([tail.status, md5(tail.body), tail.headers['x-amz-checksum-crc32']]).toEqual([206, md5(Body.subarray(2)), undefined]);
      await s3.deleteObjects({ Bucket, Delete: { Objects: [{ Key }, { Key: 'copy' }, { Key: 'missing' }] } });
      expect([await names('/'), await leaked()]).toEqual([[], []]);
    });

    it('are changed and read in the order of pipelined requests', async () => {
      const { host, port } = new URL(gateway.url);
      const request = (method: string, body = '', headers = {}) => {
        const signed = signRequest(
          { method, path: `/${Bucket}/k`, headers: { host, 'content-length': String(body.length), ...headers } },
          local.key,
        );
        return `${[`${method} /${Bucket}/k HTTP/1.1`, ...Object.entries(signed.headers).map((field) => field.join(': '))].join('\r\n')}\r\n\r\n${body}`;
      };
      const socket = connect(Number(port), '127.0.0.1');
      socket.write([request('PUT', 'abc'), request('GET'), request('DELETE'), request('GET', '', { connection: 'close' })].join(''));
      expect(String(await buffer(socket)).match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(['200', '200', '204', '404']);
    });

    it('get a new ETag and lose their checksum and metadata when they are written as files, but not with chmod', async () => {
      const head = () => s3.headObject({ Bucket, Key: 'f', ChecksumMode: 'ENABLED' });
      await s3.putObject({ Bucket, Key: 'f', Body: 'one', ContentType: 'text/x', ContentEncoding: 'gzip', Metadata: { md5: 'x' } });
      await dfs.chmod('/f', 0o600);
      expect(await head()).toMatchObject({ ETag: `"${md5('one')}"`, ChecksumCRC32: expect.any(String), Metadata: { md5: 'x' } });
      await dfs.writeFile('/f', 'two');
      const second = await head();
      expect([second.ETag, second.ChecksumCRC32, second.ContentEncoding]).toEqual([expect.stringMatching(/-1"$/), undefined, undefined]);
      expect([second.ContentType, second.Metadata]).toEqual(['application/octet-stream', {}]);
      await s3.putObjectTagging({ Bucket, Key: 'f', Tagging: { TagSet: [{ Key: 'a', Value: 'b' }] } });
      expect((await s3.listObjects({ Bucket })).Contents![0]!.ETag).toBe(second.ETag);
      await dfs.writeFile('/f', 'six');
      expect((await head()).ETag).not.toBe(second.ETag);
      expect(String(await read('f'))).toBe('six');
      await s3.putObject({ Bucket, Key: 'f', Body: 'ten' });
      expect((await dfs.stat('/f')).mode & 0o777).toBe(0o600);
    });

    it('have a type by their extension, and count as modified when older content takes their place', async () => {
      await dfs.writeFile('/page.HTML', 'new');
      await dfs.setAttributes('/page.HTML', { mtimeNs: 10n ** 18n });
      const { headers } = await gateway.send(`GET /${Bucket}/page.HTML`);
      expect(headers['content-type']).toBe('text/html');
      const since = async (date: string) =>
        Promise.all(['if-modified-since', 'if-unmodified-since'].map((name) => outcome('GET page.HTML', { headers: { [name]: date } })));
      expect(await since(headers['last-modified']!)).toEqual(['304', '200']);
      expect(await since(new Date(Date.now() - 60_000).toUTCString())).toEqual(['200', '412 PreconditionFailed']);
    });

    it('keep their metadata in a clone of the container, unless it was stale', async () => {
      for (const [Key, size] of Object.entries({ small: 3, large: MIB, stale: 3 })) {
        await s3.putObject({ Bucket, Key, Body: DATA.subarray(0, size), Metadata: { a: 'b' } });
      }
      await dfs.writeFile('/stale', 'new');
      expect(await temp.daos(['container', 'clone', '--src', `/tank/${Bucket}`, '--dst', '/tank/clone'])).toMatchObject({ code: 0 });
      const heads = await Promise.all(['small', 'large', 'stale'].map((Key) => s3.headObject({ Bucket: 'clone', Key })));
      expect(heads.map(({ Metadata }) => Metadata)).toEqual([{ a: 'b' }, { a: 'b' }, {}]);
      expect(heads[1]!.ETag).toBe(`"${md5(DATA.subarray(0, MIB))}"`);
    });

    it.each(['CRC32', 'CRC32C', 'CRC64NVME', 'SHA1', 'SHA256'] as const)(
      'keep a %s from a trailer, and refuse a wrong one',
      async (name) => {
        const Body = Readable.from([DATA.subarray(0, 70_000), DATA.subarray(70_000, 100_000)]);
        const put = await s3.putObject({ Bucket, Key: 'k', Body, ContentLength: 100_000, ChecksumAlgorithm: name });
        const got = await s3.getObject({ Bucket, Key: 'k', ChecksumMode: 'ENABLED' });
        expect([got[`Checksum${name}`], got.ContentEncoding]).toEqual([put[`Checksum${name}`]!.slice(0), undefined]);
        expect(md5(await got.Body!.transformToByteArray())).toBe(md5(DATA.subarray(0, 100_000)));
        const headers = { [`x-amz-checksum-${name.toLowerCase()}`]: put[`Checksum${name}`]! };
        expect(await outcome('PUT k', { headers, body: DATA.subarray(0, MIB) })).toBe('400 BadDigest');
        expect([(await read('k')).length, await leaked()]).toEqual([100_000, []]);
      },
    );

    it.each([undefined, 'x-amz-checksum-crc32:y/Q5Jg=='])('arrive in signed chunks, with the trailer %s', async (trailer) => {
      const headers = {
        'x-amz-content-sha256': `STREAMING-AWS4-HMAC-SHA256-PAYLOAD${trailer ? '-TRAILER' : ''}`,
        'x-amz-decoded-content-length': '9',
        ...(trailer && { 'x-amz-trailer': 'x-amz-checksum-crc32' }),
      };
      const put = (change: (body: string) => string) =>
        outcome('PUT k', {
          headers,
          body: (signed) => Buffer.from(change(String(signed.encodeChunks([Buffer.from('123456789')], trailer)))),
        });
      expect(await put((body) => body.replace('123456789', '123456780'))).toBe('403 SignatureDoesNotMatch');
      expect(await put((body) => body.slice(0, body.indexOf('\r\n0;') + 2))).toBe('400 IncompleteBody');
      expect(await keys()).toEqual([]);
      expect([await put((body) => body), String(await read('k'))]).toEqual(['200', '123456789']);
    });

    it('are copied from a source in which a plus sign is a space', async () => {
      await outcome('PUT a%20b%2B', { body: 'text' });
      expect(await outcome('PUT k', { headers: { 'x-amz-copy-source': `${Bucket}/a+b%2B` } })).toBe('200');
      expect(String(await read('k'))).toBe('text');
    });

    it('are deleted by a document that arrives in many chunks', async () => {
      await outcome('PUT k', { body: 'x' });
      const body = `<Delete>${' '.repeat(MIB)}<Object><Key>k</Key></Object>${' '.repeat(MIB)}</Delete>`;
      expect([await outcome('POST ?delete', { body }), await keys()]).toEqual(['200', []]);
    });

    it('can have a length that is not declared', async () => {
      expect(await outcome('PUT k', { headers: { 'transfer-encoding': 'chunked' }, body: 'text' })).toBe('200');
      expect(String(await read('k'))).toBe('text');
    });

    it('leave nothing when the connection drops', async () => {
      const { outgoing } = gateway.begin(`PUT /${Bucket}/d/k`, { headers: { 'content-length': String(8 * MIB) } });
      outgoing.write(DATA.subarray(0, 3 * MIB));
      await until(async () => (await leaked()).length === 1);
      outgoing.destroy();
      await until(async () => (await leaked()).length === 0);
      expect(await names('/')).toEqual([]);
    });

    it.each([5, 3 * MIB])('stay as they were when a PUT of %d bytes fails its digest', async (size) => {
      await outcome('PUT k', { body: 'old' });
      const digests = [{ 'content-md5': Buffer.alloc(16).toString('base64') }, { 'x-amz-checksum-crc32': 'AAAAAA==' }];
      for (const headers of digests) {
        for (const key of ['k', 'd/new'])
          expect(await outcome(`PUT ${key}`, { headers, body: DATA.subarray(0, size) })).toBe('400 BadDigest');
      }
      expect([await names('/'), String(await read('k'))]).toEqual([['k'], 'old']);
      await until(async () => (await leaked()).length === 0);
    });

    it('are created by exactly one of the racing completions, copies and PUTs', async () => {
      await outcome('PUT source', { body: DATA.subarray(0, 300_000) });
      for (const Key of ['a', 'b', 'd/c']) {
        const completion = async () => {
          const { UploadId } = await s3.createMultipartUpload({ Bucket, Key });
          const { ETag } = await s3.uploadPart({ Bucket, Key, UploadId, PartNumber: 1, Body: 'part' });
          const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
          return () => s3.completeMultipartUpload({ Bucket, Key, UploadId, MultipartUpload, IfNoneMatch: '*' });
        };
        const copy = () => s3.copyObject({ Bucket, Key, CopySource: `${Bucket}/source`, IfNoneMatch: '*' });
        const put = () => s3.putObject({ Bucket, Key, Body: 'put', IfNoneMatch: '*' });
        const writers = [await completion(), await completion(), copy, copy, put];
        const results = await Promise.all(
          writers.map((write) =>
            write().then(
              () => [],
              (error: Error) => [error.name],
            ),
          ),
        );
        expect(results.flat()).toEqual(Array(4).fill('PreconditionFailed'));
      }
    });

    it('are read to the end in the version that was opened, which is then freed', async () => {
      for (const overwrite of [() => outcome('PUT k', { body: 'new' }), () => dfs.writeFile('/k', DATA.subarray(MIB))]) {
        await outcome('PUT k', { body: DATA });
        const [incoming] = (await once(gateway.begin(`GET /${Bucket}/k`).outgoing.end(), 'response')) as [IncomingMessage];
        await overwrite();
        expect(md5(await buffer(incoming))).toBe(md5(DATA));
        await until(async () => (await leaked()).length === 0);
      }
    });

    it('are created by exactly one of the racing writers, and replaced by exactly one', async () => {
      const race = async (Key: string, condition: Record<string, string>, ...others: Promise<unknown>[]) => {
        const raw = (body: Buffer) =>
          outcome(`PUT ${Key}`, { headers: condition, body }).then((result) => result === '200' || Promise.reject(new Error(result)));
        const viaSdk = s3.putObject({ Bucket, Key, Body: 'sdk', IfMatch: condition['if-match'], IfNoneMatch: condition['if-none-match'] });
        const results = await Promise.allSettled([viaSdk, raw(Buffer.from('raw')), raw(DATA.subarray(0, 300_000)), ...others]);
        const failures = results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : []));
        expect(failures).toEqual(results.slice(1).map(() => expect.stringMatching(/PreconditionFailed|EEXIST/)));
      };
      await dfs.mkdir('/d');
      for (let round = 0; round < 5; round++) {
        await race(`d/${round}`, { 'if-none-match': '*' }, dfs.writeFile(`/d/${round}`, 'file', { exclusive: true }));
        await race(`d/${round}`, { 'if-match': (await s3.putObject({ Bucket, Key: `d/${round}`, Body: 'old' })).ETag! });
      }
      expect(await outcome('PUT none', { headers: { 'if-match': '*' }, body: 'x' })).toBe('404 NoSuchKey');
      expect(await outcome('DELETE d/0', { headers: { 'if-match': '"other"' } })).toBe('412 PreconditionFailed');
      expect(await leaked()).toEqual([]);
    });

    it('are reached by presigned URLs, by virtual host and from a browser', async () => {
      const put = await getSignedUrl(s3, new PutObjectCommand({ Bucket, Key: 'k', Metadata: { a: 'b' } }));
      expect((await fetch(put, { method: 'PUT', body: 'text' })).status).toBe(200);
      const CORSRules = [{ AllowedOrigins: ['https://*.example'], AllowedMethods: ['GET'] }];
      await s3.putBucketCors({ Bucket, CORSConfiguration: { CORSRules } });
      const get = await getSignedUrl(s3, new GetObjectCommand({ Bucket, Key: 'k', ResponseContentDisposition: 'inline; filename=é' }));
      const response = await fetch(get, { headers: { origin: 'https://a.example' } });
      expect([await response.text(), response.headers.get('x-amz-meta-a')]).toEqual(['text', 'b']);
      expect(response.headers.get('access-control-allow-origin')).toBe('https://a.example');
      expect(Buffer.from(response.headers.get('content-disposition')!, 'latin1').toString()).toBe('inline; filename=é');
      const preflight = (origin: string) => fetch(get, { method: 'OPTIONS', headers: { origin, 'access-control-request-method': 'GET' } });
      expect([(await preflight('https://a.example')).status, (await preflight('https://b.other')).status]).toEqual([200, 403]);
      const expired = await getSignedUrl(s3, new GetObjectCommand({ Bucket, Key: 'k' }), {
        expiresIn: 1,
        signingDate: new Date(Date.now() - 5000),
      });
      for (const url of [expired, get.replace('/k?', '/j?'), get.replace(/\?.*/, '')]) expect((await fetch(url)).status).toBe(403);
      expect(String((await gateway.send('GET /k', { headers: { host: `${Bucket}.s3.test:80` } })).body)).toBe('text');
    });

    it('keep their ETag in a container with checksums and small chunks', async () => {
      expect(
        (await temp.daos(['cont', 'create', 'tank', 'Odd_One', '--type=POSIX', '--chunk-size=4096', '--properties=cksum:crc32'])).code,
      ).toBe(0);
      for (const body of [DATA.subarray(0, 100), DATA.subarray(0, 100_000)]) {
        await gateway.send('PUT /Odd_One/k', { body });
        const got = await gateway.send('GET /Odd_One/k');
        expect([got.headers.etag, md5(got.body)]).toEqual([`"${md5(body)}"`, md5(body)]);
      }
    });
  });

  describe('keys', () => {
    it('that are not paths, or that collide with an entry of another type, are refused', async () => {
      await Promise.all([outcome('PUT file', { body: 'x' }), outcome('PUT dir/file', { body: 'x' })]);
      for (const key of ['a//b', '/', '..', '../home/x', 'a/./b', 'a%00', 'dir/'])
        expect(await outcome(`PUT ${key}`, { body: 'x' })).toBe('400 InvalidArgument');
      for (const key of ['x'.repeat(256), 'abc/'.repeat(256) + 'x'])
        expect(await outcome(`PUT ${key}`, { body: 'x' })).toBe('400 KeyTooLongError');
      for (const key of ['file/x', 'file/', 'dir']) expect(await outcome(`PUT ${key}`, { body: '' })).toBe('409 KeyConflict');
      for (const key of ['dir', 'dir/', 'file/', 'dir/../file', 'dir//file']) expect(await outcome(`GET ${key}`)).toBe('404 NoSuchKey');
      expect(await keys()).toEqual(['dir/file', 'file']);
    });

    it('never lead through a symlink or a container link, and hard links are objects', async () => {
      await outcome('PUT dir/file', { body: 'x' });
      await Promise.all([
        dfs.symlink('dir', '/toDir'),
        dfs.symlink('dir/file', '/toFile'),
        dfs.mkdir('/link'),
        dfs.link('/dir/file', '/hard'),
      ]);
      await dfs.writeFile('/link/hidden', 'x');
      await dfs.writeFile(Buffer.from('/\xff', 'latin1'), 'x');
      await dfs.setxattr('/link', 'user.daos', Buffer.from('DAOS.POSIX://tank/home'));
      for (const key of ['toDir/file', 'toFile', 'link/hidden']) {
        expect([await outcome(`GET ${key}`), await outcome(`PUT ${key}`, { body: 'y' })]).toEqual(['404 NoSuchKey', '409 KeyConflict']);
      }
      expect(await keys()).toEqual(['dir/file', 'hard']);
      await outcome('PUT hard', { body: 'y' });
      expect([String(await read('dir/file')), String(await read('hard'))]).toEqual(['x', 'y']);
    });

    it('take only the directories with them that were created for them', async () => {
      await dfs.mkdir('/made');
      for (const key of ['made/a/b/k', 'marked/', 'marked/k']) await outcome(`PUT ${key}`, { body: '' });
      expect(await gateway.outcome(`DELETE /${Bucket}`)).toBe('409 BucketNotEmpty');
      for (const key of ['made/a/b/k', 'marked/k']) await outcome(`DELETE ${key}`);
      expect([await names('/'), await names('/made'), await keys()]).toEqual([['made', 'marked'], [], ['marked/']]);
      await outcome('DELETE marked/');
      expect(await gateway.outcome(`DELETE /${Bucket}`)).toBe('204');
      await expect(s3.putObject({ Bucket, Key: 'k', Body: 'x' })).rejects.toMatchObject({ name: 'NoSuchBucket' });
    });

    it('leave a directory whose mode, owner or attributes were set', async () => {
      const all = ['group', 'marked', 'mode', 'owner', 'plain', 'xattr'];
      for (const key of ['marked/', ...all.map((name) => `${name}/k`)]) await outcome(`PUT ${key}`, { body: '' });
      await Promise.all([dfs.chmod('/mode', 0o700), dfs.chmod('/marked', 0o700), dfs.setxattr('/xattr', 'user.a', Buffer.of(1))]);
      await Promise.all([dfs.setAttributes('/owner', { uid: 7 }), dfs.setAttributes('/group', { gid: 7 })]);
      for (const key of [...all.map((name) => `${name}/k`), 'marked/']) expect(await outcome(`DELETE ${key}`)).toBe('204');
      expect([await names('/'), await keys()]).toEqual([all.filter((name) => name !== 'plain'), []]);
    });

    it('are all that a listing shows, and take the place of a tree without any', async () => {
      for (const path of ['/empty/a/b', '/empty/c', '/deep/a/b', '/deep/c', '/links/a']) await dfs.mkdir(path, { recursive: true });
      await Promise.all([dfs.writeFile('/deep/a/b/k', ''), dfs.symlink('x', '/links/a/link')]);
      const prefixes = async (Prefix: string) => (await s3.listObjectsV2({ Bucket, Prefix, Delimiter: '/' })).CommonPrefixes;
      expect([await prefixes(''), await prefixes('deep/')]).toEqual([[{ Prefix: 'deep/' }], [{ Prefix: 'deep/a/' }]]);
      const outcomes = await Promise.all(['empty', 'deep', 'links'].map((key) => outcome(`PUT ${key}`, { body: DATA.subarray(0, MIB) })));
      expect([outcomes, await keys(), await leaked()]).toEqual([
        ['200', '409 KeyConflict', '409 KeyConflict'],
        ['deep/a/b/k', 'empty'],
        [],
      ]);
    });

    it.each(seedsOf('s3/listing', 2))('are listed as a sorted array would list them: DAOS_SEED=%d', async (seed) => {
      const random = seededRandom(seed);
      const word = (pieces: string[], max: number) =>
        Array.from({ length: random.below(max) }, () => pieces[random.below(pieces.length)]).join('');
      const PIECES = ['a', 'a', 'b', '.b', '-', '0', '/', '/', '\uffee', '😀'];
      const user = { uid: process.getuid!(), gid: process.getgid!(), gids: [] };
      const keyspace = await Keyspace.mount(await pool.contOpen(Bucket, { mode: 'rw' }));
      const stored = new Set<string>();
      for (let i = 0; i < 120; i++) {
        const key = word(PIECES, 6);
        const request = { size: 0, data: Readable.from([]), annotation: () => Buffer.of(1) };
        await keyspace.put(key, user, request).then(
          () => stored.add(key),
          (error: Error) => expect(error.message).toMatch(/^(EINVAL|EEXIST|ENOTDIR)/),
        );
      }
      const compare = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));
      for (let round = 0; round < 40; round++) {
        const [prefix, start, delimiter] = [word(PIECES, 3), word(PIECES, 4), ['', '/', '/', '-', 'a/', '/a'][random.below(6)]!];
        const rollUp = (key: string, at = key.indexOf(delimiter, prefix.length)) =>
          delimiter && at >= 0 ? key.slice(0, at + delimiter.length) : key;
        const expected = [...new Set([...stored].filter((key) => key.startsWith(prefix)).map((key) => rollUp(key)))].filter(
          (item) => compare(item, start) > 0,
        );
        const listed: string[] = [];
        for (let after: string | undefined = start; after !== undefined;) {
          const page = await keyspace.list(user, { prefix, delimiter, after, limit: 1 + random.below(20) });
          listed.push(...[...page.keys.map(({ key }) => key), ...page.prefixes].sort(compare));
          after = page.next;
        }
        expect({ prefix, start, delimiter, listed }).toEqual({ prefix, start, delimiter, listed: expected.sort(compare) });
      }
      await keyspace.close();
    });

    it('are listed in order from a directory of files and subdirectories that takes several batches', async () => {
      const all = Array.from({ length: 30 }, (_, i) => [`${i}/k`, `${i}.txt`, `${i}_.txt`]).flat();
      await Promise.all(all.map((key) => outcome(`PUT ${key}`, { body: '' })));
      for (const pageSize of [7, 1000]) {
        const listed = [];
        for await (const page of paginateListObjectsV2({ client: s3, pageSize }, { Bucket })) listed.push(...page.Contents!);
        expect(listed.map(({ Key }) => Key)).toEqual(all.toSorted());
      }
    });

    it('of a large directory are listed in pages, and a new one at once', async () => {
      const all = Array.from({ length: 1100 }, (_, i) => `part-${i}`);
      const empty = { kind: 'file', content: Buffer.alloc(0) } as const;
      await dfs.root.batches.create(all.map((name) => ({ directory: dfs.root, name, body: empty, attributes: {} })));
      const first = await s3.listObjectsV2({ Bucket });
      await dfs.writeFile('/part-99x', '');
      const second = await s3.listObjectsV2({ Bucket, ContinuationToken: first.NextContinuationToken });
      expect([first.KeyCount, second.IsTruncated]).toEqual([1000, false]);
      expect([...first.Contents!, ...second.Contents!].map(({ Key }) => Key)).toEqual([...all, 'part-99x'].sort());

      const user = { uid: process.getuid!(), gid: process.getgid!(), gids: [] };
      const keyspace = await Keyspace.mount(await pool.contOpen(Bucket, { mode: 'rw' }));
      const listed = async () =>
        (await keyspace.list(user, { prefix: 'new', delimiter: '', after: '', limit: 9 })).keys.map(({ key }) => key);
      const put = (key: string) => keyspace.put(key, user, { size: 0, data: Readable.from([]), annotation: () => Buffer.of(1) });
      const objects = Object.getPrototypeOf(dfs.root.object) as typeof dfs.root.object;
      const { listDkeys } = objects;
      let namesRead = 0;
      objects.listDkeys = async function (...args) {
        const page = await listDkeys.apply(this, args);
        namesRead += page.items.length;
        return page;
      };
      try {
        // The gateway's lease is recalled by the first change, and is not granted again for a second.
        await put('new');
        await until(async () => {
          await listed();
          namesRead = 0;
          await Promise.all([put('new-1'), put('new-2'), keyspace.remove('new', user)]);
          expect(await listed()).toEqual(['new-1', 'new-2']);
          return namesRead === 0;
        }, 200);
        await dfs.writeFile('/new-3', '');
        expect(await listed()).toEqual(['new-1', 'new-2', 'new-3']);
      } finally {
        Object.assign(objects, { listDkeys });
        await keyspace.close();
      }
    });
  });

  describe('a multipart upload', () => {
    const part = (index: number, size = 5 * MIB) => DATA.subarray(index * 1000, index * 1000 + size);
    const objects = async () => (await Readable.from(dfs.container.objects()).toArray()).map(objectIdToString);

    it.each<[string, [number, Buffer][], number[], boolean]>([
      [
        'in order',
        [
          [1, part(1)],
          [2, part(2, 9)],
        ],
        [1, 2],
        true,
      ],
      [
        'with the last part first',
        [
          [3, part(3, 9)],
          [2, part(2)],
          [1, part(1)],
        ],
        [1, 2, 3],
        true,
      ],
      [
        'with a last part that is longer',
        [
          [1, part(1)],
          [2, part(2, 6 * MIB)],
        ],
        [1, 2],
        true,
      ],
      [
        'with a part that is sent twice',
        [
          [1, part(1)],
          [2, part(2, 99)],
          [2, part(4, 9)],
        ],
        [1, 2],
        true,
      ],
      [
        'with a gap and an unused part',
        [
          [1, part(1)],
          [3, part(3, 9)],
          [4, part(4, 9)],
        ],
        [1, 3],
        false,
      ],
    ])('%s joins its parts and leaves nothing else', async (_, sent, numbers, isInPlace) => {
      const upload = { Bucket, Key: 'd/k', ChecksumAlgorithm: 'CRC64NVME' } as const;
      const { UploadId } = await s3.createMultipartUpload(upload);
      const parts = new Map<number, CompletedPart>();
      for (const [PartNumber, Body] of sent) {
        const { ETag, ChecksumCRC64NVME } = await s3.uploadPart({ ...upload, UploadId, PartNumber, Body });
        parts.set(PartNumber, { PartNumber, ETag, ChecksumCRC64NVME });
      }
      expect([await names('/'), await leaked()]).toEqual([[], []]);
      const before = await objects();
      const complete = () =>
        s3.completeMultipartUpload({ ...upload, UploadId, MultipartUpload: { Parts: numbers.map((n) => parts.get(n)!) } });
      const [{ ETag }, repeated] = [await complete(), await complete()];
      const bodies = numbers.map((number) => new Map(sent).get(number)!);
      expect([ETag, repeated.ETag]).toEqual(Array(2).fill(`"${md5(Buffer.from(bodies.map(md5).join(''), 'hex'))}-${numbers.length}"`));
      // The SDK verifies the checksum of the whole object.
      expect(md5(await read('d/k'))).toBe(md5(Buffer.concat(bodies)));
      expect(before.includes(objectIdToString((await dfs.open('/d/k')).oid))).toBe(isInPlace);
      expect([(await s3.listMultipartUploads({ Bucket })).Uploads, await leaked()]).toEqual([undefined, []]);
    });

    it('is not changed by a part that is still arriving when it completes, and frees all when it is aborted', async () => {
      await outcome('PUT source', { body: part(0, 99) });
      for (const isAborted of [false, true]) {
        const upload = { Bucket, Key: 'k', UploadId: (await s3.createMultipartUpload({ Bucket, Key: 'k' })).UploadId };
        const before = (await objects()).length;
        const { outgoing } = gateway.begin(`PUT /${Bucket}/k?partNumber=1&uploadId=${upload.UploadId}`, {
          headers: { 'content-length': `${3 * MIB}` },
        });
        outgoing.write(part(1, 2 * MIB));
        await until(async () => (await objects()).length > before);
        const { CopyPartResult } = await s3.uploadPartCopy({
          ...upload,
          PartNumber: 1,
          CopySource: `${Bucket}/source`,
          CopySourceRange: 'bytes=1-9',
        });
        if (isAborted) await s3.abortMultipartUpload(upload);
        else await s3.completeMultipartUpload({ ...upload, MultipartUpload: { Parts: [{ PartNumber: 1, ETag: CopyPartResult!.ETag }] } });
        expect((await responseOf(outgoing.end(part(2, MIB)))).code).toBe('NoSuchUpload');
        expect([md5(await read('k')), await leaked()]).toEqual([md5(DATA.subarray(1, 10)), []]);
      }
    });
  });
});
