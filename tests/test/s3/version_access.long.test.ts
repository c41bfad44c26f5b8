import { until } from '@daos/gurt/testing';

import { createKey } from '../../src/s3.js';
import { Bucket, alice, bob, dfs, gateway, outcome, temp, useGateways } from './fixture.js';
import { DENIED, acl, admit, anonymous, modeOf, setPolicy, statement } from './grants.js';
import { enable, historyOf, versioned } from './versions.js';

describe('an old version', () => {
  useGateways();
  const listedFor = async (key = bob, parameters = {}) => {
    const { versions, prefixes } = await versioned().list(parameters, { key });
    return [...versions.map((version) => version.key), ...prefixes];
  };

  it('gains no readers when its directory is opened, removed, or made again by another user', async () => {
    const bucket = await enable();
    await admit('A::EVERYONE@:rwt', bob);
    await dfs.chmod('/', 0o777);
    await dfs.mkdir('/d', { mode: 0o700 });
    const id = await bucket.put('d/sub/k', 'secret');
    const marker = await bucket.delete('d/sub/k');
    const tries = async () => [
      await outcome(`GET d/sub/k?versionId=${id}`, { key: bob }),
      await outcome('PUT copy', { key: bob, headers: { 'x-amz-copy-source': `/${Bucket}/d/sub/k?versionId=${id}` } }),
      await outcome(`DELETE d/sub/k?versionId=${id}`, { key: bob }),
      await outcome(`DELETE d/sub/k?versionId=${marker}`, { key: bob }),
      ...(await listedFor(bob, { prefix: 'd' })).filter((key) => key !== 'd/own'),
    ];
    await dfs.chmod('/d', 0o777);
    expect(await tries()).toEqual(Array(4).fill(DENIED));
    expect(await listedFor(bob, { prefix: 'd/', delimiter: '/' })).toEqual([]);
    await dfs.remove('/d');
    expect([await tries(), await listedFor(bob, { delimiter: '/' })]).toEqual([Array(4).fill(DENIED), ['d/']]);
    await bucket.put('d/own', '', { key: bob });
    expect(await tries()).toEqual(Array(4).fill(DENIED));
  });

  it('gains no readers when it is restored or copied', async () => {
    const bucket = await enable();
    for (const directory of ['opened', 'removed', 'same']) await dfs.mkdir(`/${directory}`, { mode: 0o700 });
    const id = await bucket.put('opened/k', 'secret');
    for (const key of ['removed/k', 'same/k']) await bucket.put(key, 'secret');
    const markers = [await bucket.delete('opened/k'), await bucket.delete('removed/k'), await bucket.delete('same/k')];
    await Promise.all([dfs.chmod('/opened', 0o755), dfs.remove('/removed')]);
    await outcome('PUT opened/copy', { headers: { 'x-amz-copy-source': `/${Bucket}/opened/k?versionId=${id}` } });
    for (const [i, key] of ['opened/k', 'removed/k', 'same/k'].entries()) await bucket.delete(key, markers[i]);
    const modes = await Promise.all(['/opened/k', '/opened/copy', '/removed', '/removed/k', '/same/k'].map(modeOf));
    expect(modes).toEqual([0o600, 0o600, 0o700, 0o644, 0o644]);
  });

  it('keeps its own mode and ACL, and loses readers when its directory is closed', async () => {
    const bucket = await enable();
    await admit('A::EVERYONE@:rt', bob);
    const ids = [await bucket.put('d/k', 'open', acl('public-read')), await bucket.put('d/k', 'closed', acl('private'))];
    await bucket.put('d/k', 'latest', acl('public-read'));
    const reads = (key = bob) => Promise.all(ids.map((id) => outcome(`GET d/k?versionId=${id}`, { key })));
    expect([await reads(), await Promise.all(ids.map((id) => anonymous(`d/k?versionId=${id}`)))]).toEqual([
      ['200', DENIED],
      [200, 403],
    ]);
    expect((await bucket.list({}, { key: bob })).versions.map(({ etag }) => etag?.endsWith('-1'))).toEqual([false, true, false]);
    await dfs.chmod('/d', 0o700);
    expect([await reads(), await listedFor(), await anonymous(`d/k?versionId=${ids[0]}`)]).toEqual([[DENIED, DENIED], [], 403]);
  });

  it('is beyond a policy or a bucket ACL that allows only current objects', async () => {
    const bucket = await enable();
    const id = await bucket.put('k', 'old');
    await bucket.put('k', 'new');
    const tries = async () => {
      const lines = ['GET k', `GET k?versionId=${id}`, 'GET ', 'GET ?versions', `DELETE k?versionId=${'1'.repeat(32)}`];
      return (await Promise.all(lines.map((line) => outcome(line, { key: alice })))).map((result) => result !== DENIED);
    };
    const allow = (onKeys: string[], onBucket: string) =>
      setPolicy([statement('Allow', 's3-alice', onKeys), statement('Allow', 's3-alice', onBucket, '')]);
    await outcome('PUT ?acl', acl('authenticated-read'));
    await allow(['s3:GetObject', 's3:DeleteObject'], 's3:ListBucket');
    expect(await tries()).toEqual([true, false, true, false, false]);
    await outcome('PUT ?acl', acl('private'));
    await allow(['s3:GetObjectVersion', 's3:DeleteObjectVersion'], 's3:ListBucketVersions');
    expect(await tries()).toEqual([false, true, false, true, true]);
  });

  it('is protected by a denial of its own action, or of that on objects', async () => {
    await setPolicy([statement('Deny', '*', 's3:GetObject', '/hidden'), statement('Deny', '*', 's3:DeleteObjectVersion')]);
    const bucket = await enable();
    const id = await bucket.put('hidden', 'text');
    await bucket.delete('hidden');
    await expect(bucket.purge([{ key: 'hidden', id }])).rejects.toThrow('AccessDenied');
    expect([await outcome(`GET hidden?versionId=${id}`), await outcome(`DELETE hidden?versionId=${id}`)]).toEqual([DENIED, DENIED]);
  });

  it('is not reached by a policy that a release without versioning has stored', async () => {
    await setPolicy([statement('Allow', 's3-alice', 's3:*'), statement('Allow', 's3-alice', 's3:*', '')]);
    const [stored] = await dfs.container.getAttrs(['s3.policy']);
    await dfs.container.setAttrs({ 's3.policy': Buffer.from(stored!).toString().replace(',"knowsVersions":true', '') });
    const bucket = await enable();
    const id = await bucket.put('k', 'old');
    await bucket.put('k', 'new');
    const suspend = { key: alice, body: '<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>' };
    const tries = async () => [
      await outcome('GET k', { key: alice }),
      await outcome(`GET k?versionId=${id}`, { key: alice }),
      await outcome('PUT ?versioning', suspend),
    ];
    expect(await tries()).toEqual(['200', DENIED, DENIED]);
    await outcome('PUT ?policy', { body: (await gateway.send(`GET /${Bucket}?policy`)).body });
    expect(await tries()).toEqual(['200', '200', '200']);
  });

  it('is within the limits of a key', async () => {
    const bucket = await enable();
    const ids = [await bucket.put('in/k', 'one'), await bucket.put('out/k', 'one')];
    const key = await createKey(temp, '--bucket', `${Bucket}/in/`, '--read-only');
    await until(async () => (await outcome(`GET in/k?versionId=${ids[0]}`, { key })) === '200', 100);
    for (const line of [`GET out/k?versionId=${ids[1]}`, `DELETE in/k?versionId=${ids[0]}`, 'GET ?versions', 'PUT ?versioning']) {
      expect([line, await outcome(line, { key })]).toEqual([line, DENIED]);
    }
    expect([await listedFor(key, { prefix: 'in/' }), await historyOf()]).toEqual([['in/k'], ['in/k=one*', 'out/k=one*']]);
  });
});
