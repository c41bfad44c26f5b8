import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { seededRandom } from '@daos/gurt';
import { compareTrees } from '@daos/local-app';
import type { Credentials } from '@daos/s3/testing';

import { TempSystem } from '../../src/index.js';
import { isInstalled, itWith } from '../../src/mounts.js';
import { TestGateway, createKey } from '../../src/s3.js';

const BOTO3 = `
import boto3, io, ssl, os, sys, urllib.request
s3, bucket = boto3.client('s3'), sys.argv[1]
s3.create_bucket(Bucket=bucket)
data = os.urandom(9 << 20)
s3.upload_fileobj(io.BytesIO(data), bucket, 'big', ExtraArgs={'Metadata': {'a': 'b'}})
got = s3.get_object(Bucket=bucket, Key='big')
assert (got['Body'].read(), got['Metadata']) == (data, {'a': 'b'})
context = ssl.create_default_context(cafile=os.environ['AWS_CA_BUNDLE'])
key = {'Bucket': bucket, 'Key': 'a b+ü'}
url = s3.generate_presigned_url('put_object', {**key, 'ContentType': 'text/x'})
urllib.request.urlopen(urllib.request.Request(url, b'text', {'Content-Type': 'text/x'}, method='PUT'), context=context)
assert urllib.request.urlopen(s3.generate_presigned_url('get_object', key), context=context).read() == b'text'
pages = s3.get_paginator('list_objects_v2').paginate(Bucket=bucket, MaxKeys=1)
print([item['Key'] for page in pages for item in page['Contents']])
`;

/** The environment that has all the clients. Older ones elsewhere on the path predate the checksums that clients send by default. */
const BIN = process.env['PATH']!.split(':').findLast((directory) => existsSync(join(directory, 'rclone'))) ?? '';

let temp: TempSystem, key: Credentials, source: string, certificate: string;

beforeAll(async () => {
  temp = await TempSystem.shared();
  key = await createKey(temp);
  [source, certificate] = [join(temp.work, 'source'), join(temp.work, 'cert.pem')];
  await mkdir(join(source, 'a/b c'), { recursive: true });
  const sizes = { empty: 0, 'a.txt': 10, 'a/b c/ü+%&.bin': 70_000, 'a/large': 17_000_000 };
  for (const [name, size] of Object.entries(sizes)) await writeFile(join(source, name), seededRandom(size).bytes(size));
  if (!isInstalled('openssl')) return;
  const request = 'req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=test -addext subjectAltName=IP:127.0.0.1'.split(' ');
  await promisify(execFile)('openssl', [...request, '-keyout', `${certificate}.key`, '-out', certificate]);
});
afterAll(() => temp.remove());

describe.each(['http', 'https'])('over %s', (scheme) => {
  let gateway: TestGateway;

  beforeAll(async () => {
    const isTls = scheme === 'https' && existsSync(certificate);
    gateway = await TestGateway.start(temp, key, isTls ? ['--tls-cert', certificate, '--tls-key', `${certificate}.key`] : []);
  });
  afterAll(() => gateway.stop());

  /** With no configuration but the gateway's endpoint and key. */
  async function run(program: string, ...args: string[]): Promise<string> {
    const env = {
      ...{ PATH: `${BIN}:${process.env['PATH']}`, HOME: temp.work, LC_ALL: 'C.UTF-8', RESTIC_PASSWORD: 'test', SSL_CERT_FILE: certificate },
      ...{ AWS_ENDPOINT_URL: gateway.url, AWS_ACCESS_KEY_ID: key.id, AWS_SECRET_ACCESS_KEY: key.secret, AWS_DEFAULT_REGION: 'us-east-1' },
      ...{ AWS_EC2_METADATA_DISABLED: 'true', ...(program !== 'rclone' && { AWS_CA_BUNDLE: certificate }) },
      ...{ RCLONE_S3_ENDPOINT: gateway.url, RCLONE_S3_PROVIDER: 'Other', RCLONE_S3_ENV_AUTH: 'true', RCLONE_S3_UPLOAD_CUTOFF: '5M' },
    };
    return (await promisify(execFile)(program, args, { env, cwd: temp.work })).stdout;
  }

  itWith(
    'openssl',
    'rclone',
    'aws',
  )('the AWS CLI syncs a tree in both directions, and removes its bucket', async () => {
    const [bucket, copy] = [`s3://aws-${scheme}`, join(temp.work, `aws-${scheme}`)];
    await run('aws', 's3', 'mb', bucket);
    await run('aws', 's3', 'sync', source, bucket);
    await run('aws', 's3', 'sync', bucket, copy);
    expect(await compareTrees(source, copy)).toEqual([]);
    await run('aws', 's3', 'rb', '--force', bucket);
    expect((await temp.daos(['cont', 'list', 'tank'])).stdout).not.toContain(`aws-${scheme}`);
  });

  itWith(
    'openssl',
    'rclone',
    'aws',
  )('boto3 uploads in parts, lists in pages, and presigns', async () => {
    expect(await run('python3', '-c', BOTO3, `boto-${scheme}`)).toBe("['a b+ü', 'big']\n");
  });

  itWith('openssl', 'rclone')('rclone copies, checks, moves and purges', async () => {
    const bucket = `:s3:rclone-${scheme}`;
    await run('rclone', 'copy', source, `${bucket}/one`);
    await run('rclone', 'move', `${bucket}/one`, `${bucket}/two`);
    await run('rclone', 'check', '--download', source, `${bucket}/two`);
    expect(await run('rclone', 'lsf', bucket)).toBe('two/\n');
    await run('rclone', 'purge', bucket);
  });

  itWith('openssl', 'restic')('restic backs up and restores', async () => {
    const [repository, copy] = [['--no-cache', '-r', `s3:${gateway.url}/restic-${scheme}`], join(temp.work, `restic-${scheme}`)];
    await run('restic', ...repository, 'init');
    await run('restic', ...repository, 'backup', source);
    await run('restic', ...repository, 'restore', `latest:${source}`, '--target', copy);
    expect(await compareTrees(source, copy)).toEqual([]);
  });
});
