import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';

import { daosInit } from '@daos/client';
import { dfsCheck } from '@daos/dfs';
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
