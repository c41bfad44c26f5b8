import {
  PRIVATE_DKEY,
  integerKey,
  type ArrayLink,
  type ArrayObject,
  type DaosObject,
  type LeaseSession,
  type ObjectState,
} from '@daos/client';
import { readSmallArrays } from '@daos/client/internal';
import { isDaosError, objectIdEquals, objectIdToKey, type Epoch, type ObjectId } from '@daos/common';
import { LruMap } from '@daos/gurt';

import { directoryEpochs, modifiedEpochOf } from '../../directory_times.js';
import { entryFetchXattrs, type Xattrs } from '../../entry.js';
import type { FileSystem } from '../../file_system.js';
import { isDirectory, type Inode } from '../../layout.js';
import { Fields, lookUp } from '../../namespace/lookup.js';
import { NO_CONTENT } from '../cache/node.js';
import { CommitWriter } from './commit_writer.js';
import { reach } from './reach.js';
import {
  EAGER_XATTRS,
  fileContent,
  type Commit,
  type Committed,
  type Confirm,
  type Content,
  type EntryName,
  type ReadEntry,
} from './store.js';
import type { VfsStore } from './store.js';

const PAGE_NAMES = 512;
/** Open objects remember their layouts. */
const OPEN_OBJECTS_MAX = 1024;
const FIELDS = new Fields(EAGER_XATTRS, true);

/** The Vfs's store on a container with the DFS layout. */
export class ContainerStore implements VfsStore {
  readonly leases: LeaseSession;
  readonly superblockOid: ObjectId;
  private readonly objects = new LruMap<bigint, DaosObject>(OPEN_OBJECTS_MAX);
  private readonly arrays = new LruMap<bigint, ArrayObject>(OPEN_OBJECTS_MAX);
  private readonly writer = new CommitWriter(this);

  constructor(
    readonly fs: FileSystem,
    readonly rootInode: Inode,
  ) {
    this.leases = fs.container.leaseSession();
    this.superblockOid = fs.shared.oid;
  }

  object(oid: ObjectId): DaosObject {
    return opened(this.objects, oid, () => this.fs.openDirectoryObject(oid));
  }

  array(inode: Inode): ArrayObject {
    return opened(this.arrays, inode.oid, () => this.fs.openFileArray(inode, 'rw'));
  }

  get generation(): AbortSignal | undefined {
    return this.fs.container.generation?.signal;
  }

  get checksumChunkBytes(): number {
    return this.fs.container.checksumChunkBytes ?? 0;
  }

  chunkSizeOf(inode: Inode): number {
    return this.fs.chunkSizeOf(inode);
  }

  newOid(parent: Inode, isFile: boolean, name: Buffer | undefined): ObjectId | Promise<void> {
    this.fs.requireWritable('create', '');
    return this.fs.takeOid(parent, { isFile, name });
  }

  targetsOf(inode: Inode, offset: bigint, length: number): number[] {
    const chunkSize = BigInt(this.chunkSizeOf(inode));
    const chunk = offset / chunkSize;
    return this.leases.targetsOf(inode.oid, offset + BigInt(length) <= (chunk + 1n) * chunkSize ? integerKey(chunk + 1n) : undefined);
  }

  joinSession(): Promise<void> | undefined {
    return this.fs.orphans.join();
  }

  ownsOrphan(oid: ObjectId): Promise<boolean> {
    return this.fs.container.runTx((tx) => this.fs.orphans.isRecorded(tx, oid), { readOnly: true });
  }

  async isOrphan(file: ObjectId): Promise<boolean> {
    for await (const { oid } of this.fs.orphans.list()) if (objectIdEquals(oid, file)) return true;
    return false;
  }

  async isRevoked(): Promise<boolean> {
    try {
      await this.fs.container.counters();
      return false;
    } catch (error) {
      if (!isDaosError(error, 'NO_HDL', 'NONEXIST')) return false;
      // Other obstacles to a new handle, such as an exclusive open, pass.
      return !isDaosError(error.cause) || isDaosError(error.cause, 'NO_HDL', 'NO_PERM', 'NONEXIST', 'CONT_DESTROYING');
    }
  }

  async readEntries(directory: ObjectId, names: readonly Buffer[], link?: ArrayLink): Promise<ReadEntry[]> {
    return lookUp(this.object(directory), names, FIELDS, { shared: this.fs.shared, link });
  }

  async listNames(
    directory: ObjectId,
    anchor: Uint8Array | undefined,
    limit = PAGE_NAMES,
  ): Promise<{ names: Buffer[]; next: Uint8Array | undefined }> {
    const { items, next } = await this.object(directory).listDkeys(undefined, { limit, anchor });
    return { names: items.map((key) => Buffer.from(key)), next };
  }

