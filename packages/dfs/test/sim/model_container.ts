// What a container stores, as plain maps. It checks the conditions of every commit, also of those that claim to be covered by leases.
import { DaosError, objectIdEquals, objectIdToString, type Epoch, type ObjectId } from '@daos/common';
import { assert } from '@daos/gurt';

import { COMMIT_EPOCH } from '../../src/entry.js';
import { DfsError } from '../../src/error.js';
import { ROOT_NAME, S_IFDIR, isDirectory, type Inode } from '../../src/layout.js';
import { sharedName } from '../../src/namespace/shared_inodes.js';
import { effectiveTimes } from '../../src/stat.js';
import { Conflict, type Commit, type Content, type EntryName, type StoredEntry } from '../../src/vfs/store/store.js';

export const SUPERBLOCK: ObjectId = { hi: 0n, lo: 0n };
const NOTHING = { mtimeNs: 0n, ctimeNs: 0n, chunkSize: 0, objectClass: 0, uid: 0, gid: 0, valueLength: 0, objectHlc: 0n };
export const ROOT: Inode = { ...NOTHING, mode: S_IFDIR | 0o755, oid: { hi: 1n, lo: 0n } };

export const inodeOf = (mode: number, oid: ObjectId): Inode => ({ ...NOTHING, mode, oid });

type Stored = StoredEntry | { readonly referenceTo: ObjectId };

class ModelObject {
  readonly entries = new Map<string, Stored>();
  data: Buffer = Buffer.alloc(0);
  /** The data before the last punch. */
  past: Buffer = Buffer.alloc(0);
  epoch = 0n;
  modifiedEpoch = 0n;
  born = 0n;
  punched = 0n;

  modified(epoch: Epoch): void {
    this.epoch = this.modifiedEpoch = epoch;
    this.born ||= epoch;
  }

  write(offset: number, data: Uint8Array, epoch: Epoch): void {
    this.resize(Math.max(this.data.length, offset + data.length), epoch);
    this.data.set(data, offset);
  }

  resize(size: number, epoch: Epoch): void {
    this.data = Buffer.concat([this.data, Buffer.alloc(Math.max(0, size - this.data.length))], size);
    this.modified(epoch);
  }

  punch(epoch: Epoch): void {
    [this.past, this.data, this.born, this.punched, this.epoch, this.modifiedEpoch] = [this.data, Buffer.alloc(0), 0n, epoch, epoch, epoch];
    this.entries.clear();
  }
}

export class ModelContainer {
  readonly orphans = new Set<string>();
  /** Of the last modification. */
  epoch = 0n;
  private readonly objects = new Map<string, ModelObject>();

  constructor() {
    this.object(SUPERBLOCK).entries.set('/', { inode: ROOT, target: undefined, xattrs: new Map() });
  }

  object(oid: ObjectId): ModelObject {
    const key = objectIdToString(oid);
    if (!this.objects.has(key)) this.objects.set(key, new ModelObject());
    return this.objects.get(key) as ModelObject;
  }

  nextEpoch(): Epoch {
    return (this.epoch += 1n << 18n);
  }

  entry({ directory, name }: EntryName): StoredEntry | undefined {
    const stored = this.object(directory).entries.get(name.toString());
    if (!stored || 'inode' in stored) return stored;
    const shared = this.entry({ directory: SUPERBLOCK, name: sharedName(stored.referenceTo) });
    assert(shared, 'a hard link has its inode');
    return { ...shared, sharedId: stored.referenceTo };
  }

  content(oid: ObjectId): Content {
    const { data, epoch, modifiedEpoch } = this.object(oid);
    return { size: BigInt(data.length), epoch, modifiedEpoch, storedBytes: BigInt(data.length), isInFirstGroup: true };
  }

  /** A tree as text, with all that `stat` and `listxattr` show. */
  describe(at: EntryName = { directory: SUPERBLOCK, name: ROOT_NAME }, path = ''): string[] {
    const { inode, xattrs } = this.entry(at) as StoredEntry;
    const { data, modifiedEpoch, entries } = this.object(inode.oid);
    const times = effectiveTimes(inode, modifiedEpoch);
    const own = describeInode(path, { ...inode, ...times, nlink: inode.linkCount ?? 1 }, [...xattrs.keys()], data);
    return [
      own,
      ...[...entries.keys()].sort().flatMap((name) => this.describe({ directory: inode.oid, name: Buffer.from(name) }, `${path}/${name}`)),
    ];
  }

