import { constants } from 'node:fs';

import { Semaphore } from '@daos/gurt';

import type { Dfs } from '../dfs.js';
import { isDfsError } from '../error.js';
import { nowNs } from '../file_system.js';
import { DfsFile } from '../handles/file.js';
import type { DfsHandle } from '../handles/handle.js';
import { isDirectory, type Inode } from '../layout.js';
import { pathText, type PathLike } from '../name.js';
import type { OpenInode } from '../open_inodes.js';
import { ENTRY, TARGET } from '../path_walk.js';
import { processUmask } from '../process_user.js';
import { fieldsOf, prepareEdit, type Edit } from './attributes.js';
import { failure } from './errors.js';
import { absolute } from './paths.js';
import type { InodeStat } from './stats.js';

const { O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_DIRECTORY, O_NOFOLLOW } = constants;
const O_ACCMODE = O_WRONLY | O_RDWR;
const O_CLOEXEC = 0o2000000;
/** These hold for every file: nothing is cached, a write is durable when it returns, and a read does not change the access time. */
const ALWAYS_MET =
  constants.O_SYNC | constants.O_DSYNC | constants.O_DIRECT | constants.O_NOATIME | constants.O_NONBLOCK | constants.O_NOCTTY | O_CLOEXEC;
const SUPPORTED = O_ACCMODE | O_CREAT | O_EXCL | O_TRUNC | O_APPEND | O_DIRECTORY | O_NOFOLLOW | ALWAYS_MET;

/** An append is one transaction, so a larger one is split. */
const APPEND_BYTES_MAX = 1_048_576;
/** Each attempt but the first follows a concurrent rename. */
const EDIT_ATTEMPTS_MAX = 8;

/** A byte offset; undefined: the descriptor's own, which then advances. */
export type Position = number | bigint | undefined;

/** An open file or directory with the semantics of a Linux file descriptor. Its errors become Node's in `systemCall`. */
export class Descriptor {
  private offset = 0;
  /** Calls that use `offset` run in order, so that concurrent writes do not overwrite each other. */
  private readonly turn = new Semaphore(1);
  private readonly shared: OpenInode;
  private readonly release: () => Promise<void>;

  private constructor(
    readonly dfs: Dfs,
    private readonly handle: DfsHandle,
    private readonly flags: number,
  ) {
    this.shared = dfs.fs.openInodes.acquire(handle.place, handle.inode);
    this.release = dfs.fs.orphans.hold(handle.oid);
  }

  /** `open(2)`. `mode` is that of a new file. */
  static async open(dfs: Dfs, path: PathLike, flags: number, mode = 0): Promise<Descriptor> {
    const has = (bits: number): boolean => (flags & bits) === bits;
    if (flags & ~SUPPORTED) throw failure('ENOTSUP', `the open flags 0o${((flags & ~SUPPORTED) >>> 0).toString(8)} are not supported`);
    if (has(O_ACCMODE) || has(O_CREAT | O_DIRECTORY)) throw failure('EINVAL');
    const writes = (flags & (O_ACCMODE | O_TRUNC)) !== 0;
    const options = { access: writes ? 'rw' : 'r', truncate: has(O_TRUNC), follow: !has(O_NOFOLLOW) } as const;
    if (has(O_CREAT)) {
      const creation = { create: true, exclusive: has(O_EXCL), mode, umask: processUmask() };
      return new Descriptor(dfs, await dfs.open(absolute(path), { ...options, ...creation }), flags);
    }
    const { folder, name, found } = await dfs.entries.find(absolute(path), 'open', options.follow ? TARGET : ENTRY);
    if (name && !isDirectory(found.inode)) {
      if (has(O_DIRECTORY)) throw failure('ENOTDIR');
      // Linux refuses the open, whereas `Dfs` refuses the first write.
      if (writes) dfs.fs.requireWritable('open', pathText(path));
      return new Descriptor(dfs, await folder.openFound(name, found, options), flags);
    }
    if (writes) throw failure('EISDIR');
    return new Descriptor(dfs, name ? folder.child(folder.entryPlace(name, 'open'), found.inode) : folder.duplicate(), flags);
  }

