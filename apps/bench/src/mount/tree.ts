import { mkdirSync, rmSync } from 'node:fs';
import { mkdir, open, stat, unlink, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsMount, type Dfs, type DfsFile } from '@daos/dfs';
import { fileXattr } from '@daos/native';

/** A file that is open for a workload. */
export interface OpenFile {
  read(into: Buffer, offset: number): Promise<number>;
  write(data: Buffer, offset: number): Promise<void>;
  /** With all that was written stored. */
  close(): Promise<void>;
}

/** Files and folders, by names relative to a folder of the workload's own. */
export interface Tree {
  makeFolder(name: string): Promise<void>;
  create(name: string): Promise<OpenFile>;
  open(name: string, access?: 'r' | 'rw'): Promise<OpenFile>;
  stat(name: string): Promise<void>;
  unlink(name: string): Promise<void>;
  /** Makes the next read ask whoever keeps the files, where that is possible. */
  forget(name: string): void;
  close(): Promise<void>;
}

/** A folder of this host, whatever shows it. */
export function hostTree(folder: string): Tree {
  const at = (name: string): string => join(folder, name);
  mkdirSync(folder, { recursive: true });
  return {
    makeFolder: async (name) => void (await mkdir(at(name))),
    create: async (name) => new HostFile(await open(at(name), 'wx')),
    open: async (name, access) => new HostFile(await open(at(name), access === 'rw' ? 'r+' : 'r')),
    stat: async (name) => void (await stat(at(name))),
    unlink: (name) => unlink(at(name)),
    forget: (name) => {
      try {
        fileXattr(Buffer.from(at(name)), 'user.dfuse.evict');
      } catch {
        // only dfuse knows that
      }
    },
    close: () => Promise.resolve(rmSync(folder, { recursive: true, force: true })),
  };
}

class HostFile implements OpenFile {
  constructor(private readonly file: FileHandle) {}

  async read(into: Buffer, offset: number): Promise<number> {
    return (await this.file.read(into, 0, into.length, offset)).bytesRead;
  }

  async write(data: Buffer, offset: number): Promise<void> {
    await this.file.write(data, 0, data.length, offset);
  }

  close(): Promise<void> {
    return this.file.close();
  }
}

/** A folder of a container, through the library. */
export async function containerTree(pool: string, label: string, folder: string): Promise<Tree> {
  const daos = await daosInit();
  const connected = await daos.poolConnect(pool);
  const container = await connected.contOpen(label, { mode: 'rw' });
  const dfs: Dfs = await dfsMount(container);
  const at = (name: string): string => `/${folder}/${name}`;
  await dfs.mkdir(`/${folder}`, { recursive: true });
  return {
    makeFolder: (name) => dfs.mkdir(at(name)),
    create: async (name) => wrapped(await dfs.open(at(name), { create: true, exclusive: true, access: 'rw' })),
    open: async (name, access = 'r') => wrapped(await dfs.open(at(name), { access })),
    stat: async (name) => void (await dfs.stat(at(name))),
    unlink: (name) => dfs.remove(at(name)).then(() => undefined),
    forget: () => undefined,
    close: async () => {
      await dfs.remove(`/${folder}`, { force: true });
      await dfs.umount();
      await daos.close();
    },
  };
}

function wrapped(file: DfsFile): OpenFile {
  return {
    read: (into, offset) => file.read(into, offset),
    write: (data, offset) => file.write(data, offset),
    close: () => file.close(),
  };
}
