import type { ArrayLink, DaosObject, FileOp, SmallArray, Tx } from '@daos/client';
import { objectIdEquals, type Epoch, type ObjectId } from '@daos/common';

import { entryChange, entryFetchXattr, givenFields, type FoundEntry, type InodeChange } from '../entry.js';
import { DfsError, dfsCall } from '../error.js';
import { checkedChunkSize, checkDefaultClasses, checkInodeFields, classId, nowNs, permissions, type FileSystem } from '../file_system.js';
import { S_IFMT, S_ISVTX, isDirectory, isSymlink, type Inode } from '../layout.js';
import { changeNames } from '../namespace/change.js';
import { BrokenLinks, unlessGone, type Link } from '../namespace/link.js';
import { FileLink, findEntry } from '../namespace/lookup.js';
import { placeOf } from '../namespace/shared_inodes.js';
import { processUser } from '../process_user.js';
import { Access, requireAccess } from '../rules/access.js';
import { ACCESS_ACL } from '../rules/acl.js';
import { statOfInode, timeOfEpoch, type DfsStat } from '../stat.js';
import { XattrStore } from '../xattr.js';

/** Where an entry stands: the object of its folder and its name there. */
export interface EntryPlace {
  readonly folder: DaosObject;
  readonly name: Buffer;
  /** For messages. */
  readonly path: string;
  /** Hears the epoch at which the entry was made, changed or removed. */
  readonly onChanged?: (epoch: Epoch) => void;
}

/** Attributes that `setAttributes` changes. Times in Unix nanoseconds; atime is stored with the POSIX extension only. */
export interface AttributeChange {
  readonly mode?: number;
  readonly mtimeNs?: bigint;
  readonly atimeNs?: bigint;
  readonly uid?: number;
  readonly gid?: number;
  /** Files only. */
  readonly size?: bigint;
  /** Folders only: bytes per chunk of the files that are made in it from now on; `null`: as the container has it. */
  readonly chunkSize?: number | null;
  /** Folders only: object class of what is made in it from now on, as `S1`; `null`: as the container has it. */
  readonly class?: string | null;
}

export interface SetAttributesOptions {
  /**
   * Attributes that are recent enough for the caller. The result of a new mode or owner is made of them, and the commit is the only round
   * trip. What is stored does not depend on them.
   */
  readonly lastSeen?: DfsStat | undefined;
}

/**
 * An open file, folder or symlink. It goes by its object for data and by (folder, name) for attributes: after a rename
 * or removal by somebody else its attributes answer ENOENT.
 */
export abstract class DfsHandle {
  protected isClosed = false;

  constructor(
    protected readonly fs: FileSystem,
    private stands: EntryPlace,
    protected readonly opened: Inode,
  ) {}

  /** Where its inode stands. That changes when a file gets its second name. */
  get place(): EntryPlace {
    return this.stands;
  }
  get xattrs(): XattrStore {
    return new XattrStore(this.fs, this.place, this.oid);
  }

  get oid(): ObjectId {
    return this.opened.oid;
  }
  /** The inode as it was when this was opened. */
  get inode(): Inode {
    return this.opened;
  }
  get path(): string {
    return this.place.path;
  }
  /** The name that it was opened by. */
  get link(): Link {
    return { folder: this.place.folder, name: this.place.name, oid: this.oid };
  }

  /** An inode that is still being read may come later: what else there is to ask is asked meanwhile. */
  protected async statOf(inode: Inode | Promise<Inode>, _tx?: Tx, _small?: SmallArray): Promise<DfsStat> {
    return statOfInode(await inode, await inode);
  }
  protected async resize(_size: bigint): Promise<void> {
    const code = isDirectory(this.opened) || isSymlink(this.opened) ? 'EIO' : 'EINVAL';
    throw new DfsError(code, 'setattr', this.path, 'only a regular file can be truncated');
  }
  /** Called after a change was stored. */
  protected changed(_fields: InodeChange): void {
    // only folders keep what they hand on
  }

  /** Attributes now, all as of one moment. ENOENT when the name is gone or names another object. */
  stat(): Promise<DfsStat> {
    const read = async (tx: Tx): Promise<DfsStat> => {
      const { inode, small } = await this.ownEntry(tx, FileLink.STAT);
      return this.statFrom(inode, tx, small);
    };
    return unlessGone('stat', this.path, () => this.fs.read(read));
  }

