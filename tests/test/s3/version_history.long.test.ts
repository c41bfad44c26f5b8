// The version history beside the other features of a container.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { dfsCheck, dfsRecreateSuperblock } from '@daos/dfs';
import { diffSnapshots, handOverFiles } from '@daos/dfs/internal';
import { Keyspace } from '@daos/dfs/keyspace';
import { until } from '@daos/gurt/testing';

import { oldCheckout } from '../../src/old_checkout.js';
import type { VersionedBucket } from '../../src/s3_versions.js';
import { Bucket, DATA, MIB, alice, bob, dfs, leaked, md5, outcome, pool, temp, useGateways } from './fixture.js';
import { admit } from './grants.js';
import { requestsOf } from './requests.js';
import { enable, historyOf, versioned } from './versions.js';

const ROOT = { uid: 0, gid: 0, gids: [0] };

async function daos(line: string): Promise<void> {
  expect(await temp.daos(line.split(' '), { cwd: temp.work, timeoutMs: 170_000 })).toMatchObject({ code: 0 });
}

/** All that a client can tell of the versions. */
async function stateOf(bucket: VersionedBucket) {
  const { versions } = await bucket.list();
  return Promise.all(versions.map(async (one) => ({ ...one, digest: one.isMarker || md5((await bucket.get(one.key, one.id))!.body) })));
}

async function fill(): Promise<VersionedBucket> {
  await versioned().put('d/k', 'plain');
  const bucket = await enable();
  for (const body of ['', DATA.subarray(0, 2 * MIB), 'last']) await bucket.put('d/k', body);
  await bucket.put('folder/', '');
  await dfs.writeFile('/mounted', 'text');
  for (const key of ['folder/', 'mounted']) await bucket.delete(key);
  return bucket;
}

async function change(bucket: VersionedBucket): Promise<void> {
  const { versions } = await bucket.list();
  await bucket.purge([versions[0]!, versions[2]!, versions.find(({ key }) => key === 'mounted')!]);
  for (const key of ['d/k', 'new/k', 'new/k']) await bucket.put(key, 'later');
}

