import type { ArrayLink, Container, Tx } from '@daos/client';
import type { Epoch } from '@daos/common';

import type { Dfs } from '../dfs.js';
import { entryChange } from '../entry.js';
import { DfsError } from '../error.js';
import { nowNs, type FileSystem } from '../file_system.js';
import type { Inode } from '../layout.js';
import { dfsMount } from '../mount.js';
import { FileLink } from '../namespace/lookup.js';
import { Access, requireAccess, type User } from '../rules/access.js';
import { decodeAnnotation, encodeAnnotation, type KeyInfo, type Location } from './annotation.js';
import { BLOCK_BYTES, readBlocks, type Chunks } from './blocks.js';
import { FILE_FIELDS, Xattr, kindOf, type Entry } from './entries.js';
import { exposedMode, type Exposure } from './exposure.js';
import { parseKey, type KeyPath } from './key.js';
import { ListingPage, type ListRequest, type ListResult } from './listing.js';
import { NameIndex } from './name_index.js';
import { Paths, type Walk } from './paths.js';
import { Publisher, currentInfo, type Condition, type Publication } from './publish.js';
import { VersionReader } from './reader.js';
import { Remover } from './removal.js';
import { stage, type Staged } from './unnamed.js';
import type { Part, Upload } from './upload_records.js';
import { Uploads, type PartSource } from './uploads.js';

/** Content up to this size, and up to one chunk, is stored by the commit that names it. */
export const INLINE_BYTES_MAX = 256 * 1024;

/** One version of a key. Close it. */
export interface OpenKey {
  readonly info: KeyInfo;
  /** All of a small file that was opened with `isWhole`. */
  readonly content?: Buffer | undefined;
  /** A block is valid until the next one is requested. ESTALE when the version is gone. */
  read(offset: number, length: number): AsyncIterable<Buffer> | Iterable<Buffer>;
  close(): Promise<void>;
}

/** What was read of a key at an epoch. */
interface Version {
  readonly info: KeyInfo;
  readonly inode: Inode;
  readonly at: Epoch;
  readonly content: Buffer | undefined;
}

export interface PutRequest {
  /** The exact length of `data`, if it is known. If reading `data` throws, nothing is stored. */
  readonly size: number | undefined;
  /** A chunk is not used after the next one was requested. */
  readonly data: AsyncIterable<Uint8Array> | Buffer;
  /** Called when all data has been read. */
  readonly annotation: () => Uint8Array;
  readonly condition?: Condition | undefined;
  readonly exposure?: Exposure | undefined;
}

export interface AnnotateOptions {
  /** Also sets the modification time. */
  readonly setsTime: boolean;
  /** Changes the mode, which takes the owner of the file. */
  readonly exposure?: Exposure | undefined;
}

export interface CompleteRequest {
  /** Returns the parts to join, in order, or throws. It may be called more than once. */
  readonly select: (parts: readonly Part[]) => Promise<readonly Part[]>;
  /** Called after the last `select`, as is `exposure`. */
  readonly annotation: () => Uint8Array;
  readonly exposure?: () => Exposure | undefined;
  readonly condition?: Condition | undefined;
}

/**
 * The files of a container as an object store, on behalf of many users: see docs/keyspace.md. Refusals are `DfsError`s, and failures of
 * the store are `DaosError`s.
 */
export class Keyspace {
  private readonly fs: FileSystem;
  private readonly paths: Paths;
  private readonly publisher: Publisher;
  private readonly remover: Remover;
  private readonly uploads: Uploads;
  private readonly index: NameIndex;

  private constructor(private readonly dfs: Dfs) {
    const fs = (this.fs = dfs.fs);
    this.index = new NameIndex(fs);
    this.paths = new Paths(fs, this.index);
    this.publisher = new Publisher(fs);
    this.remover = new Remover(fs, this.paths);
    this.uploads = new Uploads(fs);
    fs.session.usesLease = true;
    if (fs.writable) fs.orphans.start();
  }

  /** The container stays the caller's. Throws what `dfsMount` throws. */
  static async mount(container: Container): Promise<Keyspace> {
    return new Keyspace(await dfsMount(container));
  }

  /** As the container was opened. */
  get isWritable(): boolean {
    return this.fs.writable;
  }

  /** When the file system was created, unless the root's time was set since. */
  get createdNs(): bigint {
    return this.dfs.root.inode.mtimeNs;
  }

  async rootUid(): Promise<number> {
    return (await this.paths.read((walk) => walk.root())).entry.inode.uid;
  }

  /** Undefined when the key does not exist. `isWhole`: the caller will read all of it, so a small file is read at once. */
  async open(key: string, user: User, { isWhole = false } = {}): Promise<OpenKey | undefined> {
    const path = parseKey(key);
    const found = await this.paths.read(async (walk) => {
      const { entry, location } = await find(walk, path, user, isWhole ? FileLink.CONTENT : FileLink.STAT);
      if (!entry) return undefined;
      requireAccess(user, entry, Access.READ, key);
      return this.readVersion(entry, location, walk.tx, isWhole);
    });
    return found && this.opened(found);
  }

