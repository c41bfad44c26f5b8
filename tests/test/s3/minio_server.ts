import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';

import { findFreePorts } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { TestGateway } from '../../src/s3.js';
import { Bucket, local, temp } from './fixture.js';

/** With the key and the bucket of the current test. The caller ends `children`. */
export async function startMinio(children: ChildProcess[]): Promise<TestGateway> {
  const address = `127.0.0.1:${await findFreePorts(1)}`;
  const settings = { MINIO_UPDATE: 'off', MINIO_BROWSER: 'off', MINIO_ROOT_USER: local.key.id, MINIO_ROOT_PASSWORD: local.key.secret };
  const env = { PATH: process.env['PATH'], HOME: temp.work, ...settings };
  const child = spawn('minio', ['server', '--address', address, mkdtempSync(join(temp.work, 'minio'))], { env, stdio: 'ignore' });
  children.push(child);
  const minio = new TestGateway(child, `http://${address}`, '', local.key);
  await until(async () => (await minio.outcome(`PUT /${Bucket}`).catch(String)) === '200', 200);
  return minio;
}