  async readXattrs({ directory, name }: EntryName): Promise<Xattrs> {
    return entryFetchXattrs(this.object(directory), name);
  }

  contentOf(inode: Inode, state: ObjectState): Content {
    if (!isDirectory(inode)) return fileContent(this.array(inode).statOf(state));
    const groups = [...state.groups.values()];
    const epoch = groups.reduce((max, { maxEpoch }) => (maxEpoch > max ? maxEpoch : max), 0n);
    const kept = groups.find(({ privateValue }) => privateValue)?.privateValue;
    return { ...NO_CONTENT, epoch, modifiedEpoch: modifiedEpochOf(epoch, kept), isInFirstGroup: false };
  }

  async readContent(inode: Inode): Promise<Content> {
    if (!isDirectory(inode)) return fileContent({ ...(await this.array(inode).stat()), isInFirstGroup: false });
    return { ...NO_CONTENT, ...(await directoryEpochs(this.object(inode.oid), undefined)), isInFirstGroup: false };
  }

  async life(inode: Inode): Promise<{ born: Epoch; punched: Epoch }> {
    return isDirectory(inode) ? this.object(inode.oid).life(PRIVATE_DKEY) : this.array(inode).life();
  }

  async read(inode: Inode, into: Uint8Array, offset: bigint, removedAt?: Epoch): Promise<{ length: number; hasHoles: boolean }> {
    const [array, range] = [this.array(inode), { idx: offset, nr: BigInt(into.length) }];
    let hasHoles = false;
    const onHoles = (): void => void (hasHoles = true);
    const { bytesRead } = await (removedAt
      ? this.fs.beforeRemoval(array, removedAt, (tx) => array.read(range, into, { tx }))
      : array.read(range, into, { onHoles }));
    return { length: bytesRead, hasHoles };
  }

  readSmall(oids: readonly ObjectId[]): Promise<(Buffer | undefined)[]> {
    return readSmallArrays(this.fs.container, oids, this.fs.snapshot);
  }

  async sizeBefore(inode: Inode, removedAt: Epoch): Promise<bigint> {
    const array = this.array(inode);
    return this.fs.beforeRemoval(array, removedAt, async (tx) => {
      const size = await array.getSize({ tx });
      // A rollback punches a removed file again, which was not empty then, but gone.
      if (size === 0n) await array.read({ idx: 0n, nr: 1n }, Buffer.alloc(1), { tx, unlessDestroyed: true });
      return size;
    });
  }

  commit(commit: Commit): Promise<Committed> {
    return this.writer.commit(commit);
  }

  async write(inode: Inode, data: Uint8Array, offset: bigint, how?: Pick<Commit, 'isLeased' | 'isGranted'>): Promise<Epoch> {
    let last = 0n;
    const inSession = (epoch: Epoch): void => void (last = epoch > last ? epoch : last);
    const options = { inSession, session: how?.isLeased ? 'leased' : 'fenced', isGranted: how?.isGranted ?? false } as const;
    await this.array(inode).write({ idx: offset, nr: BigInt(data.length) }, data, options);
    return last;
  }

  async append(inode: Inode, data: Uint8Array, confirm?: Confirm): Promise<{ offset: bigint; epoch: Epoch }> {
    const array = this.array(inode);
    const checkGeneration = this.fs.generationCheck();
    const { tx, offset } = await this.fs.container.runTx(
      async (own) => {
        const idx = await array.getSize({ tx: own });
        await reach(this, inode, idx + BigInt(data.length));
        await array.write({ idx, nr: BigInt(data.length) }, data, { tx: own });
        await confirm?.();
        checkGeneration();
        return { tx: own, offset: idx };
      },
      { session: 'fenced', zeroCopy: true },
    );
    return { offset, epoch: tx.epoch };
  }

  async setSize(inode: Inode, size: bigint, signal?: AbortSignal, confirm?: Confirm): Promise<void> {
    const options = signal && { signal };
    const array = this.array(inode);
    await reach(this, inode, size);
    if (size > 0n || (await array.getSize()) > 0n) return array.setSize(size, { ...options, confirm });
    // Truncating an empty file changes nothing, but has to set its mtime.
    await this.fs.container.runTx(
      async (tx) => {
        await ((await array.getSize({ tx })) === 0n ? array.punch({ idx: 0n, nr: 1n }, { tx }) : array.setSize(0n, { tx }));
        await confirm?.();
      },
      { ...options, ...(confirm && { session: 'fenced' }) },
    );
  }
}

function opened<T extends object>(known: LruMap<bigint, T>, oid: ObjectId, open: () => T): T {
  const key = objectIdToKey(oid);
  let object = known.get(key);
  if (!object) known.set(key, (object = open()));
  return object;
}