  private async readVersion(entry: Entry, location: Location, tx: Tx, isWhole: boolean): Promise<Version | undefined> {
    const { fs } = this;
    const { inode } = entry;
    const array = kindOf(entry) === 'file' ? fs.openFileArray(inode, 'ro') : undefined;
    const known = isWhole ? entry.small?.content : undefined;
    const likelySize = isWhole && array && !known ? (decodeAnnotation(entry.annotation)?.size ?? 0) : 0;
    const content = likelySize > 0 && likelySize <= INLINE_BYTES_MAX ? Buffer.allocUnsafe(likelySize) : undefined;
    const [info] = await Promise.all([
      currentInfo(fs, location, entry, tx, array),
      content && array?.read({ idx: 0n, nr: BigInt(likelySize) }, content, { tx }),
    ]);
    return info && { info, inode, at: tx.epoch, content: known ?? (info.size === likelySize ? content : undefined) };
  }

  /** Stores a key atomically and durably. A key that ends in a slash is a directory, and has no data. */
  async put(key: string, user: User, { size, data, annotation, condition, exposure }: PutRequest): Promise<void> {
    const request = { path: parseKey(key), user, condition, exposure };
    if (request.path.isDirectory && size !== 0)
      throw new DfsError('EINVAL', 'put', key, 'a key that ends in "/" is a directory: it has no data');
    const store = async (source: Chunks): Promise<void> =>
      stage(this.fs, await this.parentFor(request), source, (staged) => this.publish(request, staged, annotation()));
    if (size === undefined || size > INLINE_BYTES_MAX) return store(Buffer.isBuffer(data) ? [data] : data);
    const content = Buffer.isBuffer(data) ? data : await collect(data, size);
    if (request.path.isDirectory) return this.paths.change((walk, change) => this.publisher.directory(walk, change, request, annotation()));
    const isStored = await this.paths.change(async (walk, change) => {
      const { directory } = await walk.to(request.path.parents, user, key);
      if (size > this.fs.chunkSizeOf(directory.entry.inode)) return false;
      await this.publisher.file(walk, change, request, content, annotation());
      return true;
    });
    if (!isStored) await store([content]);
  }

  /** Throws what `put` would throw because of the key, its permissions or the condition. */
  async checkPut(key: string, user: User, request: Pick<PutRequest, 'condition' | 'exposure'>): Promise<void> {
    await this.parentFor({ ...request, path: parseKey(key), user });
  }

  /** Replaces the annotation of a key, and binds it to the present content. Returns the key as it was; undefined when it does not exist. */
  async annotate(
    key: string,
    user: User,
    options: AnnotateOptions,
    update: (current: KeyInfo) => Uint8Array,
  ): Promise<KeyInfo | undefined> {
    const { setsTime, exposure } = options;
    const path = parseKey(key);
    return this.paths.change(async (walk, { tx }) => {
      const { entry, location } = await find(walk, path, user);
      if (!entry) return undefined;
      const { mode, uid } = entry.inode;
      const isOwner = user.uid === 0 || user.uid === uid;
      if (!exposure || !isOwner) requireAccess(user, entry, Access.WRITE, key);
      if (!isOwner && exposedMode(entry, exposure) !== mode)
        throw new DfsError('EACCES', 'chmod', key, `only uid ${uid} can change its mode`);
      const info = await currentInfo(this.fs, location, entry, tx);
      if (!info) return undefined;
      const value = encodeAnnotation(info, update(info));
      const [timeNs, newMode] = [nowNs(), exposedMode(entry, exposure)];
      // The age of a key counts from its ctime and those of its directories, so an annotation alone changes none of them.
      const ofFile = {
        ...(setsTime && { ctimeNs: timeNs, objectHlc: info.epoch }),
        ...(newMode !== mode && { ctimeNs: timeNs, mode: newMode }),
      };
      const fields = { ...(setsTime && { mtimeNs: timeNs }), ...(!path.isDirectory && ofFile) };
      await entryChange(tx, entry.holder, entry.dkey, fields, [[Xattr.annotation, value]]);
      return info;
    });
  }

  /** A key that does not exist is no error. */
  async remove(key: string, user: User, condition?: Condition): Promise<void> {
    return this.remover.remove({ path: parseKey(key), user, condition });
  }

  /**
   * Removes regular files, each as its user and many per commit, and returns the keys that are gone. Pass the other keys to `remove`, which
   * handles every case and reports why a key stays.
   */
  async removeFiles(users: ReadonlyMap<string, User>): Promise<Set<string>> {
    const removals = [...users].flatMap(([key, user]) => {
      try {
        const path = parseKey(key);
        return path.isDirectory ? [] : [{ path, user }];
      } catch (error) {
        if (error instanceof DfsError) return [];
        throw error;
      }
    });
    return this.remover.removeFiles(removals);
  }