  /** Attributes from an inode that was read, or is being read: no round trip but the one for size and times of the data. */
  async statFrom(inode: Inode | Promise<Inode>, tx?: Tx, small?: SmallArray): Promise<DfsStat> {
    const stat = await (tx ? this.statOf(inode, tx, small) : dfsCall('stat', this.path, () => this.statOf(inode, undefined, small)));
    this.fs.metrics?.count('STAT');
    return stat;
  }

  /** EACCES unless mode and ACL grant this process the `wanted` bits of access(2); EPERM for writing on a read-only mount. */
  async checkAccess(wanted: number, tx?: Tx): Promise<void> {
    if (wanted === 0) return;
    if (!tx) return unlessGone('access', this.path, () => this.fs.read((own) => this.checkAccess(wanted, own)));
    if (wanted & Access.WRITE) this.fs.requireWritable('access', this.path);
    const found = await this.ownEntry(tx);
    const { folder, name } = placeOf(this.fs, this.place, found);
    requireAccess(processUser(), { inode: found.inode, acl: await entryFetchXattr(folder, name, ACCESS_ACL, tx) }, wanted, this.path);
  }

  /** As `changeAttributes`; returns the attributes after the change. */
  setAttributes(change: AttributeChange, options: SetAttributesOptions = {}): Promise<DfsStat> {
    return unlessGone('setattr', this.path, () => this.whereItIs(() => this.setWhile([this.link], change, options)));
  }

  /** As `setAttributes`, of an entry that links lead to: `BrokenLinks` when they do not hold. */
  async setWhile(links: readonly Link[], change: AttributeChange, { lastSeen }: SetAttributesOptions = {}): Promise<DfsStat> {
    const fields = await this.prepare(change);
    const isKnown = lastSeen !== undefined && !needsLook(change);
    const look = (tx: Tx): Promise<DfsStat> => this.statOf(this.ownEntry(tx).then(({ inode }) => inode));
    return this.store(links, change, fields, isKnown ? () => Promise.resolve(lastSeen) : look);
  }

  /**
   * Changes attributes in one commit. A mode may not change the type (EINVAL) or carry the sticky bit
   * (ENOTSUP, unless the container has the POSIX extension). A size is applied first, so that an mtime given with it holds. ENOENT when the entry is gone.
   */
  changeAttributes(change: AttributeChange): Promise<void> {
    return unlessGone('setattr', this.path, () => this.whereItIs(() => this.changeWhile([this.link], change)));
  }

  /** As `changeAttributes`, of an entry that links lead to: `BrokenLinks` when they do not hold. */
  async changeWhile(links: readonly Link[], change: AttributeChange): Promise<void> {
    const fields = await this.prepare(change);
    await this.store(links, change, fields, () => (fields.mtimeNs === undefined ? Promise.resolve(undefined) : this.statOf(this.opened)));
  }

  chmod(mode: number): Promise<DfsStat> {
    return this.setAttributes({ mode });
  }

  utimes(mtimeNs: bigint): Promise<DfsStat> {
    return this.setAttributes({ mtimeNs });
  }

