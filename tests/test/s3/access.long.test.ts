import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { seededRandom } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';

import { TestGateway, createKey } from '../../src/s3.js';
import { Bucket, alice, bob, dfs, gateway, keys, local, outcome, pool, s3, temp, useGateways } from './fixture.js';
import { DENIED, acl, admit, anonymous, modeOf, setPolicy, statement } from './grants.js';

const rulesXml = (prefix: string, expiration = '<Date>2001-01-01T00:00:00Z</Date>') =>
  `<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter><Prefix>${prefix}</Prefix></Filter><Expiration>${expiration}</Expiration></Rule></LifecycleConfiguration>`;

async function daos(...args: string[]) {
  const result = await temp.daos(args);
  expect(result).toMatchObject({ code: 0 });
  return result.stdout + result.stderr;
}

function saved(name: string, text: string) {
  writeFileSync(join(temp.work, name), text);
  return join(temp.work, name);
}

describe('through S3', () => {
  useGateways();

  it.each(seedsOf('allow', 6))('an Allow never removes a right: DAOS_SEED=%d', async (seed) => {
    const random = seededRandom(seed);
    const pick = <T>(items: readonly T[]) => items[random.below(items.length)]!;
    await admit('A::s3-alice@:rwtT', alice);
    await admit('A::s3-bob@:rwt', bob);
    for (const path of ['', '/a', '/b']) {
      const attributes = {
        uid: pick([52_001, 52_002]),
        gid: pick([52_001, 52_100]),
        mode: path === '' ? 0o777 : pick([0o700, 0o755, 0o775, 0o1777]),
      };
      for (const top of ['/plain', '/granted']) await dfs.mkdir(top + path, attributes).then(() => dfs.chmod(top + path, attributes.mode));
    }
    const actions = ['s3:PutObject', ...['s3:GetObject', 's3:DeleteObject', 's3:*Tagging', 's3:*Multipart*'].filter(() => random.below(2))];
    expect(await setPolicy([statement('Allow', 's3-bob', actions, '/granted/*')], pick([alice, local.key]))).toBe('204');
    const uploads = new Map<string, string>();
    const requests = [
      'PUT ',
      'PUT ',
      'GET ',
      'DELETE ',
      'PUT ?acl',
      'DELETE ?tagging',
      'POST ?uploads',
      'PUT ?partNumber=1&uploadId=',
      'GET ?uploadId=',
      'DELETE ?uploadId=',
    ];
    const succeeds = async (request: string, key: string, isPrivate: boolean) => {
      const line = request.replace(' ', ` /${Bucket}/${key}`).replace('uploadId=', `uploadId=${uploads.get(key) ?? 'none'}`);
      const { status, body } = await gateway.send(line, {
        key: bob,
        body: '',
        ...(isPrivate && /^PUT (\?acl)?$/.test(request) && acl('private')),
      });
      if (status === 200 && request.startsWith('POST')) uploads.set(key, /<UploadId>(\w+)/.exec(String(body))![1]!);
      return status < 300;
    };
    let compared = 0;
    for (let step = 0; step < 200; step++) {
      const [request, name, isPrivate] = [pick(requests), pick(['k', 'new/k', 'a/k', 'b/k']), random.below(2) === 0];
      if (!(await succeeds(request, `plain/${name}`, isPrivate))) continue;
      expect([step, request, name, await succeeds(request, `granted/${name}`, isPrivate)]).toEqual([step, request, name, true]);
      compared++;
    }
    expect(compared).toBeGreaterThan(20);
  });

  it('a copy is closed to those whom a group or a directory kept from its source', async () => {
    await dfs.writeFile('/grouped', 'x', { mode: 0o640 });
    await dfs.chown('/grouped', process.getuid!(), 52_100);
    await dfs.mkdir('/closed', { mode: 0o700 });
    await dfs.writeFile('/closed/k', 'x', { mode: 0o644 });
    for (const [Key, source] of Object.entries({ a: 'grouped', b: 'closed/k', 'closed/c': 'closed/k' }))
      await s3.copyObject({ Bucket, Key, CopySource: `${Bucket}/${source}` });
    expect(await Promise.all(['/a', '/b', '/closed/c'].map(modeOf))).toEqual([0o600, 0o600, 0o644]);
  });

  it('a Deny is refused for an unknown principal, and holds for every spelling of a copy source', async () => {
    for (const user of ['s3-bbo', bob.id]) expect(await setPolicy([statement('Deny', user, 's3:*')])).toBe('400 MalformedPolicy');
    await outcome('PUT secret/k', { body: 'x' });
    expect(
      await setPolicy([statement('Deny', '*', 's3:PutObject', '/*', { StringLike: { 's3:x-amz-copy-source': `${Bucket}/secret/*` } })]),
    ).toBe('204');
    for (const source of [`${Bucket}/secret/k`, `/${Bucket}/secret/k`, `${Bucket}/%73ecret%2Fk`])
      expect(await outcome('PUT copy', { headers: { 'x-amz-copy-source': source } })).toBe(DENIED);
  });

  it("the owner's limited key cannot change what restrains it", async () => {
    const key = await createKey(temp, '--bucket', Bucket);
    expect(await setPolicy([statement('Deny', '*', 's3:DeleteObject')])).toBe('204');
    for (const line of ['DELETE ?policy', 'PUT ?policy', 'PUT ?lifecycle', 'DELETE ?publicAccessBlock', 'PUT ?acl', 'DELETE '])
      expect([line, await outcome(line, { key })]).toEqual([line, DENIED]);
    expect(await outcome('PUT k', { key, body: 'x' })).toBe('200');
  });

  it('the key of a deleted account is refused', async () => {
    const key = await createKey(temp, '--user', 's3-leaver', '--uid', '52009');
    await (await (await pool.contOpen('s3_keys', { mode: 'rw' })).kv('keys')).put('account:52009:s3-leaver', '1');
    expect(await gateway.outcome('GET /', { key })).toBe('403 InvalidAccessKeyId');
  });

  it('a delegate sees the bucket in its list, and uploads parts under a condition on the ACL', async () => {
    await setPolicy([statement('Allow', 's3-bob', 's3:PutObject', '/*', { StringEquals: { 's3:x-amz-acl': 'private' } })]);
    expect(String((await gateway.send('GET /', { key: bob })).body)).toContain(`<Name>${Bucket}<`);
    const [, id] = /<UploadId>(\w+)/.exec(String((await gateway.send(`POST /${Bucket}/k?uploads`, { key: bob, ...acl('private') })).body))!;
    expect([
      await outcome(`PUT k?partNumber=1&uploadId=${id}`, { key: bob, body: 'x' }),
      await outcome('POST k?uploads', { key: bob }),
    ]).toEqual(['200', DENIED]);
  });

  it('reads ignore unknown parameters, and probes need no signature', async () => {
    await outcome('PUT k', acl('public-read'));
    expect([await anonymous('k?v=3'), await outcome('GET ?list-type=2&metadata=true')]).toEqual([200, '200']);
    for (const line of ['GET k?torrent', 'DELETE k?v=3']) expect(await outcome(line)).toBe('501 NotImplemented');
    for (const path of ['live', 'ready', 'cluster']) expect((await fetch(`${local.url}/minio/health/${path}`)).status).toBe(200);
  });

  it('an imported key works, and is not overwritten', async () => {
    const key = { id: 'my-app', secret: 'se/cret+with=signs' };
    for (const text of [key.secret, `\ufeff${key.secret}\r\n`])
      await daos('s3', 'import-key', 'tank', key.id, '--secret-file', saved('secret', text));
    expect((await temp.daos(['s3', 'import-key', 'tank', key.id, '--secret-file', saved('secret', 'another secret')])).stderr).toContain(
      'exists',
    );
    expect(await outcome('PUT k', { key, body: 'x' })).toBe('200');
  });

  it("expiry is shown beforehand and logged, and only the owner's rules remove the files of others", async () => {
    await admit('A::s3-alice@:rwtT', alice);
    await admit('A::s3-bob@:rwt', bob);
    await dfs.chmod('/', 0o777);
    for (const name of ['tmp/k', 'kept']) await outcome(`PUT ${name}`, { key: bob, body: 'x' });
    const body = rulesXml('tmp/');
    expect(await daos('s3', 'list-expiring', 'tank', Bucket, '--rules', saved('rules.xml', body))).toMatch(
      /^2001-01-01 +due .*"tmp\/k"\n.*due now: 1; later: 0/,
    );
    expect(await outcome('PUT ?lifecycle', { key: alice, body })).toBe('200');
    expect(await daos('s3', 'list-expiring', 'tank', Bucket)).toMatch(/refused .*"tmp\/k"/);
    expect((await gateway.send(`HEAD /${Bucket}/tmp/k`)).headers).not.toHaveProperty('x-amz-expiration');
    await dfs.container.setProps({ owner: 's3-alice@', acl: ['A::OWNER@:rwdtTaAo', 'A::EVERYONE@:rwtTa'] });
    await until(async () => (await outcome('PUT ?lifecycle', { key: alice, body })) === '200' && (await keys()).length === 1, 200);
    expect(readFileSync(join(temp.work, 'access.log'), 'utf8')).toContain(
      `"operation":"ExpireObject","bucket":"${Bucket}","key":"tmp/k","rule":"r"`,
    );
  });

  it('the move of a directory resets the age of its files, and a new neighbor does not', async () => {
    await outcome('PUT ?lifecycle', { body: rulesXml('trash/', '<Days>10000</Days>') });
    for (const name of ['project/deep/k', 'trash/k']) await outcome(`PUT ${name}`, { body: 'x' });
    const hasty = await TestGateway.start(temp, local.key, ['--lifecycle-day', '1']);
    const expiry = async (key: string) =>
      Date.parse(/"(.*?)"/.exec(String((await hasty.send(`HEAD /${Bucket}/${key}`)).headers['x-amz-expiration']))![1]!);
    const before = await expiry('trash/k');
    await until(() => Date.now() > before - 9_999_000, 100);
    await dfs.rename('/project', '/trash/project');
    await dfs.umount();
    const [moved, unmoved] = [await expiry('trash/project/deep/k'), await expiry('trash/k')];
    await hasty.stop();
    expect([moved > before, unmoved]).toEqual([true, before]);
  });

  it('an original that follows its standby applies no lifecycle rules until they are reinstated', async () => {
    await outcome('PUT ?lifecycle', { body: rulesXml('tmp/') });
    const [copy, file] = [`${Bucket}-copy`, join(temp.work, 'step')];
    await daos('container', 'backup', 'tank', Bucket, '--hold', 'pair', '--file', file);
    await daos('container', 'restore', 'tank', copy, '--file', file);
    await daos('container', 'backup', 'tank', copy, '--hold', 'pair', '--since', 'pair', '--force', '--file', file);
    await daos('container', 'restore', 'tank', Bucket, '--file', file);
    expect(await daos('s3', 'reinstate', 'tank', Bucket, '--dry-run')).toContain('Would reinstate the lifecycle rules');
    await until(async () => (await outcome('GET ?lifecycle')) === '404 NoSuchLifecycleConfiguration', 100);
    await daos('s3', 'reinstate', 'tank', Bucket);
    await until(async () => (await outcome('GET ?lifecycle')) === '200', 100);
  });

  it('a restore reports what is in force, and one command reinstates the rest in another pool', async () => {
    await outcome('PUT k', acl('public-read'));
    await outcome('PUT shared', { body: 'x' });
    await setPolicy([statement('Allow', 's3-bob', 's3:GetObject'), statement('Deny', '*', 's3:DeleteObject')]);
    await outcome('PUT ?lifecycle', { body: rulesXml('tmp/') });
    for (const label of [Bucket, 's3_keys']) await daos('container', 'backup', 'tank', label, '--file', join(temp.work, label));
    expect(
      await temp.dmg(['pool', 'create', '--size=1GB', 'new', '--acl-file', saved('acl', 'A::OWNER@:rw\nA::EVERYONE@:r\n')]),
    ).toMatchObject({ code: 0 });
    await daos('s3', 'import-key', 'new', 'owner', '--secret-file', saved('secret', 'the secret'));
    const other = await TestGateway.start(temp, { id: 'owner', secret: 'the secret' }, ['--pool', 'new', '--allow-anonymous']);
    const state = async () => [
      String((await other.send(`GET /${Bucket}?policy`)).body)
        .match(/Allow|Deny/g)
        ?.join(),
      await other.outcome(`GET /${Bucket}?lifecycle`),
      await anonymous('k', {}, other.url),
      await other.outcome(`GET /${Bucket}/shared`, { key: bob }),
      await other.outcome(`DELETE /${Bucket}/k`),
    ];
    try {
      expect(await daos('container', 'restore', 'new', '--file', join(temp.work, Bucket))).toContain(`daos s3 reinstate new ${Bucket}`);
      expect(await temp.daos(['s3', 'reinstate', 'new'])).toMatchObject({
        stderr: expect.stringContaining('3 of 3 settings stay suspended'),
      });
      const reinstate = ['s3', 'reinstate', 'new', '--keys', join(temp.work, 's3_keys')];
      await daos(...reinstate, '--dry-run');
      expect(await state()).toEqual(['Deny', '404 NoSuchLifecycleConfiguration', 403, '403 InvalidAccessKeyId', DENIED]);
      await daos(...reinstate);
      await until(async () => (await other.outcome(`GET /${Bucket}/shared`, { key: bob })) === '200', 100);
      expect(await state()).toEqual(['Allow,Deny', '200', 200, '200', DENIED]);
      expect(await daos(...reinstate)).toContain('Nothing is suspended');
    } finally {
      await other.stop();
    }
  });
});
