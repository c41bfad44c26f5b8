import { once } from 'node:events';
import { open, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { join, win32 } from 'node:path';

import { until } from '@daos/gurt/testing';

import { createKey, type RawOptions } from '../../src/s3.js';
import { Bucket, DATA, MIB, bob, dfs, gateway, outcome, s3, temp, useGateways } from './fixture.js';
import { DENIED, admit, anonymous, setPolicy, statement } from './grants.js';
import { readZip } from './zip_reader.js';

describe('the ZIP files of the gateway', () => {
  useGateways();

  const put = (...keys: string[]) =>
    Promise.all(keys.map((Key) => s3.putObject({ Bucket, Key, Body: Buffer.from(Key.endsWith('/') ? '' : 'data') })));
  const names = (...list: string[]): string => `names=${encodeURIComponent(JSON.stringify(list))}`;
  const unzip = async (query: string, options?: RawOptions) => {
    await writeFile(join(temp.work, 'got.zip'), (await gateway.send(`GET /${Bucket}?daos-zip&${query}`, options)).body);
    return readZip(join(temp.work, 'got.zip'));
  };
  const namesIn = async (query: string, options?: RawOptions) => (await unzip(query, options)).map(([name]) => name);
  const begin = async (): Promise<IncomingMessage> =>
    ((await once(gateway.begin(`GET /${Bucket}?daos-zip`).outgoing.end(), 'response')) as [IncomingMessage])[0];
  const sparse = async (path: string, size: number): Promise<void> => {
    await dfs.writeFile(path, '');
    await dfs.truncate(path, BigInt(size));
  };

  it('hold a directory or a selection, with empty directories and files of any size', async () => {
    await put('d/', 'd/a', 'd/a2', 'd/empty/', 'd/sub/ü', 'other');
    await Promise.all([dfs.writeFile('/d/large', DATA), dfs.writeFile('/d/nothing', '')]);
    expect(await unzip('prefix=d%2F')).toEqual([
      ['empty/', 0, ''],
      ['a', 4, 'data'],
      ['a2', 4, 'data'],
      ['large', 16 * MIB, Buffer.from(DATA.subarray(-32)).toString('latin1')],
      ['nothing', 0, ''],
      ['sub/ü', 4, 'data'],
    ]);
    expect(await namesIn(`prefix=d%2F&${names('a', 'sub/', 'sub/ü', 'a')}`)).toEqual(['a', 'sub/ü']);
    expect(await Promise.all([names('absent'), 'names=a', names()].map((query) => outcome(`GET ?daos-zip&${query}`)))).toEqual([
      '404 NoSuchKey',
      '400 InvalidArgument',
      '400 InvalidArgument',
    ]);
  });

  it('have no name that leaves its directory, and no two of the same name', async () => {
    const keys = [
      '..\\..\\up',
      '\\root',
      '%5Croot',
      'C:/drive',
      'c:relative',
      '.. /up',
      '%2E%2E /up',
      'a/.../b',
      'line\nfeed',
      '12:30 50%',
    ];
    for (const key of keys) await gateway.send(`PUT /${Bucket}/${key.split('/').map(encodeURIComponent).join('/')}`, { body: key });
    const entries = await unzip('');
    expect(entries.map(([, , content]) => content).sort()).toEqual(keys.sort());
    expect(new Set(entries.map(([name]) => name)).size).toBe(keys.length);
    for (const [name] of entries) {
      expect(name).not.toMatch(/[\\\n]|(^|\/)[. ]+(\/|$)/);
      expect(win32.resolve('D:\\out', name)).toMatch(/^D:\\out\\./);
    }
    expect(entries).toContainEqual(['12:30 50%', 9, '12:30 50%']);
  });

  it('hold only what the caller may list and read, and report what they leave out', async () => {
    await admit('A::s3-bob@:rt', bob);
    await put('d/open', 'd/private', 'd/denied', 'd/closed/k', 'elsewhere');
    await Promise.all([dfs.chmod('/d/private', 0o600), dfs.chmod('/d/closed', 0o700)]);
    expect(await setPolicy([statement('Deny', 's3-bob', 's3:GetObject', '/d/denied')])).toBe('204');
    expect(await namesIn('prefix=d%2F', { key: bob })).toEqual(['open']);
    expect(String((await gateway.send(`GET /${Bucket}?daos-zip&dry-run&prefix=d%2F`, { key: bob })).body)).toContain(
      '<Files>1</Files><Size>4</Size><Unreadable>2</Unreadable><FirstUnreadable>d/denied<',
    );
    const key = await createKey(temp, '--bucket', `${Bucket}/d/o`);
    expect(await namesIn('prefix=d%2Fo', { key })).toEqual(['open']);
    expect([
      await outcome('GET ?daos-zip&prefix=d%2F', { key }),
      await outcome(`GET ?daos-zip&prefix=d%2Fo&${names('private')}`, { key }),
      await anonymous('?daos-zip'),
    ]).toEqual([DENIED, '400 InvalidArgument', 403]);
  });

  it('are limited in number, and end with their connections', async () => {
    await sparse('/large', 1024 * MIB);
    const stalled = [await begin(), await begin(), await begin()];
    expect(await outcome('GET ?daos-zip&dry-run')).toBe('409 OperationAborted');
    for (const response of stalled) response.destroy();
    await until(async () => (await outcome('GET ?daos-zip&dry-run')) === '200', 100);
  });

  it('break the connection when a file can no longer be read', async () => {
    await sparse('/a', 256 * MIB);
    await put('b');
    await admit('A::s3-bob@:rt', bob);
    const { outgoing } = gateway.begin(`GET /${Bucket}?daos-zip`, { key: bob });
    const [response] = (await once(outgoing.end(), 'response')) as [IncomingMessage];
    await dfs.chmod('/b', 0o600);
    await expect(once(response.resume(), 'end')).rejects.toThrow('aborted');
  });

  it('use ZIP64 for a file of more than 4 GiB, and for those behind it', async () => {
    const size = 4096 * MIB + 5;
    await sparse('/huge', size);
    await put('last');
    const [path, zeros] = [join(temp.work, 'huge.zip'), Buffer.alloc(MIB)];
    await using file = await open(path, 'w');
    let offset = 0;
    for await (const chunk of (await begin()) as AsyncIterable<Buffer>) {
      if (!chunk.equals(zeros.subarray(0, chunk.length))) await file.write(chunk, 0, chunk.length, offset);
      offset += chunk.length;
    }
    await file.truncate(offset);
    expect(await readZip(path)).toEqual([
      ['huge', size, '\0'.repeat(32)],
      ['last', 4, 'data'],
    ]);
  }, 600_000);
});
