// Old versions while mounts move, remove and hand over their directories.
import { until } from '@daos/gurt/testing';

import { createKey } from '../../src/s3.js';
import { Bucket, alice, bob, dfs, gateway, names, outcome, temp, useGateways } from './fixture.js';
import { DENIED, admit, modeOf, setPolicy, statement } from './grants.js';
import { enable, historyOf, textOf, versioned } from './versions.js';

const [ALICE, BOB] = [52_001, 52_002];

describe('the history below a directory', () => {
  useGateways();

  /** Bob reads and lists an old version of `hr/sub/k`. */
  async function shared() {
    const bucket = await enable();
    await admit('A::EVERYONE@:rwt', bob);
    await dfs.chmod('/', 0o777);
    const id = await bucket.put('hr/sub/k', 'secret');
    await bucket.put('hr/sub/k', 'newer');
    const sight = async () => [
      await outcome(`GET hr/sub/k?versionId=${id}`, { key: bob }),
      (await bucket.list({}, { key: bob })).versions.some((version) => version.id === id),
    ];
    expect(await sight()).toEqual(['200', true]);
    return { bucket, id, sight };
  }

  const losses = {
    'it is renamed': () => dfs.rename('/hr', '/moved'),
    'it is removed': () => dfs.remove('/hr', { force: true }),
    'an open one takes its place': () => dfs.rename('/hr', '/moved').then(() => dfs.mkdir('/hr/sub', { recursive: true })),
    'S3 uses its name again': async () => {
      await dfs.rename('/hr', '/moved');
      for (const text of ['one', 'two']) await versioned().put('hr/sub/k', text);
    },
    'S3 makes and prunes another one': async () => {
      await dfs.rename('/hr', '/moved');
      await versioned().delete('hr/x', await versioned().put('hr/x', ''));
    },
  };

  it.each(Object.entries(losses))('stays closed when %s', async (_, lose) => {
    const { id, sight } = await shared();
    await dfs.chmod('/hr', 0o700);
    await lose();
    expect([await sight(), await textOf('hr/sub/k', id)]).toEqual([[DENIED, false], 'secret']);
  });

  it('does not return to the former owner of a directory that is renamed', async () => {
    const bucket = await enable();
    await admit('A::EVERYONE@:rwt', bob);
    await dfs.mkdir('/own', { mode: 0o700 });
    await dfs.chown('/own', BOB, BOB);
    const id = await bucket.put('own/k', 'old', { key: bob });
    await bucket.put('own/k', 'new', { key: bob });
    await dfs.chown('/own', ALICE, ALICE);
    await dfs.rename('/own', '/handed');
    const tries = ['GET', 'DELETE'].map((method) => outcome(`${method} own/k?versionId=${id}`, { key: bob }));
    expect(await Promise.all(tries)).toEqual([DENIED, DENIED]);
  });

  it('is not opened to the owner of the root, except for their own directories', async () => {
    const { bucket, sight } = await shared();
    const id = await bucket.put('own/k', 'old', { key: bob });
    await bucket.put('own/k', 'new', { key: bob });
    await dfs.chown('/', BOB, BOB);
    await dfs.chmod('/hr', 0o700);
    await Promise.all([dfs.rename('/hr', '/moved'), dfs.rename('/own', '/mine')]);
    expect([await sight(), await outcome(`GET own/k?versionId=${id}`, { key: bob })]).toEqual([[DENIED, false], '200']);
  });

  it('can be emptied page by page, although each deletion restores a file of a mount', async () => {
    await dfs.writeFile('/before', 'old');
    const bucket = await enable();
    await dfs.writeFile('/after', 'old');
    for (const key of ['before', 'after']) await dfs.utimes(`/${key}`, 10n ** 18n).then(() => bucket.put(key, 'new'));
    for (let next: Record<string, string> | undefined = {}; next;) {
      const page = await bucket.page({ 'max-keys': '1', ...next });
      await bucket.purge(page.versions);
      next = page.next;
    }
    expect(await historyOf()).toEqual([]);
  });

  it('keeps its readers while S3 prunes and makes the directory, and loses them with a later one', async () => {
    const { bucket, sight } = await shared();
    await bucket.delete('hr/sub/k');
    expect([await names('/'), await sight()]).toEqual([[], ['200', true]]);
    await bucket.put('hr/sub/other', '');
    expect(await sight()).toEqual(['200', true]);
    await dfs.chmod('/hr/sub', 0o700);
    await dfs.rename('/hr/sub', '/hr/moved');
    expect(await sight()).toEqual([DENIED, false]);
  });

  it('passes to a directory of a mount, once S3 has written into that', async () => {
    const { bucket, sight } = await shared();
    await bucket.delete('hr/sub/k');
    await dfs.mkdir('/hr');
    await bucket.put('hr/new', '');
    expect(await sight()).toEqual(['200', true]);
    await dfs.chmod('/hr', 0o700);
    await dfs.rename('/hr', '/moved');
    expect([await sight(), await outcome('GET hr/sub/k?versionId=null')]).toEqual([[DENIED, false], '404 NoSuchVersion']);
  });

  it('is restored and copied without the readers that it had once', async () => {
    const { bucket, id } = await shared();
    await dfs.chmod('/hr', 0o700);
    await dfs.rename('/hr', '/moved');
    await outcome('PUT copy', { headers: { 'x-amz-copy-source': `/${Bucket}/hr/sub/k?versionId=${id}` } });
    await bucket.delete('hr/sub/k', (await bucket.list({ prefix: 'hr/' })).versions[0]!.id);
    expect([await textOf('hr/sub/k'), await modeOf('/hr'), await modeOf('/copy')]).toEqual(['secret', 0o700, 0o600]);
  });

  it("can be listed and purged by the bucket's owner, who cannot read it", async () => {
    const bucket = await enable();
    await admit('A::EVERYONE@:rwt', bob);
    for (const directory of ['gone', 'private']) {
      await dfs.mkdir(`/${directory}`, { mode: 0o700 });
      await dfs.chown(`/${directory}`, BOB, BOB);
      for (const text of ['one', 'two']) await bucket.put(`${directory}/k`, text, { key: bob });
    }
    await dfs.remove('/gone', { force: true });
    await dfs.container.setOwner({ user: 's3-alice@', noCheck: true });
    const listed = async (parameters = {}) => (await bucket.list(parameters, { key: alice })).versions;
    await until(async () => (await listed()).length > 0, 100);
    const versions = await listed();
    expect(versions.map(({ key, isMarker }) => `${key} ${isMarker}`)).toEqual(['gone/k true', 'gone/k false', 'private/k false']);
    expect(await listed({ prefix: 'private/' })).toHaveLength(1);
    expect(await outcome(`GET gone/k?versionId=${versions[1]!.id}`, { key: alice })).toBe(DENIED);
    const current = (await bucket.list({ prefix: 'private/' })).versions[0]!.id;
    expect(await outcome(`DELETE private/k?versionId=${current}`, { key: alice })).toBe(DENIED);
    for (const { key, id } of versions) await bucket.delete(key, id, { key: alice });
    expect(await historyOf()).toEqual(['private/k=two*']);
  });

  it('is beyond a limited key that suspends versioning, and beyond tags that a rule selects', async () => {
    await versioned().put('k', 'original');
    const bucket = await enable();
    const key = await createKey(temp, '--bucket', Bucket);
    const status = (name: string) => ({ key, body: `<VersioningConfiguration><Status>${name}</Status></VersioningConfiguration>` });
    expect([await outcome('PUT ?versioning', status('Suspended')), await outcome('PUT ?versioning', status('Enabled'))]).toEqual([
      DENIED,
      '200',
    ]);
    await bucket.delete('k', undefined, { key });
    await setPolicy([statement('Deny', '*', 's3:DeleteObjectVersion')]);
    const tag = '<Tag><Key>junk</Key><Value>yes</Value></Tag>';
    const tagging = () => outcome('PUT k?tagging&versionId=null', { key, body: `<Tagging><TagSet>${tag}</TagSet></Tagging>` });
    expect(await tagging()).toBe('200');
    const rule = `<Status>Enabled</Status><Filter>${tag}</Filter><NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>`;
    await outcome('PUT ?lifecycle', { body: `<LifecycleConfiguration><Rule>${rule}</Rule></LifecycleConfiguration>` });
    expect([await tagging(), await textOf('k', 'null')]).toEqual([DENIED, 'original']);
    await bucket.put('new', '', { key, headers: { 'x-amz-tagging': 'junk=yes' } });
    expect(await outcome('PUT new?tagging', { key, body: `<Tagging><TagSet>${tag}</TagSet></Tagging>` })).toBe(DENIED);
  });

  it('is listed with times that follow its order, whatever times a mount has set', async () => {
    const bucket = await enable();
    const times = async () => [...String((await gateway.send(`GET /${Bucket}?versions&prefix=k`)).body).matchAll(/<LastModified>(.*?)</g)];
    const changes = [
      () => dfs.writeFile('/k', 'copied').then(() => dfs.utimes('/k', 10n ** 18n)),
      () => dfs.utimes('/k', 4n * 10n ** 18n),
      () => dfs.rename('/early', '/k'),
      () => dfs.remove('/k'),
      () => dfs.remove('/k').then(() => dfs.writeFile('/k', '')),
    ];
    await bucket.put('early', 'moved');
    const startMs = Date.now() - 1000;
    for (const change of [() => Promise.resolve(), ...changes]) {
      await bucket.put('k', 'stored');
      await change();
      const listed = (await times()).map(([, text]) => Date.parse(text!));
      expect(listed).toEqual([...new Set(listed)].sort((a, b) => b - a));
      expect(listed.filter((timeMs) => timeMs < startMs || timeMs > Date.now() + 1000)).toEqual([]);
    }
    const before = await times();
    await bucket.put('k', 'last');
    expect((await times()).slice(1).map(String)).toEqual(before.map(String));
  });

  it('keeps each removal through a mount, under the ID that was listed', async () => {
    const bucket = await enable();
    for (const round of [1, 2]) {
      for (const text of [`draft ${round}`, 'lost']) await bucket.put('d/k', text);
      await dfs.remove('/d/k');
      const { versions } = await bucket.list();
      await bucket.delete('d/k', await bucket.put('d/k', 'mistake'));
      expect([await textOf('d/k'), (await bucket.list()).versions]).toEqual([undefined, versions]);
    }
    expect(await historyOf()).toEqual(['d/k deleted*', 'd/k=draft 2', 'd/k deleted', 'd/k=draft 1']);
  });
});
