import type { EntryAttributes } from '@daos/dfs';
import { LINK_XATTR } from '@daos/dfs/links';

import { SET_ID_BITS } from '../file_mode.js';
import { ACCESS_ACL_XATTR, isAclXattr, modeForOtherGroup, modeForOwner, modeWithoutAcl } from './access.js';
import { creationMode } from './dfs_folder.js';
import { pathOf, type ModePolicy, type NodeKind, type SourceFolder, type TreeFolder, type TreeNode } from './folder.js';

/** What the owner needs to fill a directory. */
const FILL_BITS = 0o700;
const SPECIAL_BITS = 0o7000;
/** The bits that `cp` passes on without `-p`. */
const CREATION_BITS: Readonly<Record<NodeKind, number>> = { file: 0o777, directory: 0o1777, symlink: 0o777, special: 0o7777 };

/**
 * What a copy takes from its source besides the content:
 * - `nothing`: as `cp -R`; a new entry gets the source's mode less the umask, an existing one keeps its own;
 * - `mode`: the permission bits;
 * - `all`: as `cp -a`; also owner, modification time, extended attributes, ACLs and hard links.
 */
export type Preserved = 'nothing' | 'mode' | 'all';

export interface MetadataOptions {
  readonly preserved: Preserved;
  /** Extended attributes are copied even when not all is preserved. */
  readonly copiesXattrs: boolean;
  /** Something that was asked for and that the target cannot store. */
  readonly onUnsupported: (path: string, what: string) => void;
  /** A difference that `cp` accepts too. */
  readonly onNotice: (path: string, what: string) => void;
  readonly onOwnerLost: () => void;
}

/** The metadata of one source entry. It is read before the content, so that a concurrent change shows as a newer time on the source. */
export class Metadata {
  private constructor(
    private readonly options: MetadataOptions,
    private readonly source: TreeNode,
    private readonly path: string,
    private readonly xattrs: ReadonlyMap<string, Uint8Array>,
    private readonly mtimeNs: bigint | undefined,
  ) {}

  static async read(from: SourceFolder, node: TreeNode, options: MetadataOptions): Promise<Metadata> {
    const isAll = options.preserved === 'all';
    const [xattrs, mtimeNs] = await Promise.all([
      isAll || options.copiesXattrs ? from.readXattrs(node) : from.readAcls(node),
      isAll ? from.modifiedNs(node) : undefined,
    ]);
    return new Metadata(options, node, pathOf(from, node.name), xattrs, mtimeNs);
  }

  get policy(): ModePolicy {
    return this.options.preserved === 'nothing' ? 'umask' : 'exact';
  }

  /** The mode while the copy is being written. It grants no more than the final one, except to the owner. */
  initialMode(existing: TreeNode | undefined): number {
    const { kind } = this.source;
    const mode = this.plainMode;
    const fill = kind === 'directory' ? FILL_BITS : 0;
    switch (this.options.preserved) {
      case 'nothing':
        return (mode & CREATION_BITS[kind]) | fill;
      case 'mode':
        return kind === 'directory' ? mode | fill : mode & ~SET_ID_BITS;
      case 'all':
        // Until the owner is set, the group bits would apply to another group.
        return kind === 'directory' ? ((existing?.mode ?? 0) & (mode | SPECIAL_BITS)) | fill : 0o600;
    }
  }

  /**
   * What `apply` would leave on a new file or symlink in a container, for a batch to store with the entry. Undefined when that depends on
   * the owner and group that the entry gets.
   */
  get ofNewLeaf(): EntryAttributes | undefined {
    const { preserved } = this.options;
    if (preserved === 'mode' && (this.plainMode & SET_ID_BITS) !== 0) return undefined;
    return this.preservedAttributes(0) ?? { ...creationMode(this.initialMode(undefined), this.policy), xattrs: this.copiedXattrs };
  }

  /** What `apply` would change on a new entry of `currentMode` in a container, which can store everything. Undefined unless all is preserved. */
  preservedAttributes(currentMode: number): EntryAttributes | undefined {
    const { source, mtimeNs } = this;
    if (mtimeNs === undefined) return undefined;
    return {
      ...creationMode(this.keptBits(currentMode) | source.mode, 'exact'),
      uid: source.uid,
      gid: source.gid,
      mtimeNs,
      xattrs: this.copiedXattrs,
    };
  }

