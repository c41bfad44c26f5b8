import type { Container, Tx } from '@daos/client';
import type { Epoch } from '@daos/common';
import { assert } from '@daos/gurt';

import type { Dfs } from '../dfs.js';
import { DfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import type { Inode } from '../layout.js';
import { dfsMount } from '../mount.js';
import { FileLink } from '../namespace/lookup.js';
import { Access, requireAccess, type User } from '../rules/access.js';
import { annotateKey, type AnnotateOptions } from './annotate.js';
import { decodeAnnotation, type KeyInfo } from './annotation.js';
import { BLOCK_BYTES, readBlocks, type Chunks } from './blocks.js';
import type { CacheBudget } from './cache/cache_budget.js';
import { cachedKey } from './cache/cached_key.js';
import { KeyCache } from './cache/key_cache.js';
import { kindOf, type Entry } from './entries.js';
import type { Exposure } from './exposure.js';
import { parseKey } from './key.js';
import { ListingPage, type ListRequest, type ListResult } from './listing.js';
import { NameIndex } from './name_index.js';
import { Paths } from './paths.js';
import { Publisher, type Condition, type Publication } from './publish.js';
import { VersionReader } from './reader.js';
import { Remover } from './removal.js';
import { Renamer, type RenameRequest } from './rename.js';
import { stage, type Staged } from './unnamed.js';
import type { Part, Upload } from './upload_records.js';
import { Uploads, type PartSource } from './uploads.js';
import { changeWithCopy } from './versions/copies.js';
import { Deleter, type Deleted, type Deletion } from './versions/deletion.js';
import { findVersion } from './versions/find.js';
import { VersionPage, type VersionListRequest, type VersionListResult } from './versions/listing.js';
import { setVersioning, versioningOf, type VersioningStatus } from './versions/status.js';
import { NULL_VERSION } from './versions/version_id.js';

/** Content up to this size, and up to one chunk, is stored by the commit that names it. */
export const INLINE_BYTES_MAX = 256 * 1024;

/** One version of a key. Close it. */
export interface OpenKey {
  readonly info: KeyInfo;
  /** All of a small file that was opened with `isWhole`, or is cached. It must not be modified. */
  readonly content?: Buffer | undefined;
  /** A block is valid until the next one is requested. ESTALE when the version is gone. */
  read(offset: number, length: number): AsyncIterable<Buffer> | Iterable<Buffer>;
  close(): Promise<void>;
}

export interface KeyOpenOptions {
  /** The caller will read all of it, so a small file is read at once. */
  readonly isWhole?: boolean;
  /** The caller will read none of it. */
  readonly isInfoOnly?: boolean;
  /** By default the latest version. */
  readonly versionId?: string | undefined;
  /** A delete marker is returned, without data. By default it counts as absent. */
  readonly findsMarker?: boolean;
}

/** What was read of a key at an epoch. */
interface Version {
  readonly info: KeyInfo;
  readonly inode: Inode;
  readonly at: Epoch;
  readonly content: Buffer | undefined;
  readonly current: { readonly entry: Entry; readonly above: readonly Entry[] } | undefined;
}

export interface KeyspaceOptions {
  /** Mounts this snapshot, which is read-only. */
  readonly snapshot?: Epoch;
  /** Keys that are read repeatedly are kept within it, except for those of a snapshot. A container handle can have one such keyspace. */
  readonly cache?: CacheBudget | undefined;
}

export interface PutRequest extends Pick<Publication, 'proposedId'> {
  /** The exact length of `data`, if it is known. If reading `data` throws, nothing is stored. */
  readonly size: number | undefined;
  /** A chunk is not used after the next one was requested. */
  readonly data: AsyncIterable<Uint8Array> | Buffer;
  /** Called when all data has been read. */
  readonly annotation: () => Uint8Array;
  readonly condition?: Condition | undefined;
  readonly exposure?: Exposure | undefined;
}

export interface CompleteRequest extends Pick<Publication, 'proposedId'> {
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
  private readonly deleter: Deleter;
  private readonly uploads: Uploads;
  private readonly index: NameIndex;
  private readonly cache: KeyCache | undefined;

  private constructor(
    private readonly dfs: Dfs,
    budget: CacheBudget | undefined,
  ) {
    const fs = (this.fs = dfs.fs);
    const leases = budget && !fs.isSnapshot ? fs.container.readerLeaseSession?.() : undefined;
    this.cache = budget && leases && new KeyCache(fs, leases, budget);
    this.index = new NameIndex(fs, this.cache);
    this.paths = new Paths(fs, this.index);
    this.publisher = new Publisher(fs);
    this.remover = new Remover(fs, this.paths);
    this.deleter = new Deleter(fs, this.paths, this.publisher, this.remover);
    this.uploads = new Uploads(fs);
    fs.session.usesLease = true;
    if (fs.writable) fs.orphans.start();
  }

  /** The container stays the caller's. Throws what `dfsMount` throws. */
  static async mount(container: Container, { cache, ...options }: KeyspaceOptions = {}): Promise<Keyspace> {
    return new Keyspace(await dfsMount(container, options), cache);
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

  /** Undefined for a keyspace that has never kept versions. */
  async versioning(): Promise<VersioningStatus | undefined> {
    return (await this.paths.read(versioningOf))?.status;
  }

  /** It applies to the next operation of every client. From the first call on, clients before 0.7.0 cannot mount the container. */
  setVersioning(status: VersioningStatus): Promise<void> {
    return this.paths.change((walk, change) => setVersioning(walk, change, status), false);
  }

  /** Undefined when the key, or that version of it, does not exist. */
  async open(
    key: string,
    user: User,
    { isWhole = false, isInfoOnly = false, versionId, findsMarker = false }: KeyOpenOptions = {},
  ): Promise<OpenKey | undefined> {
    const { fs } = this;
    const path = parseKey(key);
    const cache = versionId === undefined ? this.cache : undefined;
    const cached = cache && cachedKey(cache, path, user);
    // Data that is not cached has to be read at an epoch at which a target has seen this version.
    if (cached && (cached.content || isInfoOnly)) return openedInMemory(cached.info, isInfoOnly ? undefined : cached.content);
    const found = await this.paths.read(async (walk): Promise<Version | undefined> => {
      const { tx } = walk;
      let content: Buffer | undefined;
      // The likely content of a small file is read together with its size.
      const readAhead = async (entry: Entry): Promise<void> => void (content = await readSmall(fs, entry, tx));
      const link = isWhole ? FileLink.CONTENT : FileLink.STAT;
      const version = await findVersion(fs, walk, { path, user, versionId, link, readAhead: isWhole ? readAhead : undefined });
      if (!version || (version.info.version?.isMarker && !findsMarker)) return undefined;
      const { entry, info, above } = version;
      if (!info.version?.isMarker) requireAccess(user, entry, Access.READ, key);
      const current = above && !path.isDirectory && info.version?.id !== NULL_VERSION ? { entry, above } : undefined;
      return { info, inode: entry.inode, at: tx.epoch, content: content?.length === info.size ? content : undefined, current };
    });
    if (cache && found?.current && (isInfoOnly || found.info.size <= INLINE_BYTES_MAX)) {
      const { entry, above } = found.current;
      cache.missed(entry, isInfoOnly ? 0 : found.info.size);
      for (const directory of above) cache.missed(directory);
    }
    return found && this.opened(found);
  }

  /**
   * Stores a key atomically and durably. A key that ends in a slash is a directory, and has no data. Returns the ID of the version, where
   * the keyspace keeps versions.
   */
  async put(key: string, user: User, { size, data, annotation, condition, exposure, proposedId }: PutRequest): Promise<string | undefined> {
    const { fs, paths, publisher } = this;
    const request = { path: parseKey(key), user, condition, exposure, proposedId };
    if (request.path.isDirectory && size !== 0)
      throw new DfsError('EINVAL', 'put', key, 'a key that ends in "/" is a directory: it has no data');
    const store = async (source: Chunks): Promise<string | undefined> =>
      stage(fs, await this.parentFor(request), source, (staged) => this.publish(request, staged, annotation()));
    if (size === undefined || size > INLINE_BYTES_MAX) return store(Buffer.isBuffer(data) ? [data] : data);
    const content = Buffer.isBuffer(data) ? data : await collect(data, size);
    if (request.path.isDirectory) return paths.change((walk, change) => publisher.directory(walk, change, request, annotation()));
    const stored = await changeWithCopy(fs, paths, async (walk, change, copy) => {
      const { directory } = await walk.to(request.path.parents, user, key);
      if (size > fs.chunkSizeOf(directory.entry.inode)) return undefined;
      return { versionId: await publisher.file(walk, change, request, { data: content, annotation: annotation() }, copy) };
    });
    return stored ? stored.versionId : store([content]);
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
    const path = parseKey(key);
    return this.paths.change((walk, { tx }) => annotateKey(this.fs, walk, tx, { ...options, path, user, update }));
  }

  /** A key or version that does not exist is no error. When the latest version is removed by its ID, the one before it becomes current. */
  async remove(
    key: string,
    user: User,
    condition?: Condition,
    version: Pick<Deletion, 'versionId' | 'sparesLatest' | 'ownsHistory'> = {},
  ): Promise<Deleted | undefined> {
    return this.deleter.delete({ path: parseKey(key), user, condition, ...version });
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

  /** Atomic, and never replaces anything. False when the source does not exist. EXDEV when it has to be copied and deleted instead. */
  rename(user: User, request: RenameRequest): Promise<boolean> {
    return new Renamer(this.fs, this.paths, this.publisher, this.remover).rename(user, request);
  }

  async list(user: User, request: ListRequest): Promise<ListResult> {
    return new ListingPage(this.fs, this.index, user, request, this.cache).read(this.paths);
  }

  /** Without versioning, each key has the one version `null`. */
  async listVersions(user: User, request: VersionListRequest): Promise<VersionListResult> {
    return new VersionPage(this.fs, this.index, this.paths, user, request).read();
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

  /** Returns what `put` returns. */
  async completeUpload(
    upload: Upload,
    user: User,
    { select, annotation, condition, exposure, proposedId }: CompleteRequest,
  ): Promise<string | undefined> {
    const request = { path: parseKey(upload.key), user, condition, proposedId };
    return this.uploads.complete(upload, await this.parentFor(request), select, (staged) =>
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
    this.cache?.close();
    await this.dfs.umount();
  }

  private opened({ info, inode, at, content }: Version): OpenKey {
    if (content) return openedInMemory(info, content);
    const close = info.size > BLOCK_BYTES ? this.fs.orphans.hold(info.oid) : () => Promise.resolve();
    const read: OpenKey['read'] = (offset, length) => {
      if (length === 0) return [];
      const reader = new VersionReader(this.fs, this.fs.openFileArray(inode, 'ro'), info, at);
      return readBlocks(offset, length, (into, from) => reader.read(into, from));
    };
    return { info, read, close };
  }

  /** Fails before any data is stored if the commit would. Returns the directory that decides the class and chunk size. */
  private async parentFor(request: Publication): Promise<Inode> {
    return (await this.paths.read((walk) => this.publisher.target(walk, request))).directory.entry.inode;
  }

  private publish(request: Publication, data: Staged, annotation: Uint8Array): Promise<string | undefined> {
    return changeWithCopy(this.fs, this.paths, (walk, change, copy) =>
      this.publisher.file(walk, change, request, { data, annotation }, copy),
    );
  }

  private async managesUploads({ uid }: User): Promise<boolean> {
    return uid === 0 || uid === (await this.rootUid());
  }
}

function openedInMemory(info: KeyInfo, content: Buffer | undefined): OpenKey {
  const read: OpenKey['read'] = (offset, length) => {
    assert(content, 'a key that was opened for its information is not read');
    return length === 0 ? [] : [content.subarray(offset, offset + length)];
  };
  return { info, content, read, close: () => Promise.resolve() };
}

/** As much as the annotation says that the file has, if that is little. */
async function readSmall(fs: FileSystem, entry: Entry, tx: Tx): Promise<Buffer | undefined> {
  if (entry.small?.content) return entry.small.content;
  const likelySize = kindOf(entry) === 'file' ? (decodeAnnotation(entry.annotation)?.size ?? 0) : 0;
  if (likelySize === 0 || likelySize > INLINE_BYTES_MAX) return undefined;
  const content = Buffer.allocUnsafe(likelySize);
  await fs.openFileArray(entry.inode, 'ro').read({ idx: 0n, nr: BigInt(likelySize) }, content, { tx });
  return content;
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
