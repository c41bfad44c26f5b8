// Requests of applications that were written against MinIO.
import { execFile, type ChildProcess } from 'node:child_process';
import { hash } from 'node:crypto';
import { promisify } from 'node:util';

import { diffSnapshots } from '@daos/dfs/internal';
import { Keyspace } from '@daos/dfs/keyspace';
import { until } from '@daos/gurt/testing';

import { itWith } from '../../src/mounts.js';
import { TestGateway, createKey, type RawOptions } from '../../src/s3.js';
import { Bucket, alice, dfs, gateway, keys, local, outcome, read, s3, temp, useGateways } from './fixture.js';
import { signedFields } from './forms.js';
import { DENIED, acl, anonymous, setPolicy, statement } from './grants.js';
import { startMinio } from './minio_server.js';

const copyOf = (key: string, headers = {}): RawOptions => ({ headers: { 'x-amz-copy-source': `/${Bucket}/${key}`, ...headers } });

function deletionOf(key: string): RawOptions {
  const body = `<Delete><Object><Key>${key}</Key></Object></Delete>`;
  return { body, headers: { 'content-md5': hash('md5', body, 'base64') } };
}

async function post({ url }: TestGateway, fields: Record<string, string>): Promise<number> {
  const body = new FormData();
  for (const [name, value] of Object.entries(signedFields(local.key, { bucket: Bucket, ...fields }, []))) body.append(name, value);
  body.append('file', new Blob(['form']), 'name');
  return (await fetch(`${url}/${Bucket}`, { method: 'POST', body })).status;
}

async function run({ url }: TestGateway, line: string): Promise<string> {
  const USER = `${local.key.id}:${local.key.secret}`;
  const env = { PATH: process.env['PATH'], HOME: temp.work, MC_UPDATE: 'off', MC_HOST_s: url.replace('//', `//${USER}@`), USER };
  return (await promisify(execFile)('sh', ['-c', line], { env })).stdout;
}

/** What an application sees of a server. */
async function transcriptOf(server: TestGateway): Promise<string[]> {
  const tagged = { 'x-amz-tagging': 'kind=a%20b&x=y', 'x-amz-meta-color': 'blue', 'x-amz-storage-class': 'REDUCED_REDUNDANCY' };
  const requests: [string, RawOptions?][] = [
    ['PUT /a/1', { body: 'one' }],
    ['PUT //a/2', { body: 'two' }],
    ['PUT a//3', { body: '' }],
    ['PUT /', { body: '' }],
    ['GET /a/2'],
    ['PUT /copy', copyOf('/a/1')],
    ['DELETE /a/1?versionId='],
    ['POST ?delete', deletionOf('/a/2')],
    ['GET copy?versionId='],
    ['GET copy?v=1&v=2'],
    ['PUT c%2B%2B', { body: 'plus' }],
    ['PUT c%20%20', copyOf('c++')],
    ['PUT c%20%20', { body: 'space' }],
    ['PUT page.svg', copyOf('c++', { 'user-agent': 'MinIO (linux; x64) minio-js/8.0.0' })],
    ['GET page.svg'],
    ['PUT page.html', { body: 'page', headers: tagged }],
    ['GET page.html'],
  ];
  const lines: string[] = [];
  for (const [line, options] of requests) {
    const { status, headers, body } = await server.send(line.replace(' ', ` /${Bucket}/`), options);
    const content = line.startsWith('GET') ? [body, headers['content-type']?.split('/')[1], headers['x-content-type-options']] : [];
    lines.push([line, status, ...content].join(' '));
  }
  const curl = `curl -s --aws-sigv4 aws:amz:us-east-1:s3 -u "$USER" '${server.url}/${Bucket}/copy?v=2&v=1'`;
  lines.push(`form ${await post(server, { key: '/form' })}`, await run(server, curl));
  for (const filter of ['', '--tags "kind=a b"', '--metadata X-Amz-Meta-Color=blue'])
    lines.push(await run(server, `mc find s/${Bucket} ${filter}`));
  return lines;
}