  commit(commit: Commit): Epoch {
    try {
      this.check(commit);
    } catch (error) {
      assert(!commit.isLeased, `exclusive leases keep the conditions of a commit true: ${String(error)}`);
      throw error;
    }
    const epoch = this.nextEpoch();
    const stamped = <T extends Partial<Inode>>(fields: T): T =>
      fields.objectHlc === COMMIT_EPOCH ? { ...fields, objectHlc: epoch } : fields;
    const kept = commit.keptTimes.map(({ directory, modifiedEpoch }) => {
      const object = this.object(directory);
      assert(!commit.isLeased || modifiedEpoch === object.modifiedEpoch, "the holder of a lease knows a directory's mtime");
      return [object, object.modifiedEpoch] as const;
    });
    for (const { directory, name, after } of commit.entries) {
      const object = this.object(directory);
      if (after) object.entries.set(name.toString(), 'inode' in after ? { ...after, inode: stamped(after.inode) } : after);
      else object.entries.delete(name.toString());
      object.modified(epoch);
    }
    for (const patch of commit.patches) {
      const before = this.entry(patch) as StoredEntry;
      const xattrs = new Map(
        [...new Map([...before.xattrs, ...patch.xattrs])].filter((one): one is [string, Buffer] => one[1] !== undefined),
      );
      this.object(patch.directory).entries.set(patch.name.toString(), {
        ...before,
        inode: { ...before.inode, ...stamped(patch.fields) },
        xattrs,
      });
      this.object(patch.directory).modified(epoch);
    }
    for (const [object, modifiedEpoch] of kept) object.modifiedEpoch = modifiedEpoch;
    for (const { inode, isTruncated, extents, appendedAt } of commit.files) {
      const object = this.object(inode.oid);
      const shift = appendedAt === undefined ? 0 : object.data.length - Number(appendedAt);
      assert(shift === 0 || !commit.isLeased, "the holder of a lease knows a file's size");
      if (isTruncated) object.punch(epoch);
      object.modified(epoch);
      for (const { offset, data } of extents) object.write(Number(offset) + shift, data, epoch);
    }
    for (const { inode } of commit.freed) this.object(inode.oid).punch(epoch);
    for (const { oid, isAdded } of commit.orphans) this.orphans[isAdded ? 'add' : 'delete'](objectIdToString(oid));
    this.checkTree();
    return epoch;
  }

  /** The data of a file, with `removedAt` as it was before that punch. */
  data(oid: ObjectId, removedAt?: Epoch): Buffer {
    const object = this.object(oid);
    if (removedAt && object.epoch !== removedAt) throw new DaosError('EP_OLD');
    return removedAt ? object.past : object.data;
  }

  private check({ entries, patches, links, unchanged, freed, untouched, isLeased }: Commit): void {
    for (const { directory, name, oid } of [...entries.map((entry) => ({ ...entry, oid: entry.before })), ...patches]) {
      const stored = this.object(directory).entries.get(name.toString());
      const held = stored && ('inode' in stored ? stored.inode.oid : stored.referenceTo);
      if (held && oid ? !objectIdEquals(held, oid) : held !== oid) throw new Conflict(`entry ${name.toString()}`);
    }
    for (const { inode, xattrs, ...at } of unchanged) {
      const found = this.entry(at);
      const isSame = found && (['mode', 'ctimeNs', 'mtimeNs'] as const).every((field) => found.inode[field] === inode[field]);
      const hasSameXattrs = !xattrs || [...xattrs].sort().join() === [...(found?.xattrs ?? [])].sort().join();
      if (!isSame || !hasSameXattrs || (found.inode.linkCount ?? 1) !== (inode.linkCount ?? 1))
        throw new Conflict(`attributes of ${at.name.toString()}`);
    }
    for (const { inode } of freed) {
      const removed = entries.filter(({ directory }) => objectIdEquals(directory, inode.oid)).map(({ name }) => name.toString());
      if ([...this.object(inode.oid).entries.keys()].some((name) => !removed.includes(name))) throw new DfsError('ENOTEMPTY', 'rmdir', '');
    }
    for (const { inode, epoch } of untouched) if (this.object(inode.oid).epoch > epoch) throw new Conflict('content');
    // A leased directory may have been renamed by another client. That it is still in the tree is checked afterwards.
    for (const link of isLeased ? [] : links) {
      if (!objectIdEquals(this.entry(link)?.inode.oid ?? SUPERBLOCK, link.oid)) throw new Conflict(`directory ${link.name.toString()}`);
    }
  }

  /** Every directory with entries is in the tree once, nothing in it is freed or an orphan, and link counts are right. */
  private checkTree(): void {
    const links = new Map<string, number>([[objectIdToString(SUPERBLOCK), 1]]);
    const queue = [ROOT.oid];
    links.set(objectIdToString(ROOT.oid), 1);
    for (const directory of queue) {
      for (const name of this.object(directory).entries.keys()) {
        const { inode, sharedId } = this.entry({ directory, name: Buffer.from(name) }) as StoredEntry;
        const key = objectIdToString(inode.oid);
        const { born, punched } = this.object(inode.oid);
        assert((punched === 0n || born === punched) && !this.orphans.has(key), `${name} leads to an object that was not freed`);
        assert(sharedId || !links.has(key), `${name} is the only link of its inode`);
        links.set(key, (links.get(key) ?? 0) + 1);
        if (isDirectory(inode)) queue.push(inode.oid);
      }
    }
    for (const [key, { entries }] of this.objects) assert(entries.size === 0 || links.has(key), 'no entry is outside the tree');
    for (const stored of this.object(SUPERBLOCK).entries.values()) {
      if ('inode' in stored)
        assert(links.get(objectIdToString(stored.inode.oid)) === (stored.inode.linkCount ?? 1), 'a link count is right');
    }
  }
}

export function describeInode(
  path: string,
  stat: { mode: number; nlink: number; mtimeNs: bigint; ctimeNs: bigint },
  xattrs: string[],
  data: Buffer,
): string {
  return `${path} ${stat.mode.toString(8)} ${stat.nlink} ${stat.mtimeNs} ${stat.ctimeNs} [${xattrs.sort().join()}] ${JSON.stringify(data.toString())}`;
}
