import { once } from 'node:events';
import { readFile, stat } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import { dfsContCreate, dfsMount } from '@daos/dfs';
import { until } from '@daos/gurt/testing';
import type { Credentials } from '@daos/s3/testing';

import { TestGateway, responseOf } from '../../src/s3.js';
import { Bucket, MIB, alice, bob, dfs, gateway, keys, local, outcome, pool, read, temp, useGateways } from './fixture.js';
import { enable, historyOf } from './versions.js';

describe('through S3', () => {
  useGateways();

  it('a versioned bucket keeps what is replaced and deleted, and a mount sees the current version', async () => {
    const bucket = await enable();
    for (const text of ['one', 'two']) await bucket.put('d/k', text);
    const marker = await bucket.delete('d/k');
    expect([await historyOf(), await keys()]).toEqual([['d/k deleted*', 'd/k=two', 'd/k=one'], []]);
    await bucket.delete('d/k', marker);
    expect(String(await dfs.readFile('/d/k'))).toBe('two');
  });

  it('a container that a clone or a restore is filling is no bucket', async () => {
    const label = 'incomplete.0c7f5a52-3b1e-4d6a-9f08-52e7c1d4b9a3';
    await dfsContCreate(pool, { label });
    expect(String((await gateway.send('GET /')).body).match(/(?<=<Name>)[^<]+/g)).not.toContain(label);
    expect([await gateway.outcome(`GET /${label}`), await gateway.outcome(`PUT /${label}`)]).toEqual([
      '404 NoSuchBucket',
      '400 InvalidBucketName',
    ]);
    await pool.contDestroy(label);
  });

  describe('access', () => {
    it("is decided by the container's ACL and by modes, for the user of the key", async () => {
      const as = (key: Credentials, line: string, headers = {}) => gateway.outcome(line, { key, headers });
      expect([await as(alice, `GET /${Bucket}`), await as(alice, 'GET /s3_keys')]).toEqual(['403 AccessDenied', '404 NoSuchBucket']);
      expect([await as(alice, 'PUT /alice'), await as(alice, 'PUT /alice/d/k'), await as(bob, 'PUT /alice')]).toEqual([
        '200',
        '200',
        '409 BucketAlreadyExists',
      ]);
      expect(await as(alice, 'PUT /alice/stolen', { 'x-amz-copy-source': `${Bucket}/k` })).toBe('403 AccessDenied');
      expect([await as(bob, 'GET /alice/d/k'), await as(bob, 'DELETE /alice')]).toEqual(['403 AccessDenied', '403 AccessDenied']);
      expect(String((await gateway.send('GET /', { key: alice })).body).match(/(?<=<Name>)[^<]+/g)).toEqual(['alice']);
      const container = await pool.contOpen('alice', { mode: 'rw' });
      expect((await container.getAcl()).owner).toBe('s3-alice@');
      expect(await (await dfsMount(container)).stat('/d/k')).toMatchObject({ uid: 52_001, gid: 52_001, mode: 0o100644 });

      await outcome('PUT d/k', { body: 'x' });
      await dfs.container.updateAcl(['A:G:s3-staff@:rwt']);
      await until(async () => (await outcome('GET d/k', { key: bob })) === '200', 100);
      const allowed = async () => {
        const results = [
          await outcome('GET d/k', { key: bob }),
          await outcome('PUT d/k', { key: bob }),
          await outcome('PUT d/new', { key: bob }),
        ];
        return [...results.map((result) => result === '200'), (await gateway.send(`GET /${Bucket}`, { key: bob })).body.includes('d/k')];
      };
      expect(await allowed()).toEqual([true, false, false, true]);
      await dfs.chmod('/d', 0o700);
      expect(await allowed()).toEqual([false, false, false, false]);
      await Promise.all([dfs.setAttributes('/d', { mode: 0o3770, gid: 52_100 }), dfs.chmod('/d/k', 0o600)]);
      expect([await allowed(), await outcome('DELETE d/k', { key: bob })]).toEqual([[false, false, true, true], '403 AccessDenied']);
      // u::rw-, u:52002:rw-, g::---, m::rw-, o::---
      const acl = Buffer.from(
        '02000000' + '01000600ffffffff' + '0200060022cb0000' + '04000000ffffffff' + '10000600ffffffff' + '20000000ffffffff',
        'hex',
      );
      await dfs.setxattr('/d/k', 'system.posix_acl_access', acl);
      await dfs.chmod('/d/k', 0o660);
      expect([await allowed(), await allowed()]).toEqual(Array(2).fill([true, true, true, true]));
      await dfs.chmod('/d/k', 0o640);
      expect(await allowed()).toEqual([true, false, true, true]);
      // No read comes first that would refresh the gateway's cached directory.
      await dfs.chmod('/d', 0o750);
      expect(await outcome('PUT d/late', { key: bob })).toBe('403 AccessDenied');
      expect(await gateway.outcome(`DELETE /${Bucket}?cors`, { key: bob })).toBe('403 AccessDenied');
    });

    it('needs a valid signature of a key that is not revoked', async () => {
      expect(await outcome('GET k', { key: { ...local.key, secret: 'wrong' } })).toBe('403 SignatureDoesNotMatch');
      expect(await outcome('GET k', { now: new Date(Date.now() - 16 * 60_000) })).toBe('403 RequestTimeTooSkewed');
      const { outgoing } = gateway.begin(`PUT /${Bucket}/k`);
      expect((await responseOf(outgoing.setHeader('x-amz-meta-added', 'x').end())).code).toBe('AccessDenied');
      const { stdout } = await temp.daos(['s3', 'list-keys', 'tank']);
      expect([stdout.includes(`${alice.id} s3-alice`), stdout.includes(alice.secret)]).toEqual([true, false]);
      expect(await gateway.outcome('GET /?prefix=none', { key: alice })).toBe('200');
      expect((await temp.daos(['s3', 'revoke-key', 'tank', alice.id])).code).toBe(0);
      expect(await gateway.outcome('GET /', { key: alice })).toBe('403 InvalidAccessKeyId');
      expect((await stat(local.envFile)).mode & 0o777).toBe(0o600);
      expect(await readFile(local.envFile, 'utf8')).toContain(
        `export AWS_ENDPOINT_URL=${local.url}\nexport AWS_ACCESS_KEY_ID=${local.key.id}\n`,
      );
    });
  });

  describe('the gateway', () => {
    it('answers 501 to what it does not support, and changes nothing', async () => {
      await outcome('PUT k', { body: 'old' });
      const lines = [
        'PUT k?retention',
        'PUT k?new',
        'DELETE k?legal-hold',
        'POST k?restore',
        'PATCH k',
        'PUT ?encryption',
        'PUT ?object-lock',
        'PUT ?replication',
      ];
      for (const line of lines) expect([line, await outcome(line)]).toEqual([line, '501 NotImplemented']);
      for (const name of ['acl', 'server-side-encryption', 'object-lock-mode', 'storage-class', 'write-offset-bytes', 'checksum-sha512']) {
        expect(await outcome('PUT k', { headers: { [`x-amz-${name}`]: 'x' }, body: 'new' })).toBe('501 NotImplemented');
      }
      expect(String(await read('k'))).toBe('old');
    });

    it("enforces its limits with S3's errors", async () => {
      expect(await outcome('PUT k', { headers: { 'x-amz-meta-a': 'x'.repeat(2048) } })).toBe('400 MetadataTooLarge');
      expect(await outcome('PUT k', { headers: { other: 'x'.repeat(17_000) } })).toBe('400 RequestHeaderSectionTooLarge');
      expect(await outcome('PUT k', { headers: { 'content-length': String(6 * 1024 * MIB) } })).toBe('400 EntityTooLarge');
      const { outgoing } = gateway.begin(`PUT /${Bucket}/k`);
      for (const name of ['content-length', 'transfer-encoding']) outgoing.removeHeader(name);
      expect((await responseOf(outgoing.end())).code).toBe('MissingContentLength');
      expect(await outcome('PUT k', { headers: { 'x-amz-content-sha256': '0'.repeat(64) }, body: 'x' })).toBe(
        '400 XAmzContentSHA256Mismatch',
      );
      expect(await outcome('POST ?delete', { headers: { 'content-length': String(5 * MIB) } })).toBe('400 MaxMessageLengthExceeded');
      expect(await outcome('PUT k?partNumber=10001&uploadId=1')).toBe('400 InvalidArgument');
      expect(await outcome('PUT k?x-amz-meta-a=b%0D%0Ac')).toBe('400 InvalidArgument');
      expect(await outcome('GET %ff')).toBe('400 InvalidURI');
      expect(await keys()).toEqual([]);
    });

    it('serves with several workers, adds up their metrics, and drains them all at SIGTERM', async () => {
      const shared = await TestGateway.start(temp, local.key, ['--workers', '2']);
      const names = ['a', 'b', 'c', 'd'];
      for (const name of names) expect(await shared.outcome(`PUT /${Bucket}/${name}`, { body: name })).toBe('200');
      const puts = async () =>
        /^s3_requests_total\{operation="PutObject",status="200"\} (\d+)/m.exec(await (await fetch(shared.metricsUrl)).text())?.[1];
      await until(async () => (await puts()) === '4');
      const headers = { 'content-length': '2', expect: '100-continue' };
      const uploads = ['e', 'f'].map((name) => shared.begin(`PUT /${Bucket}/${name}`, { headers }).outgoing);
      await Promise.all(uploads.map((outgoing) => once(outgoing, 'continue')));
      const exit = shared.stop();
      const responses = await Promise.all(uploads.map((outgoing) => responseOf(outgoing.end('xy'))));
      expect([responses.map(({ status }) => status), await exit, await keys()]).toEqual([[200, 200], 0, [...names, 'e', 'f']]);
    });

    it('exits with 1 when a worker is killed', async () => {
      const { child } = await TestGateway.start(temp, local.key, ['--workers', '2']);
      const workers = (await readFile(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8')).trim().split(' ').map(Number);
      expect(workers).toHaveLength(2);
      process.kill(workers[0]!, 'SIGKILL');
      expect(await once(child, 'exit')).toEqual([1, null]);
      expect(() => process.kill(workers[1]!, 0)).toThrow('ESRCH');
    });

    it('times out idle requests, and at SIGTERM finishes the others and exits with 0', async () => {
      const impatient = await TestGateway.start(temp, local.key, ['--idle-timeout', '1']);
      const stalled = impatient.begin(`PUT /${Bucket}/stalled`, { headers: { 'content-length': '2' } }).outgoing;
      stalled.write('x');
      const socket = connect(Number(new URL(impatient.url).port), '127.0.0.1');
      socket.write('GET / HTTP/1.1\r\n');
      const [answer, { code }] = await Promise.all([text(socket), responseOf(stalled)]);
      expect([answer, code, await impatient.stop()]).toEqual([expect.stringContaining('<Code>RequestTimeout'), 'RequestTimeout', 0]);

      expect((await fetch(`${gateway.url}/_health`)).status).toBe(200);
      expect(await (await fetch(gateway.metricsUrl)).text()).toMatch(/^s3_requests_total\{operation="PutObject",status="200"\} [1-9]/m);
      const { outgoing } = gateway.begin(`PUT /${Bucket}/a%0Ab`, { headers: { 'content-length': '2', expect: '100-continue' } });
      await once(outgoing, 'continue');
      const exit = gateway.stop();
      await until(() =>
        fetch(`${gateway.url}/_health`).then(
          ({ ok }) => !ok,
          () => true,
        ),
      );
      expect([(await responseOf(outgoing.end('xy'))).status, await exit, await keys()]).toEqual([200, 0, ['a\nb']]);
      const last = (await readFile(join(temp.work, 'access.log'), 'utf8')).trimEnd().split('\n').at(-1)!;
      expect(JSON.parse(last)).toMatchObject({ operation: 'PutObject', key: 'a\nb', keyId: local.key.id, status: 200, receivedBytes: 2 });
    });
  });
});
