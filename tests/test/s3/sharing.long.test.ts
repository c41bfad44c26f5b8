import { once } from 'node:events';

import { until } from '@daos/gurt/testing';
import { ROUTES } from '@daos/s3/testing';

import { TestGateway, createKey, responseOf } from '../../src/s3.js';
import {
  Bucket,
  DATA,
  MIB,
  alice,
  bob,
  dfs,
  gateway,
  keys,
  leaked,
  local,
  md5,
  outcome,
  pool,
  read,
  s3,
  temp,
  useGateways,
} from './fixture.js';
import { signedFields } from './forms.js';
import { DENIED, acl, admit, anonymous, modeOf, setPolicy, statement } from './grants.js';

describe('through S3', () => {
  useGateways();

  describe('a private file', () => {
    it('stays private when it is copied, and its digest is not shown or confirmed', async () => {
      await admit('A::s3-bob@:rwt', bob);
      await dfs.chmod('/', 0o777);
      await outcome('PUT pin', { ...acl('private'), body: '4711' });
      await outcome('PUT open', { body: '4711' });
      await outcome('PUT old', { body: 'x' });
      for (const Key of ['copy', 'old']) await s3.copyObject({ Bucket, Key, CopySource: `${Bucket}/pin` });
      const { UploadId } = await s3.createMultipartUpload({ Bucket, Key: 'parts' });
      const { CopyPartResult } = await s3.uploadPartCopy({ Bucket, Key: 'parts', UploadId, PartNumber: 1, CopySource: `${Bucket}/pin` });
      await s3.completeMultipartUpload({
        Bucket,
        Key: 'parts',
        UploadId,
        MultipartUpload: { Parts: [{ PartNumber: 1, ETag: CopyPartResult!.ETag }] },
      });
      expect(await Promise.all(['/pin', '/copy', '/old', '/parts', '/open'].map(modeOf))).toEqual([0o600, 0o600, 0o600, 0o600, 0o644]);
      const listing = String((await gateway.send(`GET /${Bucket}`, { key: bob })).body);
      expect([listing.split('<Key>').length - 1, listing.split(md5('4711')).length - 1]).toEqual([5, 1]);
      expect(await outcome('DELETE pin', { key: bob, headers: { 'if-match': md5('4711') } })).toBe('412 PreconditionFailed');
      await dfs.chmod('/open', 0o666);
      expect([await outcome('PUT open?acl', { key: bob, ...acl('private') }), await outcome('PUT open?acl', acl('private'))]).toEqual([
        DENIED,
        '200',
      ]);
      expect(await modeOf('/open')).toBe(0o600);
    });
  });

  describe('a container that the gateway may only read', () => {
    it('is served read-only until its ACL changes', async () => {
      await dfs.writeFile('/k', 'content');
      // Not yet open in `gateway`. The handle of `dfs` keeps the rights that it was opened with.
      await dfs.container.setProps({ acl: ['A::EVERYONE@:rta'], owner: 'nobody@', group: 'nogroup@' });
      expect([await outcome('GET k'), await outcome('PUT k', { body: 'x' }), await outcome('DELETE k')]).toEqual(['200', DENIED, DENIED]);
      await dfs.container.updateAcl(['A::EVERYONE@:rwta']);
      await until(async () => (await outcome('PUT k', { body: 'x' })) === '200', 100);
    });
  });

  describe('a limited key', () => {
    it('reaches only its prefix, only reads, or expires', async () => {
      const [scoped, reader] = await Promise.all([
        createKey(temp, '--bucket', `${Bucket}/in/`, '--bucket', 'other'),
        createKey(temp, '--read-only', '--expires', '30m'),
      ]);
      await outcome('PUT out', { body: 'x' });
      const lines = ['PUT in/k', 'GET in/k', 'GET ?prefix=in%2F', 'HEAD ', 'PUT inner', 'GET out', 'GET ', 'GET ?prefix=i', 'DELETE ?cors'];
      const outcomes = [];
      for (const line of lines) outcomes.push(await outcome(line, { key: scoped }));
      expect(outcomes).toEqual([...Array<string>(4).fill('200'), ...Array<string>(5).fill(DENIED)]);
      expect(await outcome('PUT in/copy', { key: scoped, headers: { 'x-amz-copy-source': `${Bucket}/out` } })).toBe(DENIED);
      const deleted = await gateway.send(`POST /${Bucket}?delete`, {
        key: scoped,
        body: '<Delete><Object><Key>out</Key></Object><Object><Key>in/k</Key></Object></Delete>',
      });
      expect([deleted.body.includes('<Key>out</Key><Code>AccessDenied'), await keys()]).toEqual([true, ['out']]);
      expect(String((await gateway.send('GET /', { key: scoped })).body).match(/(?<=<Name>)[^<]+/g)).toEqual([Bucket]);
      expect(await Promise.all([scoped, reader].map((key) => gateway.outcome('PUT /new', { key })))).toEqual([DENIED, DENIED]);
      expect(await Promise.all(['GET out', 'DELETE out', 'DELETE '].map((line) => outcome(line, { key: reader })))).toEqual([
        '200',
        DENIED,
        DENIED,
      ]);

      const table = await (await pool.contOpen('s3_keys', { mode: 'rw' })).kv('keys');
      await table.put(reader.id, (await table.get(reader.id, 'utf8'))!.replace(/"expiresMs":\d+/, '"expiresMs":1'));
      await until(async () => (await outcome('GET out', { key: reader })) === '403 InvalidAccessKeyId', 100);
      expect((await temp.daos(['s3', 'create-key', 'tank', '--expires', '2001-01-01'])).stderr).toMatch(/--expires "2001-01-01": expected/);
    });
  });

  describe('a bucket policy', () => {
    it('refuses a denied principal every operation, as is a caller without any grant', async () => {
      await outcome('PUT k', { body: 'old' });
      const { UploadId } = await s3.createMultipartUpload({ Bucket, Key: 'k' });
      const tryAll = async (send: (line: string, headers: Record<string, string>, body: string) => Promise<string>) => {
        const passed = [];
        for (const { name, request, selectors } of ROUTES.filter(
          (route) => route.request.includes('/bucket') && !['CreateBucket', 'PostObject'].includes(route.name),
        )) {
          const query = selectors
            .filter((one) => one !== 'copy')
            .map((one) => `${one}=${one === 'uploadId' ? UploadId : one === 'list-type' ? 2 : ''}`);
          const line = `${request.replace('bucket', Bucket).replace('key', 'k')}?${query.join('&')}`;
          const body = name === 'DeleteObjects' ? '<Delete><Object><Key>k</Key></Object></Delete>' : '';
          if (!/^403|AccessDenied/.test(await send(line, selectors.includes('copy') ? { 'x-amz-copy-source': `${Bucket}/k` } : {}, body)))
            passed.push(name);
        }
        return passed;
      };
      const asBob = async (line: string, headers: Record<string, string>, body: string) => {
        const { status, body: answer } = await gateway.send(line, { key: bob, headers, body });
        return `${status} ${String(answer)}`;
      };
      expect(await tryAll(asBob)).toEqual([]);
      const unsigned = async (line: string, headers: Record<string, string>) =>
        String((await fetch(gateway.url + line.split(' ')[1]!, { method: line.split(' ')[0]!, headers })).status);
      expect(await tryAll(unsigned)).toEqual([]);
      await admit('A::s3-bob@:rwdtT', bob);
      await Promise.all([dfs.chmod('/', 0o777), dfs.chmod('/k', 0o666)]);
      expect(await setPolicy([statement('Allow', '*', 's3:*', '*'), statement('Deny', 's3-bob', 's3:*', '*')])).toBe('204');
      expect(await tryAll(asBob)).toEqual([]);
      expect((await post(signedFields(bob, { key: 'k', bucket: Bucket }, []), 'new')).status).toBe(403);
      expect([await anonymous('k'), await anonymous('k', { method: 'PUT' }), await anonymous('k', { method: 'DELETE' })]).toEqual([
        200, 403, 403,
      ]);
      expect(String(await read('k'))).toBe('old');
      expect([await setPolicy([statement('Deny', '*', 's3:*', '*')]), await outcome('GET k')]).toEqual(['204', DENIED]);
      expect([await outcome('DELETE ?policy'), await outcome('GET ?policy'), await outcome('GET k')]).toEqual([
        '204',
        '404 NoSuchBucketPolicy',
        '200',
      ]);
    });

    it('delegates what its author may do and no more, and lets several users share a prefix', async () => {
      await admit('A::s3-alice@:rwtT', alice);
      await dfs.mkdir('/team', { uid: 52_001, gid: 52_001 });
      await dfs.writeFile('/team/secret', 'x', { mode: 0o600 });
      const sharing = [
        statement('Allow', 's3-bob', ['s3:GetObject', 's3:PutObject', 's3:DeleteObject'], '/team/*'),
        statement('Allow', 's3-bob', 's3:ListBucket', '', { StringLike: { 's3:prefix': 'team/*' } }),
      ];
      expect(await setPolicy(sharing, alice)).toBe('204');
      const asBob = (line: string) => outcome(line, { key: bob, ...(line.startsWith('PUT') && { body: 'by bob' }) });
      expect([
        await asBob('PUT team/a/b'),
        await outcome('PUT team/a/c', { key: alice, body: 'x' }),
        await asBob('DELETE team/a/c'),
      ]).toEqual(['200', '200', '204']);
      expect((await dfs.stat('/team/a/b')).uid).toBe(52_001);
      expect(await Promise.all(['GET ?prefix=team%2F', 'GET ', 'GET team/secret', 'PUT other'].map(asBob))).toEqual([
        '200',
        DENIED,
        DENIED,
        DENIED,
      ]);

      // Bob's own rights still count where Alice has none, also for a body that can be read only once.
      await admit('A::s3-bob@:rwt', bob);
      await dfs.mkdir('/team/bob', { uid: 52_002, gid: 52_100, mode: 0o700 });
      expect([await asBob('PUT team/bob/k'), String(await read('team/bob/k'))]).toEqual(['200', 'by bob']);
      expect(String((await gateway.send(`GET /${Bucket}?prefix=team%2F`, { key: bob })).body)).toContain('team/bob/k');

      await admit('A::s3-alice@:t', alice, DENIED);
      expect(await asBob('PUT team/a/d')).toBe(DENIED);

      // Whoever can write the attribute cannot choose its author.
      const [stored] = await dfs.container.getAttrs(['s3.policy']);
      const forged = String(Buffer.from(stored!)).replace('"user":"s3-alice","uid":52001', '"user":"root","uid":0');
      await dfs.container.setAttrs({ 's3.policy': forged });
      expect([await outcome('GET ?policy'), await asBob('GET team/secret')]).toEqual(['404 NoSuchBucketPolicy', DENIED]);
    });
  });

  describe('anonymous reads', () => {
    it('by an ACL reach only what its author may read now', async () => {
      await admit('A::s3-alice@:rwtT', alice);
      await dfs.mkdir('/team', { uid: 52_001, gid: 52_001 });
      await dfs.writeFile('/secret', 'x', { mode: 0o600 });
      const publish = (path: string) => outcome(`PUT ${path}`, { ...acl('public-read'), key: alice });
      expect([await publish('team/k'), await publish('secret?acl'), await anonymous('team/k')]).toEqual(['200', DENIED, 200]);
      await dfs.setAttributes('/team', { uid: 0, mode: 0o700 });
      expect(await anonymous('team/k')).toBe(403);
      await dfs.chmod('/team', 0o755);
      expect([await publish('?acl'), await anonymous('team/k'), await anonymous('secret')]).toEqual(['200', 200, 403]);
      await admit('A::s3-alice@:t', alice, DENIED);
      expect([await anonymous('team/k'), await anonymous('')]).toEqual([403, 403]);
    });

    it("need the operator's consent and a grant, and end with the public access block", async () => {
      await outcome('PUT closed', { body: 'x' });
      await expect(s3.putObject({ Bucket, Key: 'open', Body: 'x', ACL: 'public-read' })).rejects.toThrow(/--allow-anonymous/);
      expect([await outcome('PUT open', acl('public-read')), await outcome('PUT ', acl('public-read'))]).toEqual([
        '200',
        '409 BucketAlreadyOwnedByYou',
      ]);
      const statuses = () => Promise.all(['open', 'closed', 'missing', ''].map((path) => anonymous(path)));
      expect([await statuses(), await anonymous('open', {}, local.url)]).toEqual([[200, 403, 403, 403], 403]);
      expect(String((await gateway.send(`GET /${Bucket}/open?acl`)).body)).toMatch(/xsi:type="Group"><URI>[^<]+AllUsers<.*READ/);
      await dfs.chmod('/open', 0o640);
      expect([await anonymous('open'), await outcome('PUT open?acl', acl('public-read')), await anonymous('open')]).toEqual([
        403,
        '200',
        200,
      ]);
      expect([await outcome('PUT ?acl', acl('public-read')), await statuses()]).toEqual(['200', [200, 403, 404, 200]]);
      const fromHere = { IpAddress: { 'aws:SourceIp': '127.0.0.0/8' }, Bool: { 'aws:SecureTransport': false } };
      expect([await setPolicy([statement('Allow', '*', 's3:GetObject', '/*', fromHere)]), await statuses()]).toEqual([
        '204',
        [200, 200, 404, 200],
      ]);
      const flags = ['BlockPublicAcls', 'IgnorePublicAcls', 'BlockPublicPolicy', 'RestrictPublicBuckets'].map(
        (name) => `<${name}>true</${name}>`,
      );
      const body = `<PublicAccessBlockConfiguration>${flags.join('')}</PublicAccessBlockConfiguration>`;
      expect([await outcome('PUT ?publicAccessBlock', { body }), await statuses()]).toEqual(['200', [403, 403, 403, 403]]);
      expect([await outcome('PUT new', acl('public-read')), await setPolicy([statement('Allow', '*', 's3:GetObject')])]).toEqual([
        DENIED,
        DENIED,
      ]);
      expect(await outcome('PUT new', acl('public-read-write'))).toBe('501 NotImplemented');
    });
  });

  function post(fields: Record<string, string>, content: Buffer | string) {
    const body = new FormData();
    for (const [name, value] of Object.entries(fields)) body.append(name, value);
    body.append('file', new Blob([new Uint8Array(Buffer.from(content))]), 'name.txt');
    return fetch(`${gateway.url}/${Bucket}`, { method: 'POST', body, redirect: 'manual' });
  }

  describe('a form', () => {
    it('stores what its policy allows, and nothing else', async () => {
      const conditions = [{ bucket: Bucket }, ['starts-with', '$key', 'up/'], ['content-length-range', 2, MIB]];
      const fields = { ...signedFields(local.key, { 'x-amz-meta-a': 'b', acl: 'private' }, conditions), key: 'up/${filename}' };
      const refusals: [Record<string, string>, Buffer | string, string][] = [
        [{ ...fields, key: 'other' }, 'xx', 'AccessDenied'],
        [{ ...fields, 'content-type': 'text/html' }, 'xx', 'AccessDenied'],
        [{ ...fields, policy: signedFields(bob, {}, conditions).policy }, 'xx', 'SignatureDoesNotMatch'],
        [{ ...signedFields(local.key, {}, conditions, -60_000), key: 'up/k' }, 'xx', 'AccessDenied'],
        [{ ...signedFields(local.key, { 'x-amz-server-side-encryption': 'AES256' }, conditions), key: 'up/k' }, 'xx', 'NotImplemented'],
        [{ key: 'up/k' }, 'xx', 'AccessDenied'],
        [{ ...fields, 'x-ignore-a': 'x'.repeat(21_000) }, 'xx', 'MaxPostPreDataLengthExceededError'],
        [fields, 'x', 'EntityTooSmall'],
        [fields, DATA.subarray(0, MIB + 1), 'EntityTooLarge'],
      ];
      for (const [form, content, code] of refusals) expect(await (await post(form, content)).text()).toContain(`<Code>${code}<`);
      expect([await keys(), await leaked()]).toEqual([[], []]);
      expect((await post(fields, DATA.subarray(0, MIB))).status).toBe(204);
      const head = await s3.headObject({ Bucket, Key: 'up/name.txt' });
      expect([head.ETag, head.Metadata, await modeOf('/up/name.txt')]).toEqual([`"${md5(DATA.subarray(0, MIB))}"`, { a: 'b' }, 0o600]);
    });
  });

  describe('lifecycle rules', () => {
    it('expire the objects and uploads that they select, on two gateways at once', async () => {
      for (const key of ['old/a', 'old/d/b', 'tagged', 'untagged', 'young']) {
        await outcome(`PUT ${key}`, { body: 'x', headers: key === 'tagged' ? { 'x-amz-tagging': 'a=b' } : {} });
      }
      for (const Key of ['old/upload', 'upload']) {
        const { UploadId } = await s3.createMultipartUpload({ Bucket, Key });
        await s3.uploadPart({ Bucket, Key, UploadId, PartNumber: 1, Body: 'part' });
      }
      const { stdout } = await temp.daos(['s3', 'list-uploads', 'tank', Bucket]);
      expect(stdout).toMatch(/"old\/upload" +\w+ +\d+ +\S+ +1 +4 B[^]*Total: 8 B/);
      const hasty = await Promise.all([1, 2].map(() => TestGateway.start(temp, local.key, ['--lifecycle-day', '1'])));
      const Status = 'Enabled' as const;
      const Rules = [
        {
          ID: 'old',
          Status,
          Filter: { Prefix: 'old/' },
          Expiration: { Days: 1 },
          AbortIncompleteMultipartUpload: { DaysAfterInitiation: 1 },
        },
        { ID: 'tag', Status, Filter: { Tag: { Key: 'a', Value: 'b' } }, Expiration: { Date: new Date('2001-01-01') } },
        { ID: 'late', Status, Filter: { Prefix: 'young' }, Expiration: { Days: 10_000 } },
        { ID: 'off', Status: 'Disabled' as const, Filter: { Prefix: '' }, Expiration: { Days: 1 } },
      ];
      await s3.putBucketLifecycleConfiguration({ Bucket, LifecycleConfiguration: { Rules } });
      expect((await s3.getBucketLifecycleConfiguration({ Bucket })).Rules).toEqual(Rules);
      expect((await s3.headObject({ Bucket, Key: 'young' })).Expiration).toMatch(/^expiry-date=".* 00:00:00 GMT", rule-id="late"$/);
      const uploads = async () => (await s3.listMultipartUploads({ Bucket })).Uploads!.map(({ Key }) => Key);
      await until(async () => (await keys()).length <= 2 && (await uploads()).length <= 1, 200);
      expect(await Promise.all(hasty.map((one) => one.stop()))).toEqual([0, 0]);
      expect([await keys(), await uploads(), await leaked()]).toEqual([['untagged', 'young'], ['upload'], []]);
    });
  });

  describe('the gateway', () => {
    it("answers queries of absent configurations with S3's errors", async () => {
      const queries = ['policy', 'lifecycle', 'encryption', 'object-lock', 'publicAccessBlock'];
      expect(await Promise.all(queries.map((query) => outcome(`GET ?${query}`)))).toEqual([
        '404 NoSuchBucketPolicy',
        '404 NoSuchLifecycleConfiguration',
        '404 ServerSideEncryptionConfigurationNotFoundError',
        '404 ObjectLockConfigurationNotFoundError',
        '404 NoSuchPublicAccessBlockConfiguration',
      ]);
    });

    it("serves other users while one user's requests stall", async () => {
      await admit('A::s3-bob@:rt', bob);
      const headers = { 'content-length': '2', expect: '100-continue' };
      const stalled = Array.from({ length: 512 }, (_, i) => gateway.begin(`PUT /${Bucket}/${i}`, { headers }).outgoing);
      await Promise.all(stalled.map((outgoing) => once(outgoing, 'continue')));
      expect([await outcome('GET '), await outcome('GET ', { key: bob })]).toEqual(['503 SlowDown', '200']);
      expect((await responseOf(stalled.pop()!.end('xy'))).status).toBe(200);
      for (const outgoing of stalled) outgoing.destroy();
      await until(async () => (await outcome('GET ')) === '200', 100);
    });
  });
});
