import type { Container } from '@daos/client';
import { DaosError } from '@daos/common';
import { DfsError, type Dfs, type DfsDirectory } from '@daos/dfs';

import { optionsLike } from '../src/filesystem/copy/container_model.js';
import { DfsFolder } from '../src/filesystem/copy/dfs_folder.js';

describe('a folder in a container, as the target of a copy', () => {
  it('gives a file that exists the new content and the new mode, the mode first', async () => {
    const done: string[] = [];
    const file = {
      xattrs: { list: async () => [] },
      changeAttributes: async ({ mode }: { mode: number }) => void done.push(`mode ${mode.toString(8)}`),
      write: async (data: Buffer) => void done.push(`write ${data.toString()}`),
      close: async () => void done.push('close'),
    };
    const existing = {
      writeFile: async (_name: Buffer, _data: Buffer, { exclusive }: { exclusive?: boolean }) => {
        if (exclusive) throw new DfsError('EEXIST', 'writeFile', '/f');
        done.push('write');
      },
      createFile: async () => undefined,
      openFile: async (_name: Buffer, { truncate }: { truncate?: boolean }) => {
        done.push(truncate ? 'empty' : 'open');
        return file;
      },
    };
    const folder = new DfsFolder({} as Dfs, existing as unknown as DfsDirectory, '/');
    await folder.storeFile(Buffer.from('f'), Buffer.from('new'), 0o600, 'exact');
    expect(done).toEqual(['empty', 'mode 600', 'write new', 'close']);
    done.length = 0;
    await (await folder.createFile(Buffer.from('f'), 0o640, 'exact')).close();
    expect(done).toEqual(['empty', 'mode 640', 'close']);
  });
});

describe('a container that is made for a copy', () => {
  const { signal } = new AbortController();
  const source = {
    getProps: async () => [
      { name: 'cksum', value: 3n },
      { name: 'cksum_size', value: 33_000n },
    ],
    getAcl: async () => ({ entries: ['A::OWNER@:r', 'A::bob@:r'], owner: 'alice@', group: 'team@' }),
    listAttrs: async () => [],
  };

  it('lets in whom the source lets in, and its owner write', async () => {
    expect(await optionsLike(source as unknown as Container, signal)).toEqual({
      props: { cksum: 'crc64', cksum_size: '33000', acl: 'A::OWNER@:rwdtTaAo,A::bob@:r', group: 'team@' },
      attrs: {},
    });
  });

  it('has the default access control list when that of the source may not be read', async () => {
    const secretive = { ...source, getAcl: () => Promise.reject(new DaosError('NO_PERM')) };
    expect((await optionsLike(secretive as unknown as Container, signal)).props).toEqual({ cksum: 'crc64', cksum_size: '33000' });
  });
});
