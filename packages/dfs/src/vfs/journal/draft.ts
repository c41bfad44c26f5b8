import type { ObjectId } from '@daos/common';

import { COMMIT_EPOCH, type InodeChange } from '../../entry.js';
import type { Inode } from '../../layout.js';
import { sharedIdOf } from '../../namespace/shared_inodes.js';
import type { Dentry, Node } from '../cache/node.js';
import { mayRaiseBound } from '../store/reach.js';
import type { Commit, EntryName, EntryPatch, EntryWrite, FileWrite, VfsStore } from '../store/store.js';
import { ROOT_ID } from '../types.js';
import type { Batch } from './batch.js';
import type { FileChange, Footprint, RecordChange } from './step.js';

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] extends readonly (infer Item)[] ? Item[] : T[Key] };

/**
 * A commit, made from the difference between the cache and a footprint. It is taken at once, because later operations go on changing the
 * cache. Only epochs are filled in when it is sent: those of the commits before it are known by then.
 */
export class Draft {
  readonly commit: Mutable<Pick<Commit, 'freed' | 'orphans' | 'links' | 'unchanged'>> = {
    freed: [],
    orphans: [],
    links: [],
    unchanged: [],
  };
  readonly entries: (readonly [EntryWrite, Node | undefined])[] = [];
  readonly patches: (readonly [EntryPatch, Node, before: Inode])[] = [];
  readonly files: (readonly [FileWrite, Node])[] = [];
  /** Files whose content it overwrites or removes. */
  private readonly overwritten: Node[] = [];
  /** The files and directories whose objects it modifies, and whether that counts for their mtime. */
  readonly modified = new Map<Node, boolean>();

  constructor(readonly footprint: Footprint) {
    for (const [dentry, before] of footprint.dentries) {
      if (!before.isReplaced || (!before.node && !dentry.node)) continue;
      const { node, isReference } = dentry;
      const after =
        node && (isReference ? { referenceTo: sharedIdOf(node.oid) } : { inode: node.inode, target: node.target, xattrs: node.xattrs });
      this.entries.push([{ before: idOf(before), after, ...nameOf(dentry) }, node]);
      this.modifies(dentry, true);
    }
    for (const [node, { record, file }] of footprint.nodes) {
      if (record) this.addRecord(node, record);
      if (file && node.state !== 'freed') this.addFile(node, file, record !== undefined && record.state === undefined);
    }
    for (const node of footprint.anchored) {
      const change = footprint.nodes.get(node)?.record;
      if (node.id !== ROOT_ID && (!change || change.state)) this.commit.links.push({ oid: node.oid, ...nameOf(change?.home ?? node.home) });
    }
  }

  get isEmpty(): boolean {
    const { entries, patches, files, commit } = this;
    return entries.length + patches.length + files.length + commit.freed.length + commit.orphans.length === 0;
  }

  /** Whether the sizes that its files had under their leases show that no bound has to be raised. */
  isWithinBounds(store: VfsStore): boolean {
    return this.files.every(([{ inode, isTruncated, extents }, node]) => {
      const size = isTruncated || node.contentAt === 0 ? 0n : (this.footprint.nodes.get(node)?.file?.size ?? 0n);
      const last = extents.at(-1);
      return !last || !mayRaiseBound(store, inode, size, last.offset + BigInt(last.data.length));
    });
  }

