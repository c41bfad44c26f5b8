import { open, rename, truncate, unlink, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

import type { Dfs, DfsFile } from '@daos/dfs';

/** One interface to the files of a container, with at most one file open for reading. Paths are relative. Errors have a `code`. */
export interface FileUser {
  open(path: string): Promise<void>;
  read(offset: number, length: number): Promise<Buffer>;
  size(): Promise<number>;
  close(): Promise<void>;
  /** Opens an existing file, writes to it, and closes it. */
  write(path: string, offset: number, data: Uint8Array): Promise<void>;
  truncate(path: string, size: number): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
}

/** Reads from an offset until a read returns nothing. */
export async function readToEnd(user: Pick<FileUser, 'read'>, offset: number, pieceBytes: number): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for (let at = offset, piece; (piece = await user.read(at, pieceBytes)).length > 0; at += piece.length) pieces.push(piece);
  return Buffer.concat(pieces);
}

export function libraryUser(dfs: Dfs): FileUser {
  let file: DfsFile;
  return {
    open: async (path) => void (file = await dfs.open(`/${path}`)),
    async read(offset, length) {
      const into = Buffer.alloc(length);
      return into.subarray(0, await file.read(into, offset));
    },
    size: async () => Number(await file.size()),
    close: () => file.close(),
    async write(path, offset, data) {
      await using written = await dfs.open(`/${path}`, { access: 'w' });
      await written.write(data, offset);
    },
    async truncate(path, size) {
      await using written = await dfs.open(`/${path}`, { access: 'w' });
      await written.truncate(size);
    },
    rename: (from, to) => dfs.rename(`/${from}`, `/${to}`),
    remove: async (path) => void (await dfs.remove(`/${path}`)),
  };
}

export function mountUser(root: string): FileUser {
  let file: FileHandle;
  return {
    open: async (path) => void (file = await open(join(root, path))),
    async read(offset, length) {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, offset);
      return buffer.subarray(0, bytesRead);
    },
    size: async () => (await file.stat()).size,
    close: () => file.close(),
    async write(path, offset, data) {
      await using written = await open(join(root, path), 'r+');
      await written.write(data, 0, data.length, offset);
    },
    truncate: (path, size) => truncate(join(root, path), size),
    rename: (from, to) => rename(join(root, from), join(root, to)),
    remove: (path) => unlink(join(root, path)),
  };
}