describe('the version history', () => {
  useGateways();

  it('is rolled back with its container, as is the status', async () => {
    await dfs.container.createSnapshot({ name: 'before' });
    const bucket = await fill();
    const state = withAnyEtag(await stateOf(bucket));
    await dfs.container.createSnapshot({ name: 'filled' });
    await change(bucket);
    const rollBack = async (name: string) => {
      await daos(`container rollback tank ${Bucket} --snap ${name} --force`);
      await until(async () => (await outcome('PUT ?tagging', { body: '<Tagging><TagSet/></Tagging>' })) === '204', 100);
    };
    await rollBack('filled');
    expect(await stateOf(bucket)).toEqual(state);
    await change(bucket);
    await rollBack('before');
    expect([await bucket.put('k', 'one'), await bucket.put('k', 'two'), await historyOf()]).toEqual(['null', 'null', ['k=two*']]);
    await rollBack('filled');
    expect(await stateOf(bucket)).toEqual(state);
    await using container = await pool.contOpen(Bucket, { mode: 'rw' });
    expect((await dfsCheck(container)).leaked).toEqual([]);
  });

  it('leaves no open file behind that reads as empty after a rollback', async () => {
    await dfs.container.createSnapshot({ name: 'before' });
    await dfs.writeFile('/later', 'text');
    const file = await dfs.open('/later');
    await dfs.remove('/later');
    await daos(`container rollback tank ${Bucket} --snap before --force`);
    const read = await file.read(Buffer.alloc(9), 0).catch(({ code }: { code: string }) => code);
    expect([4, 'ESTALE']).toContain(read);
  });

  it('is in backups, increments and clones, with the same IDs', async () => {
    const bucket = await fill();
    await dfs.container.createSnapshot({ name: 'full' });
    await daos(`container backup tank ${Bucket} --snap full --file full.daosarc`);
    await daos('container restore tank standby --file full.daosarc');
    expect(await stateOf(versioned('standby'))).toEqual(await stateOf(bucket).then(withAnyEtag));
    await change(bucket);
    await daos(`container backup tank ${Bucket} --since full --file next.daosarc`);
    await daos('container restore tank standby --file next.daosarc');
    await daos(`container clone --src daos://tank/${Bucket} --dst daos://tank/copy`);
    const state = withAnyEtag(await stateOf(bucket));
    for (const name of ['standby', 'copy']) expect(await stateOf(versioned(name))).toEqual(state);
    await versioned('copy').purge(state);
    expect(await historyOf(versioned('copy'))).toEqual([]);
  });

  it('has no path in a diff', async () => {
    const bucket = await fill();
    const since = await dfs.container.createSnapshot();
    await change(bucket);
    const last = await dfs.container.createSnapshot();
    const changes = await diffSnapshots(dfs.container, { since, until: last, signal: new AbortController().signal });
    expect(changes.map(({ kind, path }) => `${kind} ${path}`).filter((line) => !/^modified \/d?$/.test(line))).toEqual([
      'modified /d/k',
      'added /mounted',
      'added /new',
      'added /new/k',
    ]);
  });

  it('is not leaked, and outlives a repair of the superblock', async () => {
    const bucket = await fill();
    const state = await stateOf(bucket);
    await dfs.fs.shared.punchDkey(undefined, 'DFS_SB_METADATA');
    await dfsRecreateSuperblock(dfs.container);
    const [version] = await dfs.fs.shared.fetch(undefined, 'DFS_SB_METADATA', [{ akey: 'DFS_SB_VERSION', type: 'single' }]);
    expect([(await dfsCheck(dfs.container, { leaked: 'remove' })).leaked, await stateOf(bucket), [...version!.data]]).toEqual([
      [],
      state,
      [3, 0],
    ]);
  });

  it('counts against the quota, at which old versions can still be deleted', async () => {
    const bucket = await enable();
    await dfs.container.setProps({ quota: '4MiB' });
    for (const [key, body] of [
      ['large', DATA.subarray(0, MIB)],
      ['small', DATA.subarray(0, 15_000)],
    ] as const) {
      let [result, count] = ['200', 0];
      for (; result === '200'; count++) result = await outcome(`PUT ${key}`, { body });
      expect([result, count < 80]).toEqual(['403 QuotaExceeded', true]);
    }
    expect(await outcome('DELETE large')).toBe('403 QuotaExceeded');
    await bucket.purge((await bucket.list()).versions);
    await until(async () => (await outcome('PUT large', { body: DATA.subarray(0, MIB) })) === '200', 200);
    expect(await leaked()).toEqual([]);
  });

  it('follows its user to another ID', async () => {
    const bucket = await enable();
    await admit('A::EVERYONE@:rwt', alice);
    await dfs.mkdir('/d', { mode: 0o700 });
    await dfs.chown('/d', 52_001, 52_001);
    const id = await bucket.put('d/k', 'old', { key: alice, headers: { 'x-amz-acl': 'private' } });
    await bucket.put('d/k', 'new', { key: alice });
    await handOverFiles(dfs.container, {
      from: { uid: 52_001, gid: 52_001 },
      to: { uid: 52_002, gid: 52_002 },
      isSameGroup: true,
      onProgress() {},
    });
    expect(await Promise.all([alice, bob].map((key) => outcome(`GET d/k?versionId=${id}`, { key })))).toEqual(['403 AccessDenied', '200']);
  });

  it('is absent from a bucket that has never enabled it', async () => {
    const namesOf = async () =>
      (await dfs.fs.shared.listDkeys(undefined)).items.map((key) => Buffer.from(key).toString()).filter((key) => !key.startsWith('s:'));
    const initial = await namesOf();
    for (const text of ['one', 'two']) await versioned().put('k', text);
    expect((await dfs.getxattr('/k', 'user.daos.annotation')).toString('latin1', 33, 45)).toBe('{"version":1');
    await versioned().delete('k');
    expect([await namesOf(), await dfs.listxattr('/'), await historyOf()]).toEqual([initial, [], []]);
  });

  it('is closed to the clients of an earlier release, also to one that has the container open', async () => {
    const packages = join(await oldCheckout('01ccceaa', { isBundled: true }), 'packages');
    const program = `
      import { once } from 'node:events';
      import { Readable } from 'node:stream';
      import { daosInit } from '${packages}/client/dist/src/index.js';
      import { dfsCheck } from '${packages}/dfs/dist/src/index.js';
      import { Keyspace } from '${packages}/dfs/dist/src/keyspace/index.js';
      const container = await (await (await daosInit()).poolConnect('tank')).contOpen('${Bucket}', { mode: 'rw' });
      const keyspace = await Keyspace.mount(container);
      const put = () => keyspace.put('k', { uid: 0, gid: 0, gids: [0] }, { size: 1, data: Readable.from([Buffer.from('o')]), annotation: () => Buffer.alloc(0) });
      const report = (work) => work.then(() => 'done', (error) => error.code).then(console.log);
      await report(put());
      await once(process.stdin, 'data');
      await report(put());
      await report(keyspace.whileEmpty(1000, async () => undefined));
      await report(dfsCheck(container, { leaked: 'remove' }));
      process.exit();`;
    const env = { ...process.env, NODE_OPTIONS: '', DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], { env, stdio: ['pipe', 'pipe', 'inherit'] });
    const results: string[] = [];
    for await (const line of createInterface(child.stdout)) {
      if (results.push(line) > 1) continue;
      await (await enable()).delete('k');
      child.stdin.end('\n');
    }
    expect([results, await historyOf()]).toEqual([
      ['done', 'EBUSY', 'EBUSY', 'EINVAL'],
      ['k deleted*', 'k=o'],
    ]);
  }, 900_000);

  it('takes the same requests for a read and a page with 1,000 and 10,000 versions of a key', async () => {
    const keyspace = await Keyspace.mount(await pool.contOpen(Bucket, { mode: 'rw' }));
    await keyspace.setVersioning('enabled');
    const put = () => keyspace.put('d/k', ROOT, { size: 1, data: Buffer.from('x'), annotation: () => Buffer.alloc(0) });
    const ids: (string | undefined)[] = [];
    // The batches of a larger page depend on how its versions happen to be spread over the targets.
    const page = { prefix: '', delimiter: '', after: '', limit: 100 };
    const costs = async (count: number) => {
      while (ids.length < count) {
        // A read takes a request per target, and only a directory's first 2,048 files share its target. A deletion renews the directory.
        const marker = ids.length % 1000 === 0 && (await keyspace.remove('d/k', ROOT));
        ids.push(await put());
        if (marker) await keyspace.remove('d/k', ROOT, undefined, { versionId: marker.id });
      }
      const [oldest, middle] = [ids[0], ids[count - 400]];
      const calls = {
        get: (own: Keyspace) => own.open('d/k', ROOT, { isWhole: true }),
        getOld: (own: Keyspace) => own.open('d/k', ROOT, { isWhole: true, versionId: oldest }),
        list: (own: Keyspace) => own.list(ROOT, page),
        listVersions: (own: Keyspace) => own.listVersions(ROOT, page),
        resume: (own: Keyspace) => own.listVersions(ROOT, { ...page, after: 'd/k', afterVersion: middle }),
      };
      // A file whose target has yet to learn the outcome of its commit costs a request of its own, which waits for that.
      await calls.listVersions(keyspace);
      const found: Record<string, number> = {};
      for (const [name, call] of Object.entries(calls)) {
        // A new one has no leases, so its count does not depend on time.
        const own = await Keyspace.mount(await pool.contOpen(Bucket, { mode: 'ro' }));
        found[name] = (await requestsOf(() => call(own))).length;
        await own.close();
      }
      return found;
    };
    for (const count of [1000, 10_000]) expect(await costs(count)).toEqual({ get: 3, getOld: 9, list: 6, listVersions: 24, resume: 34 });
    expect((await versioned().list()).versions.map(({ id }) => id)).toEqual(ids.toReversed());
    await keyspace.close();
  }, 900_000);

  it.each([undefined, 'enabled'] as const)('takes one commit for each of a series of writes, with versioning %s', async (status) => {
    const keyspace = await Keyspace.mount(await pool.contOpen(Bucket, { mode: 'rw' }));
    if (status) await keyspace.setVersioning(status);
    const write = async (...keys: string[]) => {
      const costs = [];
      for (const key of keys) {
        const names = await requestsOf(() =>
          keyspace.put(key, ROOT, { size: 1, data: Buffer.from('x'), annotation: () => Buffer.alloc(0) }),
        );
        costs.push({
          commits: names.filter((name) => name === 'OBJ_CPD').length,
          reads: names.filter((name) => name !== 'OBJ_CPD').length,
        });
      }
      return costs;
    };
    await write('a', 'b', 'c');
    const overwrites = await write('a', 'b', 'c');
    const newKeys = await write('d', 'e', 'f');
    // The first of a series expects the other kind.
    expect([...overwrites, ...newKeys].map(({ commits }) => commits)).toEqual([2, 1, 1, 1, 1, 1]);
    expect([overwrites[2]!.reads, newKeys[2]!.reads]).toEqual(status ? [2, 1] : [1, 0]);
    await keyspace.close();
  });
});

/** The ETag of a file that a mount has written derives from its epoch. */
function withAnyEtag<T extends { key: string; etag: string | undefined }>(state: readonly T[]): T[] {
  return state.map((one) => (one.etag?.endsWith('-1') ? { ...one, etag: expect.stringMatching(/-1$/) } : one));
}
