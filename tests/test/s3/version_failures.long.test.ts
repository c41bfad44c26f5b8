import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit } from '@daos/client';
import { dfsCheck, dfsContCreate } from '@daos/dfs';
import { Keyspace } from '@daos/dfs/keyspace';
import { seededRandom } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import type { Credentials } from '@daos/s3/testing';

import { TempSystem } from '../../src/index.js';
import { TestGateway, createKey } from '../../src/s3.js';
import { VersionedBucket } from '../../src/s3_versions.js';

const WRITERS = 8;
const KILLS = 10;
const WRITES_PER_KILL = 25;

describe('versions on three engines', () => {
  let temp: TempSystem, key: Credentials;
  let gateways: TestGateway[] = [];
  const bucketOf = (name: string, gateway = 0) => new VersionedBucket((line, options) => gateways[gateway]!.send(line, options), name);

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 1 });
    key = await createKey(temp);
    gateways = await Promise.all([0, 1].map(() => TestGateway.start(temp, key)));
  });
  afterAll(async () => {
    await Promise.all(gateways.map((gateway) => gateway.stop()));
    await temp.remove();
  });

  it('eight writers of one key lose no acknowledged version while their two gateways are killed', async () => {
    const random = seededRandom(1);
    await bucketOf('home').setStatus('Enabled');
    const acknowledged: { id: string; body: string | undefined; startMs: number; endMs: number }[] = [];
    let isOver = false;
    const write = async (writer: number) => {
      for (let i = 0; !isOver; i++) {
        // Some are written before their commit, and some are delete markers.
        const body = i % 7 === 6 ? undefined : `${writer} ${i} `.repeat(i % 5 === 4 ? 60_000 : 1);
        const [bucket, startMs] = [bucketOf('home', random.below(2)), performance.now()];
        try {
          const id = await (body === undefined ? bucket.delete('d/k') : bucket.put('d/k', body));
          acknowledged.push({ id, body, startMs, endMs: performance.now() });
        } catch (error) {
          if (!/ECONN|EPIPE|hang up|aborted/.test(String(error))) throw error;
          await sleep(50);
        }
      }
    };
    const kill = async () => {
      for (let kills = 1; kills <= KILLS; kills++) {
        const count = acknowledged.length + 1 + random.below(2 * WRITES_PER_KILL);
        await until(() => acknowledged.length >= count || isOver, 5);
        const victim = random.below(2);
        await gateways[victim]!.stop('SIGKILL');
        gateways[victim] = await TestGateway.start(temp, key);
      }
    };
    await Promise.all(
      [kill(), ...Array.from({ length: WRITERS }, (_, writer) => write(writer))].map((work) => work.finally(() => (isOver = true))),
    );

    const { versions } = await bucketOf('home').list({ 'max-keys': '100' });
    const ids = versions.map(({ id }) => id);
    expect([new Set(ids).size, versions.map(({ isLatest }) => isLatest).lastIndexOf(true)]).toEqual([ids.length, 0]);
    for (const { id, body, endMs } of acknowledged) {
      expect([ids.includes(id), (await bucketOf('home', 1).get('d/k', id))?.body.toString() === body]).toEqual([true, true]);
      expect(acknowledged.filter((later) => later.startMs > endMs && ids.indexOf(later.id) > ids.indexOf(id))).toEqual([]);
    }
  }, 600_000);

  it('old versions can be deleted from a pool that has no space for a delete marker', async () => {
    const dmg = async (line: string) => expect(await temp.dmg(line.split(' '))).toMatchObject({ code: 0 });
    await dmg('pool create --scm-size=16MiB --nvme-size=16MiB --ranks=0 --properties=reclaim:disabled small');
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('small');
    const keyspace = await Keyspace.mount(await pool.contOpen(await dfsContCreate(pool), { mode: 'rw' }));
    await keyspace.setVersioning('enabled');
    const root = { uid: 0, gid: 0, gids: [0] };
    const put = () => keyspace.put('k', root, { size: 1, data: Buffer.from('x'), annotation: () => Buffer.alloc(0) });
    for (let i = 0; i < 60; i++) await put();
    // That leaves no space for updates.
    await dmg('pool set-prop small space_rb:99');
    await until(async () => /NOSPACE/.test(String(await put().catch(String))), 100);
    await expect(keyspace.remove('k', root)).rejects.toThrow('NOSPACE');
    const list = async () => (await keyspace.listVersions(root, { prefix: '', delimiter: '', after: '', limit: 1000 })).versions;
    for (const { info } of (await list()).toReversed()) await keyspace.remove('k', root, undefined, { versionId: info.version.id });
    expect(await list()).toEqual([]);
    await keyspace.close();
  });

  it('a clone with more redundancy has them all, under new object IDs', async () => {
    await gateways[0]!.send('PUT /weak');
    const [weak, strong] = [bucketOf('weak'), bucketOf('strong')];
    await weak.put('d/k', 'null');
    await weak.setStatus('Enabled');
    for (let i = 0; i < 60; i++) await weak.put('d/k', `${i}`);
    await weak.delete('d/k');
    const clone = 'container clone --src daos://tank/weak --dst daos://tank/strong --properties rd_fac:1,rd_lvl:rank';
    expect(await temp.daos(clone.split(' '))).toMatchObject({ code: 0 });
    const { versions } = await weak.list();
    expect((await strong.list()).versions).toEqual(versions);
    await strong.delete('d/k', versions[0]!.id);
    expect([String((await strong.get('d/k'))?.body), String((await strong.get('d/k', 'null'))?.body)]).toEqual(['59', 'null']);
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    expect((await dfsCheck(await (await daos.poolConnect('tank')).contOpen('strong', { mode: 'rw' }))).leaked).toEqual([]);
  });
});
