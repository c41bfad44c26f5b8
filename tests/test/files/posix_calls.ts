import { constants, type Stats } from 'node:fs';
import {
  appendFile,
  chmod,
  link,
  lstat,
  mkdir,
  open,
  readdir,
  readFile,
  rename,
  rmdir,
  symlink,
  truncate,
  unlink,
  type FileHandle,
} from 'node:fs/promises';

import type { Random } from '@daos/gurt';

/** Calls of a program on few names, also below folders and on files that it keeps open: for two file systems that are to answer the same. */

const KEPT = 3;
const OFFSETS = [0, 3, 5000, 1_048_570];
const NAMES = ['mkdir', 'mkdir', 'mkdir', 'rmdir', 'rmdir', 'unlink', 'rename', 'rename', 'rename', 'link', 'symlink', 'chmod'] as const;
const LOOKS = ['stat', 'list', 'content', 'append', 'truncate'] as const;
const OF_KEPT = ['keepFolder', 'keepFolder', 'keepFile', 'keepFile', 'write', 'read', 'fstat'] as const;
const KINDS = [...NAMES, ...LOOKS, ...OF_KEPT];

/** Below a folder that is kept open; below the top where none has that number. */
interface Path {
  readonly below: number;
  readonly names: string;
}

export interface Call {
  readonly serial: number;
  readonly kind: (typeof KINDS)[number];
  readonly path: Path;
  readonly to: Path;
  /** Of the open file or folder. */
  readonly slot: number;
  readonly offset: number;
}

export function randomCall(random: Random, serial: number): Call {
  const pick = <T>(all: readonly T[]): T => all[random.below(all.length)] as T;
  const path = (): Path => ({
    below: random.below(2 * KEPT),
    names: Array.from({ length: pick([1, 1, 1, 2, 2, 3]) }, () => pick(['a', 'b', 'c'])).join('/'),
  });
  return { serial, kind: pick(KINDS), path: path(), to: path(), slot: random.below(KEPT), offset: pick(OFFSETS) };
}

export class Caller {
  private readonly folders = new Map<number, FileHandle>();
  private readonly files = new Map<number, FileHandle>();

  private constructor(private readonly top: string) {}

  /** In a new folder. */
  static async in(top: string): Promise<Caller> {
    await mkdir(top);
    return new Caller(top);
  }

  /** The result, or the name of the error. */
  make(call: Call): Promise<unknown> {
    return this.answer(call).catch(({ code }: NodeJS.ErrnoException) => code);
  }

  async close(): Promise<void> {
    await Promise.all([...this.folders.values(), ...this.files.values()].map((handle) => handle.close()));
  }

  private async answer({ serial, kind, slot, offset, ...paths }: Call): Promise<unknown> {
    const [path, to] = [this.textOf(paths.path), this.textOf(paths.to)];
    const file = this.files.get(slot);
    const calls: Record<Call['kind'], () => Promise<unknown>> = {
      mkdir: () => mkdir(path),
      rmdir: () => rmdir(path),
      unlink: () => unlink(path),
      rename: () => rename(path, to),
      link: () => link(path, to),
      symlink: () => symlink('no/where', path),
      chmod: () => chmod(path, slot === 0 ? 0o2770 : 0o750),
      stat: async () => shown(await lstat(path)),
      list: async () => (await readdir(path)).sort(),
      content: async () => (await readFile(path, 'latin1')).replace(/\0+/g, ({ length }) => `(${length})`),
      append: () => appendFile(path, `${serial} `),
      truncate: () => truncate(path, offset),
      keepFolder: async () => keep(this.folders, slot, await open(path, constants.O_DIRECTORY)),
      keepFile: async () => keep(this.files, slot, await open(path, constants.O_CREAT | constants.O_RDWR)),
      write: async () => (await file?.write(`${serial} `, offset))?.bytesWritten,
      read: async () => file?.read(Buffer.alloc(20), 0, 20, offset),
      fstat: async () => file && shown(await file.stat()),
    };
    return calls[kind]();
  }

  private textOf({ below, names }: Path): string {
    const folder = this.folders.get(below);
    return `${folder ? `/proc/self/fd/${folder.fd}` : this.top}/${names}`;
  }
}

async function keep(handles: Map<number, FileHandle>, slot: number, handle: FileHandle): Promise<void> {
  await handles.get(slot)?.close();
  handles.set(slot, handle);
}

/** Sizes and link counts of folders differ between file systems. */
function shown(stats: Stats): unknown {
  return stats.isDirectory() ? { mode: stats.mode } : { mode: stats.mode, nlink: stats.nlink, size: stats.size };
}
