// Buckets at a quota, and in a full pool.
import { daosInit, type Container, type Daos, type Transaction } from '@daos/client';
import { dfsMount } from '@daos/dfs';
import { seededRandom, type Random } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { TestGateway, createKeyOf } from '../../src/s3.js';
import { VersionedBucket } from '../../src/s3_versions.js';

const DATA = seededRandom(1).bytes(1 << 20);
const FULL = /QuotaExceeded|InsufficientStorage|EDQUOT|ENOSPC/;

describe('a bucket without space', () => {
  let temp: TempSystem, daos: Daos;
  let pools = 0;
  beforeAll(async () => {
    temp = await TempSystem.shared();
    daos = await daosInit({ agentDir: temp.system.agentDir });
  });
  afterAll(() => daos.close().then(() => temp.remove()));

  async function newBucket(options: string[] = []) {
    const label = `small${++pools}`;
    expect(await temp.dmg(['pool', 'create', '--scm-size=32MiB', '--nvme-size=32MiB', label])).toMatchObject({ code: 0 });
    const gateway = await TestGateway.start(temp, await createKeyOf(temp, label), ['--pool', label, ...options]);
    await gateway.send('PUT /bucket');
    const bucket = new VersionedBucket((line, request) => gateway.send(line, request), 'bucket');
    await bucket.setStatus('Enabled');
    const container = await (await daos.poolConnect(label)).contOpen('bucket', { mode: 'rw' });
    return { label, gateway, bucket, container, [Symbol.asyncDispose]: async () => void (await gateway.stop()) };
  }

  /** Until each kind of change has been refused. Returns the errors. */
  async function fill(random: Random, gateway: TestGateway, bucket: VersionedBucket, container: Container): Promise<string[]> {
    const dfs = await dfsMount(container, { posix: true });
    const keyOf = () => `d${random.below(4)}/k${random.below(200)}`;
    const body = () => DATA.subarray(0, [0, 100, 3000, 100_000, 1 << 20][random.below(5)]);
    let count = 0;
    const upload = async () => {
      const key = `/bucket/${keyOf()}`;
      const created = String((await gateway.send(`POST ${key}?uploads`)).body);
      const id = /<UploadId>(.*?)</.exec(created)?.[1];
      const { status, body: reply } = id
        ? await gateway.send(`PUT ${key}?uploadId=${id}&partNumber=1`, { body: body() })
        : { status: 0, body: created };
      if (status !== 200) throw new Error(String(reply));
    };
    const link = async () => {
      const path = `/file${count++}`;
      await dfs.writeFile(path, body());
      await dfs.link(path, `${path}.link`);
    };
    const changes = [() => bucket.put(keyOf(), body()), () => bucket.delete(keyOf()), upload, link];
    const errors: string[] = [];
    const attempt = (change: () => Promise<unknown>) =>
      change().then(
        () => true,
        (error: Error) => (errors.push(error.message), false),
      );
    while (errors.length < 5) {
      if (random.below(40) === 0) await container.createSnapshot();
      await attempt(changes[random.below(changes.length)]!);
    }
    // What is left of the limit, and of the reserve for amendments, goes too.
    for (const change of [() => bucket.put(`tiny/${count++}`, DATA.subarray(0, 3000)), () => bucket.delete(`none/${count++}`)])
      await Promise.all(
        Array.from({ length: 8 }, async () => {
          while (await attempt(change));
        }),
      );
    await dfs.umount();
    return errors;
  }

  const cases = seedsOf('version_space', 1).flatMap((seed) => ['quota', 'total_quota', 'pool'].map((limit) => [limit, seed] as const));

  it.each(cases)(
    'by its %s is emptied as the errors advise (seed %d)',
    async (limit, seed) => {
      await using made = await newBucket();
      const { label, gateway, bucket, container } = made;
      const random = seededRandom(seed);
      if (limit === 'pool') await temp.dmg(['pool', 'set-prop', label, 'space_rb:85,reclaim:disabled']);
      else await container.setProps({ [limit]: '8MiB' });
      const errors = await fill(random, gateway, bucket, container);
      expect(errors.filter((text) => !FULL.test(text) || !/delete/.test(text))).toEqual([]);
      expect(errors.at(-1)).toMatch(/delete them by their IDs\. Abort unfinished uploads/);

      const dfs = await dfsMount(container, { posix: true });
      const remedies = [
        async () => {
          // Newest first, which makes each version current before it goes.
          const { versions } = await bucket.list({ prefix: 'd' });
          for (const { key, id } of versions) await bucket.delete(key, id);
          for (const prefix of ['tiny/', 'none/']) await bucket.purge((await bucket.list({ prefix })).versions);
        },
        async () => {
          const uploads = String((await gateway.send('GET /bucket?uploads')).body).matchAll(/<Key>(.*?)<.*?<UploadId>(.*?)</g);
          for (const [, key, id] of uploads) expect(await gateway.outcome(`DELETE /bucket/${key}?uploadId=${id}`)).toBe('204');
        },
        async () => {
          for (const epoch of await container.listSnapshots()) await container.destroySnapshot(epoch);
        },
        async () => {
          for (const { key } of (await bucket.list({ prefix: 'file' })).versions) await dfs.remove(`/${key}`);
        },
      ];
      while (remedies.length > 0) await remedies.splice(random.below(remedies.length), 1)[0]!();
      expect([(await bucket.list()).versions, String((await gateway.send('GET /bucket?uploads')).body).includes('<Upload>')]).toEqual([
        [],
        false,
      ]);
      await temp.dmg(['pool', 'set-prop', label, 'reclaim:time']);
      await until(async () => (await gateway.outcome('PUT /bucket/again', { body: DATA })) === '200', 500);
      await dfs.umount();
    },
    600_000,
  );

  it('can lose an open file and the end of a sparse one, and be deleted', async () => {
    await using made = await newBucket();
    const { label, gateway, container } = made;
    const dfs = await dfsMount(container, { posix: true });
    await dfs.writeFile('/open', DATA);
    await using sparse = await dfs.open('/sparse', { access: 'rw', create: true });
    await sparse.write(DATA, 10 << 20);
    await gateway.send('PUT /empty');
    await temp.dmg(['pool', 'set-prop', label, 'space_rb:99,reclaim:disabled']);
    await until(async () => (await gateway.outcome('DELETE /bucket/probe')) !== '204', 100);
    await dfs.fs.session.renew();
    await dfs.remove('/open');
    await sparse.truncate(5 << 20);
    expect([await sparse.size(), await gateway.outcome('DELETE /empty')]).toEqual([5n << 20n, '204']);
  });

  it.each([
    ['a pool', 'free', 2000],
    ['a total quota', undefined, 0],
  ] as const)(
    'can be emptied after a program has filled %s with keys that only pass for removals',
    async (_, intent, size) => {
      await using made = await newBucket();
      const { label, bucket, container } = made;
      for (let i = 0; i < 40; i++) await bucket.put(`k${i % 20}`, DATA.subarray(0, 2000));
      if (intent) await temp.dmg(['pool', 'set-prop', label, 'space_rb:99,reclaim:disabled']);
      else await container.setProps({ total_quota: '1MiB' });
      const object = container.objOpen(container.generateOid({ hi: 0n, lo: await container.allocOids(1) }, 0, { class: 'SX' }), {
        mode: 'rw',
      });
      let count = 0;
      const add = async (tx: Transaction) => {
        tx.intend(intent);
        for (let i = 0; i < 50; i++)
          await object.update(tx, `${'k'.repeat(1000)}${count++}`, [{ akey: 'a', type: 'single', value: DATA.subarray(0, size) }]);
      };
      while (
        await container.runTx(add).then(
          () => true,
          () => false,
        )
      );
      if (!intent) expect((await container.usage()).usedBytes).toBeLessThan(12 << 20);
      await bucket.purge((await bucket.list()).versions);
      expect((await bucket.list()).versions).toEqual([]);
    },
    400_000,
  );

  it('loses its old versions to lifecycle rules, which report the markers that do not fit', async () => {
    await using made = await newBucket(['--lifecycle-day', '1']);
    const { label, gateway, bucket } = made;
    for (let i = 0; i < 60; i++) await bucket.put(`k${i % 30}`, DATA.subarray(0, 1024));
    const query = async () => (await temp.daos(['container', 'query', label, 'bucket'])).stdout;
    expect(await query()).toMatch(/Old S3 Versions *: 30 KiB of Used \(versions: 30, delete markers: 0\)/);
    const rules = (actions: string) => ({
      body: `<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>${actions}</Rule></LifecycleConfiguration>`,
    });
    const noncurrent = (days: number) =>
      `<NoncurrentVersionExpiration><NoncurrentDays>${days}</NoncurrentDays></NoncurrentVersionExpiration>`;
    // The first rule of a pool needs space.
    await gateway.send('PUT /bucket?lifecycle', rules(noncurrent(1000)));
    await temp.dmg(['pool', 'set-prop', label, 'space_rb:99,reclaim:disabled']);
    await until(async () => (await gateway.outcome('DELETE /bucket/probe')) !== '204', 100);
    expect(await gateway.outcome('PUT /bucket?lifecycle', rules(`<Expiration><Days>1</Days></Expiration>${noncurrent(1)}`))).toBe('200');
    const blocked = async () => (await fetch(`${gateway.url}/_health`)).headers.get('x-daos-lifecycle-blocked');
    const metrics = async () => (await fetch(gateway.metricsUrl)).text();
    await until(async () => (await metrics()).includes('s3_lifecycle_blocked{bucket="bucket",reason="space"} 30'), 200);
    await until(async () => (await bucket.list({ prefix: 'k' })).versions.length === 30, 200);
    expect(await blocked()).toBe('1');
    await temp.dmg(['pool', 'set-prop', label, 'space_rb:0']);
    await until(async () => (await bucket.list()).versions.length === 0 && (await blocked()) === '0', 200);
    expect(await metrics()).not.toMatch(/^s3_lifecycle_blocked/m);
  });
});