describe('in place of MinIO, the gateway', () => {
  const children: ChildProcess[] = [];
  afterEach(() => children.splice(0).forEach((child) => child.kill('SIGKILL')));
  useGateways();

  itWith(
    'minio',
    'mc',
    'curl',
  )('gives the same responses', async () => {
    const minio = await startMinio(children);
    const expected = await transcriptOf(minio);
    expect(expected.slice(-2)).toEqual(Array(2).fill(`s/${Bucket}/page.html\n`));
    expect(await transcriptOf(gateway)).toEqual(expected);
    expect(await run(gateway, 'mc admin info s 2>&1 || true')).toContain('administration API');
  });

  it('applies policies and limits to a key without its leading slashes', async () => {
    await outcome('PUT secret/k', { body: 'x' });
    const key = await createKey(temp, '--bucket', `${Bucket}/open/`);
    expect([await outcome('PUT /open/k', { key, body: 'x' }), await outcome('GET /secret/k', { key })]).toEqual(['200', DENIED]);
    await expect(createKey(temp, '--bucket', `${Bucket}//open/`)).rejects.toThrow('--bucket');
    const fromOpen = { StringLike: { 's3:x-amz-copy-source': `${Bucket}/open/*` } };
    await setPolicy([statement('Deny', '*', 's3:*Object', '/secret/*'), statement('Deny', '*', 's3:PutObject', '/*', fromOpen)]);
    for (const line of ['GET /secret/k', 'PUT //secret/k', 'DELETE %2Fsecret/k', 'POST /secret/k?uploads'])
      expect(await outcome(line)).toBe(DENIED);
    for (const source of ['/secret/k', '/open/k']) expect(await outcome('PUT copy', copyOf(source))).toBe(DENIED);
    expect(await gateway.outcome('GET //secret/k', { headers: { host: `${Bucket}.s3.test` } })).toBe(DENIED);
    expect(await post(gateway, { key: '/secret/form' })).toBe(403);
    expect(String((await gateway.send(`POST /${Bucket}?delete`, deletionOf('/secret/k'))).body)).toContain('AccessDenied');
    expect(await keys()).toEqual(['open/k', 'secret/k']);
  });

  it('authorizes each reading of a plus sign in the source of a copy', async () => {
    await outcome('PUT c%2B%2B/k', { body: 'plus' });
    const key = await createKey(temp, '--bucket', `${Bucket}/c++/`);
    expect(await outcome('PUT c%2B%2B/copy', { key, ...copyOf('c++/k') })).toBe('200');
    const { UploadId } = await s3.createMultipartUpload({ Bucket, Key: 'parts' });
    expect(await outcome(`PUT parts?partNumber=1&uploadId=${UploadId}`, copyOf('c++/k'))).toBe('200');
    await setPolicy([statement('Deny', '*', 's3:PutObject', '/*', { StringLike: { 's3:x-amz-copy-source': `${Bucket}/c++/*` } })]);
    expect(await outcome('PUT copy', copyOf('c++/k'))).toBe(DENIED);
    await outcome('PUT c%20%20/k', { body: 'space' });
    await outcome('PUT copy', copyOf('c++/k'));
    expect(String(await read('copy'))).toBe('space');
  });

  itWith('curl')('refuses a parameter with two meanings, and a body that was signed as empty', async () => {
    expect(await outcome('GET ?prefix=a&prefix=b')).toBe('400 InvalidArgument');
    const upload = `echo x | curl -s --aws-sigv4 aws:amz:us-east-1:s3 -u "$USER" -T - ${gateway.url}/${Bucket}/k`;
    expect(await run(gateway, upload)).toContain('UNSIGNED-PAYLOAD');
  });

  it('lists metadata and tags only for those who may get them', async () => {
    await outcome('PUT k', { body: '', headers: { 'x-amz-tagging': 'a=green', 'x-amz-meta-a': 'blue', 'x-amz-meta-b&': 'red' } });
    const seenWith = async (...actions: string[]): Promise<string[]> => {
      await setPolicy([statement('Allow', 's3-alice', ['s3:ListBucket', ...actions], '*')]);
      const { body } = await gateway.send(`GET /${Bucket}?list-type=2&metadata=true`, { key: alice });
      return ['k', 'blue', 'green', 'red'].filter((text) => body.includes(`${text}<`));
    };
    expect(await seenWith()).toEqual(['k']);
    expect(await seenWith('s3:GetObject')).toEqual(['k', 'blue']);
    expect(await seenWith('s3:GetObject', 's3:GetObjectTagging')).toEqual(['k', 'blue', 'green']);
  });

  it('publishes only by policy with --ignore-public-acls', async () => {
    await outcome('PUT earlier', acl('public-read'));
    await outcome('PUT ?acl', acl('public-read'));
    const ignoring = await TestGateway.start(temp, local.key, ['--allow-anonymous', '--ignore-public-acls']);
    children.push(ignoring.child);
    const names = ['public-read', 'public-read-write', 'authenticated-read'];
    for (const name of names) {
      for (const path of ['', '-new', `/${name}`, `/${name}?acl`])
        expect(await ignoring.outcome(`PUT /${Bucket}${path}`, acl(name))).toBe('200');
    }
    expect(await ignoring.outcome(`PUT /${Bucket}/copy`, copyOf('earlier', acl('public-read').headers))).toBe('200');
    expect(await post(ignoring, { key: 'form', acl: 'public-read' })).toBe(204);
    for (const name of ['', 'earlier']) expect([await anonymous(name), await anonymous(name, {}, ignoring.url)]).toEqual([200, 403]);
    // Nothing was stored that another gateway would honor.
    for (const name of [...names, 'copy', 'form']) expect(await outcome(`GET ${name}`, { key: alice })).toBe(DENIED);
    expect(await gateway.outcome(`GET /${Bucket}-new`, { key: alice })).toBe(DENIED);
    await setPolicy([statement('Allow', '*', 's3:GetObject')]);
    await until(async () => (await anonymous('form', {}, ignoring.url)) === 200, 100);
  });

  it('keeps the age of a key when it is tagged, or the folder object above it is stored', async () => {
    const keyspace = await Keyspace.mount(dfs.container);
    const namedNs = async (key: string): Promise<bigint[]> => {
      const { info } = (await keyspace.open(key, { uid: 0, gid: 0, gids: [] }))!;
      return [info.ctimeNs, info.pathCtimeNs];
    };
    for (const Key of ['tmp/', 'tmp/old']) await s3.putObject({ Bucket, Key, Body: Buffer.alloc(0) });
    const since = await dfs.container.createSnapshot();
    const [[folderNs], before] = [await namedNs('tmp/'), await namedNs('tmp/old')];
    await s3.putObject({ Bucket, Key: 'tmp/', Body: Buffer.alloc(0) });
    expect((await namedNs('tmp/'))[0]).toBeGreaterThan(folderNs!);
    await s3.copyObject({ Bucket, Key: 'tmp/', CopySource: `${Bucket}/tmp/`, MetadataDirective: 'REPLACE' });
    await s3.putObjectAcl({ Bucket, Key: 'tmp/', ACL: 'private' });
    for (const Key of ['tmp/', 'tmp/old']) await s3.putObjectTagging({ Bucket, Key, Tagging: { TagSet: [{ Key: 'a', Value: 'b' }] } });
    await s3.deleteObject({ Bucket, Key: 'tmp/' });
    const after = await namedNs('tmp/old');
    await keyspace.close();
    expect(after.map(String)).toEqual(before.map(String));
    const range = { since, until: await dfs.container.createSnapshot(), signal: new AbortController().signal };
    expect(await diffSnapshots(dfs.container, range)).toContainEqual({ kind: 'modified', path: '/tmp/old' });
  });
});