  async close(): Promise<void> {
    this.isClosed = true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.isClosed) await this.close();
  }

  /** Runs a change, and again when the file got its second name since it was opened: then its inode stands elsewhere. */
  private async whereItIs<T>(change: () => Promise<T>): Promise<T> {
    try {
      return await change();
    } catch (error) {
      if (!(error instanceof BrokenLinks)) throw error;
      const found = await this.ownEntry();
      if (!found.sharedId) throw error;
      this.stands = placeOf(this.fs, this.place, found);
      return change();
    }
  }

  /** Checks a change, and sets the size. The result is what is left to store in the inode. */
  private async prepare(change: AttributeChange): Promise<InodeChange> {
    this.fs.requireWritable('setattr', this.path);
    checkInodeFields(change, 'setattr', this.path);
    const { size, uid, gid, mtimeNs, atimeNs } = change;
    const mode = this.checkedMode(change.mode);
    const creation = this.checkedCreation(change);
    const { objectClass } = creation;
    if (objectClass) await dfsCall('setattr', this.path, async () => checkDefaultClasses(this.fs.container, objectClass));
    if (size !== undefined) await dfsCall('setattr', this.path, () => this.resize(size));
    return givenFields({ mode, ...creation, uid, gid, mtimeNs, atimeNs: this.fs.superblock.extension ? atimeNs : undefined });
  }

  /** `BrokenLinks` when the name is gone or names another object. */
  private async ownEntry(tx?: Tx, link?: ArrayLink): Promise<FoundEntry> {
    const found = await findEntry(this.fs, this.place.folder, this.place.name, tx, link);
    if (!found || !objectIdEquals(found.inode.oid, this.oid)) throw new BrokenLinks([this.link]);
    return found;
  }

  /** Stores fields in one commit. Returns the attributes that `look` has found before it, with the fields. An mtime needs a look at the data. */
  private async store<Stat extends DfsStat | undefined>(
    links: readonly Link[],
    change: AttributeChange,
    fields: InodeChange,
    look: (tx: Tx) => Promise<Stat>,
  ): Promise<Stat> {
    const stat = await dfsCall('setattr', this.path, async () => {
      if (Object.keys(fields).length === 0) return this.fs.read(look);
      return changeNames(this.fs, links, async (commit) => {
        const before = await look(commit.tx);
        const objectHlc = before?.content.epoch ?? 0n;
        // The stored ctime is shown with an mtime that was set, and must not be earlier than the last write by the servers' clocks.
        const [clockNs, writtenNs] = [nowNs(), objectHlc === 0n ? 0n : timeOfEpoch(objectHlc)];
        const changed = {
          ctimeNs: clockNs > writtenNs ? clockNs : writtenNs,
          ...(fields.mtimeNs === undefined ? {} : { objectHlc }),
          ...fields,
        };
        await entryChange(commit.tx, this.place.folder, this.place.name, changed);
        commit.alters(this.place);
        return before?.withFields(changed) as Stat;
      });
    });
    this.changed(fields);
    this.fs.metrics?.count(changeOp(change));
    return stat;
  }

  /** What a folder hands on to new entries. A file lies where its class and chunk size put it when it was made. */
  private checkedCreation({ chunkSize, class: name }: AttributeChange): Pick<InodeChange, 'chunkSize' | 'objectClass'> {
    if (chunkSize === undefined && name === undefined) return {};
    if (!isDirectory(this.opened)) {
      throw new DfsError('ENOTSUP', 'setattr', this.path, 'the chunk size and object class of an existing file cannot change');
    }
    return {
      ...(chunkSize === undefined ? {} : { chunkSize: checkedChunkSize(chunkSize ?? 0, 'setattr', this.path) }),
      ...(name === undefined ? {} : { objectClass: name === null ? 0 : classId(name) }),
    };
  }

  private checkedMode(mode: number | undefined): number | undefined {
    if (mode === undefined) return undefined;
    const bits = permissions(mode, 'chmod', this.path);
    const type = mode & S_IFMT;
    if (type !== 0 && type !== (this.opened.mode & S_IFMT)) throw new DfsError('EINVAL', 'chmod', this.path, 'the file type cannot change');
    if (mode & S_ISVTX) this.fs.requireExtension('chmod', this.path, 'sticky bits');
    return bits | (this.opened.mode & S_IFMT);
  }
}

/** Whether `setAttributes` reads the attributes for this change, whatever was last seen. */
export function needsLook({ size, mtimeNs, mode, uid, gid }: AttributeChange): boolean {
  return size !== undefined || mtimeNs !== undefined || (mode ?? uid ?? gid) === undefined;
}

/** What a change of one kind is called; any other is a SETATTR. */
const OP_OF_FIELD: Readonly<Record<string, FileOp>> = { mode: 'CHMOD', uid: 'CHOWN', gid: 'CHOWN', size: 'TRUNCATE' };

function changeOp(change: AttributeChange): FileOp {
  const [op = 'SETATTR', ...others] = new Set(Object.keys(change).map((field) => OP_OF_FIELD[field]));
  return others.length === 0 ? op : 'SETATTR';
}
