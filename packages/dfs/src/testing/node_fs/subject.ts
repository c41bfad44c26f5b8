import type { BigIntStats, Dir, Dirent, Stats } from 'node:fs';
import type * as NodeFs from 'node:fs/promises';

import type { Call } from './calls.js';

export type Fs = typeof NodeFs;

/** What a call returned or threw, without what legitimately differs between file systems. */
export type Outcome = { readonly value: unknown } | { readonly error: Readonly<Record<string, unknown>> };

/** Entries by their path below the root, with one character per byte. */
export type Tree = Record<string, Readonly<Record<string, unknown>>>;

/** The calls that read a tree. */
export interface TreeReader {
  lstat(path: Buffer, options: { bigint: true }): BigIntStats | Promise<BigIntStats>;
  readFile(path: Buffer, encoding: 'latin1'): string | Promise<string>;
  readlink(path: Buffer, encoding: 'latin1'): string | Promise<string>;
  readdir(path: Buffer, encoding: 'latin1'): string[] | Promise<string[]>;
}

/** One of the two file systems that are compared, with its open handles. */
export class Subject {
  private readonly handles = new Map<number, NodeFs.FileHandle>();

  constructor(
    private readonly fs: Fs,
    private readonly root: string,
    private readonly reader: TreeReader = fs,
  ) {}

  hasHandle(slot: number): boolean {
    return this.handles.has(slot);
  }

  async run(call: Call): Promise<Outcome> {
    const handle = call.name === 'open' || call.slot === undefined ? undefined : this.handles.get(call.slot);
    const target = handle ?? this.fs;
    // Without an await, so that a synchronous throw fails the test.
    const result = Reflect.apply(Reflect.get(target, call.name) as () => unknown, target, call.args.map(copyOf)) as Promise<unknown>;
    return result.then(
      async (value) => ({ value: await this.describe(call, value, handle) }),
      (error: unknown) => ({ error: describeError(error) }),
    );
  }

  async tree(): Promise<Tree> {
    const tree: Tree = {};
    const firstPathOf = new Map<bigint, string>();
    const visit = async (relative: string): Promise<void> => {
      const path = Buffer.concat([Buffer.from(this.root), Buffer.from(relative, 'latin1')]);
      const stat = await this.reader.lstat(path, { bigint: true });
      const sameAs = firstPathOf.get(stat.ino);
      firstPathOf.set(stat.ino, sameAs ?? relative);
      const content = stat.isFile() ? await this.reader.readFile(path, 'latin1') : undefined;
      const target = stat.isSymbolicLink() ? await this.reader.readlink(path, 'latin1') : undefined;
      tree[relative] = { ...describeStat(stat), sameAs, content, target };
      if (stat.isDirectory()) for (const name of (await this.reader.readdir(path, 'latin1')).sort()) await visit(`${relative}/${name}`);
    };
    await visit('');
    return tree;
  }

  /** Closes all handles and leaves an empty root. */
  async reset(): Promise<void> {
    for (const handle of this.handles.values()) await handle.close();
    this.handles.clear();
    await this.fs.rm(this.root, { recursive: true, force: true });
    await this.fs.mkdir(this.root, { recursive: true });
  }

  private async describe({ name, args, slot = 0 }: Call, value: unknown, handle: NodeFs.FileHandle | undefined): Promise<unknown> {
    switch (name) {
      case 'open':
        await this.handles.get(slot)?.close();
        this.handles.set(slot, value as NodeFs.FileHandle);
        return 'handle';
      case 'stat':
      case 'lstat':
        return describeStat(value as Stats);
      case 'statfs':
        return ['type', 'bsize', 'blocks', 'bfree', 'bavail', 'files', 'ffree'].map((field) => typeof Reflect.get(value as object, field));
      case 'utimes':
      case 'lutimes': {
        const stat = await (handle ? handle.stat() : this.fs[name === 'utimes' ? 'stat' : 'lstat'](args[0] as string));
        return [stat.atimeMs, stat.mtimeMs, stat.mtime.toISOString()];
      }
      case 'mkdtemp': {
        const { mode } = await this.fs.stat(value as string).catch(() => ({ mode: 'a name that is not UTF-8' }));
        await this.fs.rmdir(value as string);
        return [(value as string).replace(/[a-zA-Z0-9]{6}$/, 'XXXXXX'), mode];
      }
      case 'readdir':
        return Array.from(value as unknown[], describeEntry).sort();
      case 'opendir': {
        const entries = [];
        for await (const entry of value as Dir) entries.push(describeEntry(entry));
        return entries.sort();
      }
      default:
        return plain(value);
    }
  }
}

/** Reads fill their buffers, so each file system gets its own. */
function copyOf(value: unknown): unknown {
  return Buffer.isBuffer(value) ? Buffer.from(value) : Array.isArray(value) ? value.map(copyOf) : value;
}

function plain(value: unknown): unknown {
  if (Buffer.isBuffer(value)) return `Buffer ${value.toString('latin1')}`;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, plain(field)]));
}

/** The size and link count of a directory depend on the file system. */
function describeStat(stat: Stats | BigIntStats): Record<string, unknown> {
  const { mode, uid, gid, size, nlink, ino, mtimeMs } = stat;
  const types = [stat.isFile(), stat.isDirectory(), stat.isSymbolicLink(), typeof ino, typeof mtimeMs, 'mtimeNs' in stat].join();
  return { mode: mode.toString(8), uid, gid, types, ...(!stat.isDirectory() && { size, nlink }) };
}

function describeEntry(entry: unknown): string {
  if (typeof entry === 'string' || Buffer.isBuffer(entry)) return String(plain(entry));
  const dirent = entry as Dirent;
  return [plain(dirent.parentPath), dirent.name, dirent.isFile(), dirent.isDirectory(), dirent.isSymbolicLink()].join();
}

/** The wording of an error that Node raises itself is not compared, and neither is the random part of a temporary name. */
function describeError(error: unknown): Record<string, unknown> {
  const { name, code, errno, syscall, path, dest, message } = error as NodeJS.ErrnoException & { dest?: string };
  if (syscall === 'mkdtemp') return { code, errno, syscall, path: path?.slice(0, -6) };
  // Node leaves an empty path out of some errors.
  if (path === '' || dest === '') return { code, errno, syscall };
  return { code, errno, syscall, path: path?.toString(), dest, ...((errno ?? 0) < 0 ? { message } : { name }) };
}
