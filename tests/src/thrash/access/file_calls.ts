import { randomUUID } from 'node:crypto';
import type * as promises from 'node:fs/promises';
import { dirname, join } from 'node:path';

import type { Write } from './access.js';

export type FileSystem = Pick<typeof promises, 'open' | 'readFile' | 'rename' | 'rm' | 'mkdir' | 'readdir' | 'unlink' | 'link' | 'stat'>;

/** What a program does with files, below a mount point or through the library. */
export class FileCalls {
  private held: promises.FileHandle | undefined;

  constructor(
    private readonly fs: FileSystem,
    private readonly root: string,
  ) {}

  read(paths: readonly string[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(paths.map((path) => unlessAbsent(this.fs.readFile(join(this.root, path)))));
  }

  async write({ path, data, offset, mode, syncs }: Write): Promise<boolean> {
    const target = join(this.root, path);
    const written = mode === 'replace' ? `${target}.${randomUUID()}` : target;
    const file = await (mode === 'overwrite' ? unlessAbsent(this.fs.open(written, 'r+')) : this.fs.open(written, 'w'));
    if (!file) return false;
    try {
      await writeAll(file, data, offset);
      if (syncs) await file.sync();
    } finally {
      await file.close();
    }
    if (mode === 'replace') await this.fs.rename(written, target);
    if (syncs) await this.sync(dirname(path));
    return true;
  }

  async remove(path: string, syncs: boolean): Promise<void> {
    await unlessAbsent(this.fs.unlink(join(this.root, path)));
    if (syncs) await this.sync(dirname(path));
  }

  /** Durably. */
  async rename(from: string, to: string, { mayBeAbsent = false } = {}): Promise<void> {
    const renaming = this.fs.rename(join(this.root, from), join(this.root, to));
    await (mayBeAbsent ? unlessAbsent(renaming) : renaming);
    await this.sync(dirname(to));
  }

  async link(existing: string, path: string): Promise<void> {
    await this.fs.link(join(this.root, existing), join(this.root, path));
  }

  async countLinks(path: string): Promise<number> {
    return (await unlessAbsent(this.fs.stat(join(this.root, path))))?.nlink ?? 0;
  }

  async removeTrees(directories: readonly string[]): Promise<void> {
    for (const directory of directories) await this.fs.rm(join(this.root, directory), { recursive: true, force: true });
  }

  async sync(directory: string): Promise<void> {
    await using handle = await this.fs.open(join(this.root, directory));
    await handle.sync();
  }

  /** Not recursive, which in Node.js reports most errors as ENOENT. */
  async mkdir(path: string): Promise<void> {
    await this.fs.mkdir(join(this.root, path));
  }

  async list(directory: string): Promise<string[]> {
    const names = await unlessAbsent(this.fs.readdir(join(this.root, directory)));
    return (names ?? []).map((name) => join(directory, name));
  }

  async removeAll(): Promise<void> {
    for (const name of await this.fs.readdir(this.root)) await this.fs.rm(join(this.root, name), { recursive: true });
  }

  /** Keeps a file open until `release`. False if it does not exist. */
  async hold(path: string): Promise<boolean> {
    // The last one is still open if its mount was killed.
    await this.release().catch(() => undefined);
    this.held = await unlessAbsent(this.fs.open(join(this.root, path), 'r+'));
    return this.held !== undefined;
  }

  async readHeld(): Promise<Uint8Array | undefined> {
    return this.held && readToEnd(this.held);
  }

  async writeHeld(data: Uint8Array): Promise<void> {
    if (this.held) await writeAll(this.held, data, 0);
  }

  async release(): Promise<void> {
    const { held } = this;
    this.held = undefined;
    await held?.close();
  }
}

/** Linux returns the bytes before a failing page, and the error to the next read. Node's `readFile` takes that short read for the end. */
export async function readToEnd(file: promises.FileHandle): Promise<Buffer> {
  const parts: Buffer[] = [];
  for (let part = await file.readFile(); part.length > 0; part = await file.readFile()) parts.push(part);
  return Buffer.concat(parts);
}

async function writeAll(file: promises.FileHandle, received: Uint8Array, offset: number): Promise<void> {
  // The kernel splits a write at the pages of its buffer, which would tear a word unless that is aligned.
  const data = new Uint8Array(received);
  for (let done = 0; done < data.length;) done += (await file.write(data, done, data.length - done, offset + done)).bytesWritten;
}

async function unlessAbsent<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
