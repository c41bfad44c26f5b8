// A system with two gateways: `local`, which the SDK client `s3` uses, and `gateway` for raw requests.
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { Readable } from 'node:stream';

import { S3 } from '@aws-sdk/client-s3';
import { daosInit, type Daos, type Pool } from '@daos/client';
import { dfsCheck, dfsMount, type Dfs } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { LocalGateway } from '@daos/local-app';
import type { Credentials } from '@daos/s3/testing';

import { TempSystem } from '../../src/index.js';
import { TestGateway, createKey } from '../../src/s3.js';

export const MIB = 1024 * 1024;
export const DATA = seededRandom(1).bytes(16 * MIB);
export const md5 = (data: Uint8Array | string) => createHash('md5').update(data).digest('hex');

export let temp: TempSystem, daos: Daos, pool: Pool, local: LocalGateway, gateway: TestGateway, s3: S3;
export let alice: Credentials, bob: Credentials;
/** Each test has a bucket of its own, which is also mounted with the library. */
export let Bucket: string, dfs: Dfs;
let buckets = 0;

/** Registers the hooks that set the variables above. Call it in a `describe`: at the top level, the system would be removed first. */
export function useGateways(): void {
  beforeAll(async () => {
    temp = await TempSystem.shared();
    local = await LocalGateway.start(temp.system, 0);
    const options = ['--allow-anonymous', '--domain', 's3.test', '--access-log', join(temp.work, 'access.log')];
    [gateway, alice, bob] = await Promise.all([
      // Its clock is behind that of the servers.
      TestGateway.start(temp, local.key, options, '--import=data:text/javascript,const{now}=Date;Date.now=()=>now()-300'),
      createKey(temp, '--user', 's3-alice', '--uid', '52001'),
      createKey(temp, '--user', 's3-bob', '--uid', '52002', '--group', 's3-staff', '--gid', '52100'),
      temp.dmg(['pool', 'update-acl', '--entry=A::EVERYONE@:rc', 'tank']),
    ]);
    daos = await daosInit({ agentDir: temp.system.agentDir });
    pool = await daos.poolConnect('tank');
    const credentials = { accessKeyId: local.key.id, secretAccessKey: local.key.secret };
    s3 = new S3({ endpoint: local.url, region: 'us-east-1', credentials, maxAttempts: 1, defaultsMode: 'standard' });
  });
  beforeEach(async () => {
    Bucket = `bucket-${++buckets}`;
    await s3.createBucket({ Bucket });
    dfs = await dfsMount(await pool.contOpen(Bucket, { mode: 'rw' }), { posix: true });
  });
  afterAll(async () => {
    s3.destroy();
    await Promise.all([local.stop(), gateway.stop(), daos.close().catch(() => undefined)]);
    await temp.remove();
  });
}

export const read = async (Key: string) => Buffer.from(await (await s3.getObject({ Bucket, Key })).Body!.transformToByteArray());
export const keys = async () => ((await s3.listObjectsV2({ Bucket })).Contents ?? []).map(({ Key }) => Key);
export const leaked = async () => (await dfsCheck(dfs.container)).leaked;
export const names = async (path: string) => (await Readable.from(dfs.readdir(path)).toArray()).map(({ name }) => name as string).sort();
/** `line` is `METHOD KEY`. */
export const outcome: TestGateway['outcome'] = (line, options) => gateway.outcome(line.replace(' ', ` /${Bucket}/`), options);