  async list(user: User, request: ListRequest): Promise<ListResult> {
    return new ListingPage(this.fs, this.index, user, request).read(this.paths);
  }

  async createUpload(key: string, user: User, note: string): Promise<Upload> {
    const path = parseKey(key);
    if (path.isDirectory) throw new DfsError('EINVAL', 'upload', key, 'a key that ends in "/" is a directory: it has no data');
    return this.uploads.create(key, user.uid, note, await this.parentFor({ path, user }));
  }

  /** Undefined when the key has no such upload. EACCES unless it is the user's, or the user owns the root directory. */
  async findUpload(key: string, id: string, user: User): Promise<Upload | undefined> {
    const upload = await this.uploads.find(id);
    if (upload?.key !== key) return undefined;
    if (upload.uid === user.uid || (await this.managesUploads(user))) return upload;
    throw new DfsError('EACCES', 'upload', key, `the upload belongs to uid ${upload.uid}`);
  }

  /** Those that `findUpload` allows, in no order. */
  async listUploads(user: User): Promise<Upload[]> {
    const [uploads, seesAll] = await Promise.all([this.uploads.list(), this.managesUploads(user)]);
    return uploads.filter(({ uid }) => seesAll || uid === user.uid);
  }

  listParts(upload: Upload): Promise<Part[]> {
    return this.uploads.parts(upload);
  }

  putPart(upload: Upload, source: PartSource): Promise<void> {
    return this.uploads.putPart(upload, source, this.dfs.root.inode);
  }

  async completeUpload(upload: Upload, user: User, { select, annotation, condition, exposure }: CompleteRequest): Promise<void> {
    const request = { path: parseKey(upload.key), user, condition };
    await this.uploads.complete(upload, await this.parentFor(request), select, (staged) =>
      this.publish({ ...request, exposure: exposure?.() }, staged, annotation()),
    );
  }

  abortUpload(upload: Upload): Promise<void> {
    return this.uploads.abort(upload);
  }

  /** Runs `destroy` if there is no key, and refuses all changes meanwhile, for at most `timeoutMs`. ENOTEMPTY otherwise. */
  async whileEmpty(timeoutMs: number, destroy: () => Promise<void>): Promise<void> {
    await this.remover.closeIfEmpty(timeoutMs);
    try {
      await destroy();
    } catch (error) {
      // The mark expires by itself.
      await this.remover.reopen().catch(() => undefined);
      throw error;
    }
  }

  /** Frees ended uploads. True when there are unnamed files: those of dead clients are freed if this stays mounted for half a minute. */
  async sweep(): Promise<boolean> {
    if (!this.isWritable) return false;
    await this.uploads.sweep();
    return (await this.fs.orphans.list().next()).done !== true;
  }

  async close(): Promise<void> {
    await this.dfs.umount();
  }

  private opened({ info, inode, at, content }: Version): OpenKey {
    const close = info.size > BLOCK_BYTES ? this.fs.orphans.hold(info.oid) : () => Promise.resolve();
    const read: OpenKey['read'] = (offset, length) => {
      if (length === 0) return [];
      if (content) return [content.subarray(offset, offset + length)];
      const reader = new VersionReader(this.fs, this.fs.openFileArray(inode, 'ro'), info, at);
      return readBlocks(offset, length, (into, from) => reader.read(into, from));
    };
    return { info, content, read, close };
  }

  /** Fails before any data is stored if the commit would. Returns the directory that decides the class and chunk size. */
  private async parentFor(request: Publication): Promise<Inode> {
    return (await this.paths.read((walk) => this.publisher.target(walk, request))).directory.entry.inode;
  }

  private publish(request: Publication, staged: Staged, annotation: Uint8Array): Promise<void> {
    return this.paths.change((walk, change) => this.publisher.file(walk, change, request, staged, annotation));
  }

  private async managesUploads({ uid }: User): Promise<boolean> {
    return uid === 0 || uid === (await this.rootUid());
  }
}

async function find(walk: Walk, path: KeyPath, user: User, link?: ArrayLink): Promise<{ entry: Entry | undefined; location: Location }> {
  const { directory, above, missing } = await walk.to(path.parents, user, path.key);
  const entry = missing.length === 0 ? await walk.entry(directory, path.name, path.isDirectory ? undefined : FILE_FIELDS, link) : undefined;
  const isKey = entry && kindOf(entry) === (path.isDirectory ? 'directory' : 'file');
  return { entry: isKey ? entry : undefined, location: { key: path.key, above } };
}

/** `size` is the exact length of `data`. */
export async function collect(data: AsyncIterable<Uint8Array>, size: number): Promise<Buffer> {
  const content = Buffer.allocUnsafe(size);
  let length = 0;
  for await (const chunk of data) {
    content.set(chunk, length);
    length += chunk.length;
  }
  return content.subarray(0, length);
}