  get inode(): Inode {
    return this.handle.inode;
  }

  async read(into: Uint8Array, position: Position): Promise<number> {
    const file = this.readable();
    if (position !== undefined) return file.read(into, position);
    return this.turn.run(async () => {
      const count = await file.read(into, this.offset);
      this.offset += count;
      return count;
    });
  }

  /** Everything from the offset on. */
  async readRest(): Promise<Buffer> {
    const file = this.readable();
    return this.turn.run(async () => {
      const content = await file.readRest(this.offset);
      this.offset += content.length;
      return content;
    });
  }

  /** As in Linux, O_APPEND overrides a position. */
  async write(bytes: Uint8Array, position: Position): Promise<void> {
    const file = this.writable('EBADF');
    if (bytes.length === 0) return;
    if (position !== undefined) await this.writeAt(file, bytes, position);
    else await this.turn.run(async () => (this.offset = await this.writeAt(file, bytes, this.offset)));
  }

  async truncate(size: number): Promise<void> {
    await this.writable('EINVAL').truncate(size);
  }

  /** After another client has renamed or removed the entry, mode and owner are the last ones seen. */
  async stat(): Promise<InodeStat> {
    await this.shared.locate(this.dfs.fs);
    return { oid: this.handle.oid, stat: await this.handle.statFrom(this.shared.inode) };
  }

  /** ESTALE after another client has renamed or removed the entry, which is where attributes are stored. */
  async edit(edit: Edit): Promise<void> {
    this.dfs.fs.requireWritable('setattr', this.handle.path);
    for (let attempts = 1; attempts <= EDIT_ATTEMPTS_MAX; attempts++) {
      const place = await this.shared.locate(this.dfs.fs);
      if (!this.shared.isLinked) return this.editUnlinked(edit);
      if (!place) break;
      const { inode } = this.shared;
      const entry = this.dfs.root.anyHandleOf(place, { inode, target: undefined }, 'r');
      try {
        return await entry.changeAttributes(await prepareEdit(this.dfs, edit, inode));
      } catch (error) {
        if (!isDfsError(error, 'ENOENT')) throw error;
      }
    }
    throw failure('ESTALE', 'another client has renamed or removed the file: open it again');
  }

  async close(): Promise<void> {
    await this.handle.close();
    this.dfs.fs.openInodes.release(this.shared);
    await this.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async editUnlinked(edit: Edit): Promise<void> {
    const { content } = await this.handle.statFrom(this.shared.inode);
    const { inode } = this.shared;
    const change = fieldsOf(edit, inode);
    const mode = change.mode === undefined ? inode.mode : (inode.mode & ~0o7777) | change.mode;
    const objectHlc = change.mtimeNs === undefined ? inode.objectHlc : (content.epoch ?? 0n);
    this.shared.inode = { ...inode, ...change, mode, objectHlc, ctimeNs: nowNs() };
  }

  /** Returns the offset after the last byte. Appends of other clients may come between the parts of a large one. */
  private async writeAt(file: DfsFile, bytes: Uint8Array, position: number | bigint): Promise<number> {
    if (!(this.flags & O_APPEND)) {
      await file.write(bytes, position);
      return Number(position) + bytes.length;
    }
    let end = 0;
    for (let done = 0; done < bytes.length; done += APPEND_BYTES_MAX) {
      const part = bytes.subarray(done, done + APPEND_BYTES_MAX);
      end = Number(await file.append(part)) + part.length;
    }
    return end;
  }

  private readable(): DfsFile {
    if (this.flags & O_WRONLY) throw failure('EBADF');
    if (!(this.handle instanceof DfsFile)) throw failure('EISDIR');
    return this.handle;
  }

  private writable(code: 'EBADF' | 'EINVAL'): DfsFile {
    if (!(this.flags & O_ACCMODE) || !(this.handle instanceof DfsFile)) throw failure(code);
    return this.handle;
  }
}