  /** Reports the attributes that are left out on purpose. `isEmpty`: the source is a directory without entries. */
  reportOmitted(isEmpty: boolean): void {
    const copied = this.copiedXattrs;
    for (const key of this.xattrs.keys()) {
      if (copied.has(key)) continue;
      if (key !== LINK_XATTR) this.options.onNotice(this.path, describe(key));
      else if (isEmpty) this.options.onUnsupported(this.path, 'link to a container');
    }
  }

  /** Gives the finished copy its metadata. `isNew`: the entry did not exist before. `isEmpty`: the source is a directory without entries. */
  async apply(to: TreeFolder, name: Buffer, { isNew, isEmpty }: { readonly isNew: boolean; readonly isEmpty: boolean }): Promise<void> {
    const xattrs = this.copiedXattrs;
    this.reportOmitted(isEmpty);
    if (this.mtimeNs !== undefined) return this.applyAll(to, name, xattrs, this.mtimeNs);
    if (xattrs.size > 0) await this.writeXattrs(to, name, xattrs);
    if (isNew || this.options.preserved === 'mode') await this.completeMode(to, name);
  }

  private get copiedXattrs(): Map<string, Uint8Array> {
    const xattrs = new Map([...this.xattrs].filter(([key]) => this.options.preserved === 'all' || !isAclXattr(key)));
    // With the attribute, removing the copy through a mount would empty the linked container.
    if (this.source.kind === 'directory') xattrs.delete(LINK_XATTR);
    return xattrs;
  }

  /** As with cp, a directory keeps an inherited setgid bit, unless the source has special bits of its own. */
  private keptBits(currentMode: number): number {
    return this.source.kind === 'directory' && (this.source.mode & SPECIAL_BITS) === 0 ? currentMode & SPECIAL_BITS : 0;
  }

  private get plainMode(): number {
    return modeWithoutAcl(this.source.mode, this.xattrs.get(ACCESS_ACL_XATTR));
  }

  /** Takes back what was only needed to fill a directory, and adds the set-ID bits of a file. */
  private async completeMode(to: TreeFolder, name: Buffer): Promise<void> {
    const { source, plainMode } = this;
    const surplus = source.kind === 'directory' ? FILL_BITS & ~plainMode : 0;
    const setIds = source.kind !== 'directory' && this.options.preserved === 'mode' ? plainMode & SET_ID_BITS : 0;
    const copy = surplus + setIds === 0 ? undefined : await to.node(name);
    if (copy?.kind !== source.kind) return;
    const allowed = modeForOwner(setIds, source, copy);
    if (allowed !== setIds) this.options.onNotice(this.path, 'set-ID bit');
    await to.setMode(name, (copy.mode & ~surplus) | allowed);
  }

  /** In this order, because a new owner clears set-ID bits and capabilities, and writing attributes requires write permission. */
  private async applyAll(to: TreeFolder, name: Buffer, xattrs: Map<string, Uint8Array>, mtimeNs: bigint): Promise<void> {
    const { source, options } = this;
    const copy = await to.setOwner(name, source);
    // A device that was written to is not a copy.
    if (!copy) return;
    const hasGroup = copy.gid === source.gid;
    if (!hasGroup || copy.uid !== source.uid) options.onOwnerLost();
    for (const key of xattrs.keys())
      if (!hasGroup && isAclXattr(key) && xattrs.delete(key)) options.onUnsupported(this.path, describe(key));
    await to.removeAcls(name);
    const refused = await this.writeXattrs(to, name, xattrs);
    const mode = xattrs.has(ACCESS_ACL_XATTR) && !refused.includes(ACCESS_ACL_XATTR) ? source.mode : this.plainMode;
    const kept = this.keptBits(copy.mode);
    if (source.kind !== 'symlink') await to.setMode(name, kept | modeForOwner(hasGroup ? mode : modeForOtherGroup(mode), source, copy));
    if (!(await to.setModified(name, mtimeNs))) options.onUnsupported(this.path, 'modification time');
  }

  private async writeXattrs(to: TreeFolder, name: Buffer, xattrs: ReadonlyMap<string, Uint8Array>): Promise<string[]> {
    const refused = await to.writeXattrs(name, xattrs);
    for (const key of refused) this.options.onUnsupported(this.path, describe(key));
    return refused;
  }
}

function describe(xattr: string): string {
  return `${isAclXattr(xattr) ? 'POSIX ACL' : 'extended attribute'} ${xattr}`;
}