  /** After a lost lease, the commit must not replace what another client has written since. */
  toCommit({ isChecked, isLost }: Batch): Commit {
    const isLeased = !isChecked && !isLost;
    // A batch without leases may be changing the directory's names right now, and this one cannot wait for it.
    for (const node of isLeased ? this.modified.keys() : []) {
      if (node.directory?.batches.some((other) => other.isChecked)) this.modified.set(node, true);
    }
    return {
      ...this.commit,
      isLeased,
      isGranted: !isChecked,
      freed: isLeased ? this.commit.freed : this.commit.freed.map(({ inode }) => ({ inode, isInFirstGroup: false })),
      entries: this.entries.map(([entry, node]) => {
        const { after } = entry;
        return node && after && 'inode' in after ? { ...entry, after: { ...after, inode: this.withEpoch(after.inode, node) } } : entry;
      }),
      patches: this.patches.map(([patch, node]) => ({ ...patch, fields: this.withEpoch(patch.fields, node) })),
      files: this.files.map(([file]) => file),
      unchanged: [
        ...this.commit.unchanged,
        ...(isLost ? this.patches : []).map(([{ directory, name }, , inode]) => ({ directory, name, inode, xattrs: undefined })),
      ],
      untouched: isLost
        ? this.overwritten.filter((node) => !onlyAppends(node)).map(({ inode, content }) => ({ inode, epoch: content.epoch }))
        : [],
      keptTimes: [...this.modified].flatMap(([{ oid, content }, counts]) =>
        counts ? [] : [{ directory: oid, modifiedEpoch: content.modifiedEpoch }],
      ),
    };
  }

  /** An mtime that was set holds for the content as of this commit. */
  private withEpoch<T extends Inode | InodeChange>(fields: T, node: Node): T {
    return fields.objectHlc !== COMMIT_EPOCH || this.modified.has(node) ? fields : { ...fields, objectHlc: node.content.epoch };
  }

  private addRecord(node: Node, before: RecordChange): void {
    const { commit, footprint } = this;
    const { inode, state, oid } = node;
    if ((before.state === 'orphan') !== (state === 'orphan')) commit.orphans.push({ oid, isAdded: state === 'orphan' });
    const isMoved = state === 'linked' && footprint.dentries.get(node.home)?.isReplaced === true;
    // The link count of a shared inode is read, changed and written back.
    const isCounted = before.inode.linkCount !== inode.linkCount || (state !== 'linked' && !before.home.holder.owner);
    const readsXattrs = isMoved || before.readsXattrs;
    if (before.state === 'linked' && (isCounted || readsXattrs)) {
      commit.unchanged.push({ inode: before.inode, xattrs: readsXattrs ? before.xattrs : undefined, ...nameOf(before.home) });
    }
    if (state === 'freed') {
      if (before.state && before.state !== 'freed' && node.lease) commit.freed.push({ inode, isInFirstGroup: node.content.isInFirstGroup });
      if (before.state === 'linked' && node.lease && !node.directory) this.overwritten.push(node);
    } else if (state === 'linked' && !isMoved && before.fields.size > 0) {
      const fields = Object.fromEntries([...before.fields].map((field) => [field, inode[field]]));
      const xattrs = new Map([...before.xattrNames].map((name) => [name, node.xattrs.get(name)]));
      this.patches.push([{ oid, fields, xattrs, ...nameOf(node.home) }, node, before.inode]);
      this.modifies(node.home, false);
    }
  }

  private addFile(node: Node, file: FileChange, isNew: boolean): void {
    const { inode } = node;
    const isTruncated = file.isTruncated && !isNew;
    if (!isTruncated && file.extents.count === 0) return;
    this.files.push([{ inode, isTruncated, extents: file.extents.list(), appendedAt: file.isAppendOnly ? file.size : undefined }, node]);
    this.overwritten.push(node);
    this.modified.set(node, true);
  }

  private modifies({ holder: { owner } }: Dentry, counts: boolean): void {
    if (owner && owner.state !== 'freed') this.modified.set(owner, counts || this.modified.get(owner) === true);
  }
}

/** Appends go behind what others have written. That would hide it from the check of a later overwrite or removal. */
function onlyAppends(node: Node): boolean {
  return node.state !== 'freed' && node.batches.every((batch) => batch.nodes.get(node)?.file?.isAppendOnly !== false);
}

function nameOf({ holder, name }: Dentry): EntryName {
  return { directory: holder.oid, name };
}

function idOf({ node, isReference }: Pick<Dentry, 'node' | 'isReference'>): ObjectId | undefined {
  return node && (isReference ? sharedIdOf(node.oid) : node.oid);
}
