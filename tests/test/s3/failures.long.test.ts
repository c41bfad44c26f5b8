import { once } from 'node:events';
import { open, readFile, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';

import { daosInit, type DaosObject } from '@daos/client';
import { dfsCheck, dfsContCreate, dfsMount } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import type { Credentials } from '@daos/s3/testing';

import { TempSystem } from '../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../src/mounts.js';
import { TestGateway, createKey, responseOf } from '../../src/s3.js';

const DATA = seededRandom(1).bytes(24 << 20);

describe('with two gateways', () => {
  let temp: TempSystem, key: Credentials, first: TestGateway, second: TestGateway;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 2, targets: 1 });
    key = await createKey(temp);
    [first, second] = await Promise.all([TestGateway.start(temp, key), TestGateway.start(temp, key)]);
  });
  afterAll(async () => {
    await Promise.all([first.stop(), second.stop()]);
    await temp.remove();
  });

  (mountObstacle() === undefined ? it : it.skip)('an open file on a mount has no links once S3 keeps it as an old version', async () => {
    await first.send('PUT /versioned');
    await first.send('PUT /versioned?versioning', { body: '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>' });
    await first.send('PUT /versioned/lock', { body: 'old' });
    const directory = join(temp.work, 'versioned');
    const dfuse = await mountAt(temp, directory, ['tank', 'versioned']);
    try {
      await using file = await open(join(directory, 'lock'));
      await first.send('DELETE /versioned/lock');
      expect([(await file.stat()).nlink, await file.readFile('utf8')]).toEqual([0, 'old']);
    } finally {
      dfuse.kill('SIGINT');
      await ended(dfuse);
    }
  });

  (mountObstacle() === undefined ? it : it.skip)(
    'exactly one of two gateways and a mount creates a key, and all see its content',
    async () => {
      const directory = join(temp.work, 'mount');
      const dfuse = await mountAt(temp, directory, ['tank', 'home']);
      try {
        for (let round = 0; round < 30; round++) {
          const put = (gateway: TestGateway, body: string) =>
            gateway.outcome(`PUT /home/${round}`, { headers: { 'if-none-match': '*' }, body });
          const create = () =>
            writeFile(join(directory, `${round}`), '2', { flag: 'wx' }).then(
              () => '200',
              (error: { code: string }) => error.code,
            );
          const puts = [put(first, '0'), put(second, '1')];
          // The mount has the shorter path.
          await new Promise((resolve) => setTimeout(resolve, round % 10));
          const results = await Promise.all([...puts, create()]);
          expect(results.filter((result) => result !== 'EEXIST' && result !== '412 PreconditionFailed')).toEqual(['200']);
          const seen = [await readFile(join(directory, `${round}`)), (await first.send(`GET /home/${round}`)).body];
          expect(seen.map(Number)).toEqual(Array(2).fill(results.indexOf('200')));
        }
      } finally {
        dfuse.kill();
        await ended(dfuse);
      }
    },
  );

  it("frees the data of a killed gateway, and neither a live gateway's upload nor a replaced object that it is sending", async () => {
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const container = await (await daos.poolConnect('tank')).contOpen('home', { mode: 'rw' });
    const unnamed = async () => (await dfsCheck(container)).leaked.length;
    await first.send('PUT /home/old', { body: 'acknowledged' });
    await second.send('PUT /home/replaced', { body: DATA });
    const [download] = (await once(second.begin('GET /home/replaced').outgoing.end(), 'response')) as [IncomingMessage];
    await second.send('PUT /home/replaced', { body: 'new' });
    const headers = { 'content-length': String(DATA.length) };
    const [doomed, slow] = [first.begin('PUT /home/old', { headers }).outgoing, second.begin('PUT /home/slow', { headers }).outgoing];
    for (const outgoing of [doomed, slow]) outgoing.write(DATA.subarray(0, 3 << 20));
    await until(async () => (await unnamed()) === 3, 100);
    await first.stop('SIGKILL');
    first = await TestGateway.start(temp, key);
    await until(async () => (await unnamed()) === 2, 1000);
    expect((await responseOf(slow.end(DATA.subarray(3 << 20)))).status).toBe(200);
    expect([(await buffer(download)).equals(DATA), (await first.send('GET /home/slow')).body.equals(DATA)]).toEqual([true, true]);
    expect(String((await first.send('GET /home/old')).body)).toBe('acknowledged');
    await until(async () => (await unnamed()) === 0, 100);
  });

  it('lists a key whose commit was undecided during an earlier listing of its large directory', async () => {
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    const rankOf = (object: DaosObject) => object.layout().groups[0]![0]!.rank;
    await dfsContCreate(pool, { label: 'undecided', objectClass: 'S1' });
    const dfs = await dfsMount(await pool.contOpen('undecided', { mode: 'rw' }), { posix: true });
    const { fs, root } = dfs;
    const directory = fs.openDirectoryObject(root.oid);
    const body = { kind: 'file', content: Buffer.alloc(0) } as const;
    await root.batches.create(Array.from({ length: 300 }, (_, i) => ({ directory: root, name: `${i}`, body, attributes: {} })));
    let elsewhere = directory;
    while (rankOf(elsewhere) === rankOf(directory)) elsewhere = fs.openDirectoryObject(await fs.newOid(root.inode, { isFile: false }));
    const iod = { akey: 'DFS_INODE', type: 'array', recordSize: 1 } as const;
    const [inode] = await directory.fetch(undefined, '0', [{ ...iod, recxs: [{ idx: 0n, nr: 256n }] }]);
    const entry = { ...iod, recxs: inode!.present, value: inode!.data.subarray(0, Number(inode!.present.at(-1)!.nr)) };
    const list = async () => String((await first.send('GET /undecided?prefix=late')).body).match(/(?<=<Key>)[^<]+/g);
    expect(await list()).toBeNull();

    // The directory's target has most to do, so it leads the transaction, and waits for the stopped one.
    const pid = await temp.pidOfRank(rankOf(elsewhere));
    const before = await directory.queryMaxEpoch(undefined);
    process.kill(pid, 'SIGSTOP');
    const commit = fs.container.runTx(async (tx) => {
      for (const name of ['late1', 'late2']) await directory.update(tx, name, [entry]);
      await elsewhere.update(tx, 'other', [entry]);
    });
    try {
      await until(async () => (await directory.queryMaxEpoch(undefined)) > before);
      await Promise.race([list(), new Promise((resolve) => setTimeout(resolve, 700))]);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await commit;
    expect(await list()).toEqual(['late1', 'late2']);
  });

  it('serves a replicated bucket, with the same ETags, after a rank is excluded', async () => {
    expect((await temp.daos(['cont', 'create', 'tank', 'safe', '--type=POSIX', '--properties=rd_fac:1,rd_lvl:rank'])).code).toBe(0);
    const bodies = [DATA.subarray(0, 100), DATA.subarray(0, 3_000_000)];
    const stored = await Promise.all(bodies.map((body, i) => first.send(`PUT /safe/${i}`, { body })));
    expect((await temp.dmg(['pool', 'exclude', '--ranks', '1', 'tank'])).code).toBe(0);
    // A new gateway has no access key in its cache.
    await second.stop();
    second = await TestGateway.start(temp, key);
    for (const [i, body] of bodies.entries()) {
      const got = await second.send(`GET /safe/${i}`);
      expect([got.status, got.headers.etag, got.body.equals(body)]).toEqual([200, stored[i]!.headers.etag, true]);
    }
  });
});
