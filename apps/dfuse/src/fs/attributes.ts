import {
  decodeContainerLink,
  encodeContainerLink,
  encodeMountedObject,
  isEmptyDirectory,
  LINK_XATTR,
  MOUNT_OBJECT_XATTR,
  NAME_BYTES_MAX,
  needsLook,
  type AttributeChange,
  type DfsStat,
  type SetAttributesOptions,
  type XattrStore,
} from '@daos/dfs';
import { decodeByteText, encodeByteText, getLogger } from '@daos/gurt';

import { Opcode, SetAttrField } from '../protocol/opcodes.js';
import { attributesReply, ReplyWriter, spaceReply, type SpaceInfo } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Answer, Handler } from '../protocol/session.js';
import { ErrnoError } from './errno.js';
import type { Mounted } from './mounted.js';
import { isNameGone, statWithoutName, truncateWithoutName } from './nodes/nameless.js';
import type { Node } from './nodes/node_table.js';
import { isReservedXattr } from './own_xattrs.js';

const log = getLogger('dfuse');

const SECOND_NS = 1_000_000_000n;
const SPACE_KEPT_MS = 2000;
/** Asked for at each write, or by each `ls -l`; never stored. */
const NEVER_STORED = /^(security\.|system\.posix_acl_)/;
/** A new error each time would take longer than a small write. */
const NOT_STORED = new ErrnoError('ENODATA', 'security labels and POSIX ACLs are not stored');
/** Room for what the mount says of itself. */
const OWN_BYTES_MAX = 4096;
/** Of GETATTR: the kernel wants the size, for a `read` or an `lseek`. Not set for `fstat`. */
const OF_DESCRIPTOR = 1;
const XATTR_CREATE = 1;
const XATTR_REPLACE = 2;

/** Requests about attributes, extended ones among them, and about the space. */
export class AttributeRequests {
  private space: { readonly info: Promise<SpaceInfo>; readonly until: number } | undefined;

  constructor(private readonly mounted: Mounted) {}

  handlers(): [number, Handler][] {
    return [
      [Opcode.GETATTR, (request) => this.get(request)],
      [Opcode.SETATTR, (request) => this.set(request)],
      [Opcode.STATFS, () => this.statfs()],
      [Opcode.GETXATTR, (request) => this.getXattr(request)],
      [Opcode.LISTXATTR, (request) => this.listXattrs(request)],
      [Opcode.SETXATTR, (request) => this.setXattr(request)],
      [Opcode.REMOVEXATTR, (request) => this.removeXattr(request)],
    ];
  }

  private get(request: Request): Answer | Promise<Answer> {
    const { nodes } = this.mounted;
    const node = nodes.get(request.node);
    const forRead = (request.u32() & OF_DESCRIPTOR) !== 0 ? nodes.recent.forRead(node) : undefined;
    // valid for no time, so that `stat` asks again
    if (forRead) return attributesReply({ ino: node.ino, stat: forRead, isRemoved: node.isRemoved }, 0);
    const known = nodes.recent.of(node);
    // unless this mount has changed a folder's entries since, the kernel has a reason of its own to ask
    if (!known || known === node.recent) return this.ask(node, request);
    const look = nodes.recent.begin(known);
    nodes.recent.found(node, known.stat, look);
    return tell(node, known.stat, nodes.recent.leftMs(look));
  }

  private async ask(node: Node, { isFoundAgain }: Request): Promise<Answer> {
    const { nodes, caching } = this.mounted;
    const look = nodes.recent.begin();
    try {
      const stat = await nodes.stat(node);
      nodes.recent.found(node, stat, look);
      return tell(node, stat, caching.attributesMs);
    } catch (error) {
      nodes.recent.outdate(node);
      // the name has led to these attributes during the call
      if (isFoundAgain && node.openCount === 0 && node.lastStat?.isFile() && isNameGone(error)) return tell(node, node.lastStat, 0);
      const { stat, isRemoved } = await statWithoutName(nodes, node, error);
      return tell(node, stat, node.isGone ? 0 : caching.attributesMs, isRemoved);
    }
  }

  private async set(request: Request): Promise<Answer> {
    const { nodes, caching } = this.mounted;
    const node = nodes.get(request.node);
    const valid = request.u32();
    const isOfOpenFile = (valid & SetAttrField.FH) !== 0;
    const change = changeOf(request, valid);
    if (change.size !== undefined) node.cached = undefined;
    if (change.size !== undefined && !isOfOpenFile) await nodes.lostNames.check(node, request);
    const known = needsLook(change) ? undefined : nodes.recent.of(node);
    const look = nodes.recent.begin(known);
    try {
      const options = { lastSeen: known?.stat };
      const stat = await (node.parent ? this.setByName(node, change, options) : nodes.folder(node.id).setAttributes(change, options));
      nodes.recent.changed(node, stat, look);
      return tell(node, stat, known ? nodes.recent.leftMs(look) : caching.attributesMs);
    } catch (error) {
      nodes.recent.outdate(node);
      if (!isOfOpenFile || change.size === undefined || Object.keys(change).length > 1) throw error;
      await truncateWithoutName(nodes, node, change.size, error);
      const { stat, isRemoved } = await statWithoutName(nodes, node, error);
      return tell(node, stat, caching.attributesMs, isRemoved);
    } finally {
      if (!known) this.dropContent(node);
    }
  }

  /**
   * From the answer to SETATTR the kernel takes a new time of modification and keeps its cache, so it would never notice what others have written
   * before. Nobody waits for this: while it cuts a file, the kernel holds back the pages that it has to store before it drops them.
   */
  private dropContent(node: Node): void {
    const { surroundings, writesBack } = this.mounted.source;
    if (node.cachingCount === 0 || writesBack) return;
    surroundings
      .forgetContent(node.id)
      .catch((error: unknown) => log.warn(`failed to invalidate the kernel's cache of ${node.path}: ${String(error)}`));
  }

  private async setByName(node: Node, change: AttributeChange, options: SetAttributesOptions): Promise<DfsStat> {
    const { nodes } = this.mounted;
    // the commit sees to it that the name still leads to the node; a size is set before that
    const { opened } = await (change.size === undefined ? nodes.openAsSeen(node, 'rw') : nodes.open(node, 'rw'));
    try {
      const set = await nodes.byName(node, () => opened.setAttributes(change, options));
      const stat = await nodes.withStored(opened, change.size === 0n || options.lastSeen ? set : await nodes.confirmed(node, set));
      node.inode = { ...node.inode, mode: stat.mode };
      return stat;
    } finally {
      void opened.close().catch(() => undefined);
    }
  }

  private async statfs(): Promise<Answer> {
    const now = Date.now();
    if (!this.space || this.space.until < now) this.space = { info: this.querySpace(), until: now + SPACE_KEPT_MS };
    return spaceReply(await this.space.info, NAME_BYTES_MAX);
  }

  private async querySpace(): Promise<SpaceInfo> {
    const { tiers } = await this.mounted.source.pool.query();
    const sum = (pick: (tier: (typeof tiers)[number]) => number | bigint): number =>
      tiers.reduce((total, tier) => total + Number(pick(tier)), 0);
    return { totalBytes: sum((tier) => tier.totalBytes), freeBytes: sum((tier) => tier.freeBytes) };
  }

  private getXattr(request: Request): Promise<Answer> | Answer {
    const room = request.u32();
    request.skip(4);
    const name = decodeByteText(request.name());
    if (NEVER_STORED.test(name)) throw NOT_STORED;
    if (name === MOUNT_OBJECT_XATTR) return fitting(this.objectOf(request), room);
    if (isReservedXattr(name)) return this.getOwn(request.node, name, room);
    if (name === LINK_XATTR && this.isRoot(request)) return fitting(this.ownLink(), room);
    if (this.isHidden(request, name)) throw new ErrnoError('ENODATA', name);
    return this.readXattrs(request, (xattrs) => xattrs.get(name)).then((value) => fitting(value, room));
  }

  private async listXattrs(request: Request): Promise<Answer> {
    const room = request.u32();
    const names = (await this.readXattrs(request, (xattrs) => xattrs.list())).filter((name) => !this.isHidden(request, name));
    return fitting(encodeByteText(names.map((name) => `${name}\0`).join('')), room);
  }

  private async setXattr(request: Request): Promise<Answer> {
    const [length, flags] = [request.u32(), request.u32()];
    const name = decodeByteText(request.name());
    if (NEVER_STORED.test(name)) throw new ErrnoError('EOPNOTSUPP', name);
    this.checkChange(request, name);
    const value = request.data(length);
    const node = this.mounted.nodes.get(request.node);
    const isLink = name === LINK_XATTR && decodeContainerLink(value, node.path).type === 'POSIX' && node.folder !== undefined;
    if (isLink && node.folder && !(await isEmptyDirectory(node.folder)))
      throw new ErrnoError('EOPNOTSUPP', `${name} of a non-empty directory`);
    const options = { create: (flags & XATTR_CREATE) !== 0, replace: (flags & XATTR_REPLACE) !== 0 };
    await this.changeXattrs(request, (xattrs) => xattrs.set(name, value, options));
    node.isLink = isLink;
    return undefined;
  }

  private async removeXattr(request: Request): Promise<Answer> {
    const name = decodeByteText(request.name());
    this.checkChange(request, name);
    await this.changeXattrs(request, (xattrs) => xattrs.remove(name));
    return undefined;
  }

  private async getOwn(node: bigint, name: string, room: number): Promise<Answer> {
    // who only asks for the length is not to have anything done
    if (room === 0) return fitting(Buffer.alloc(OWN_BYTES_MAX), room);
    const value = await this.mounted.source.surroundings.ownXattr(node, name);
    if (value === undefined) throw new ErrnoError('ENODATA', name);
    return fitting(Buffer.from(value), room);
  }

  /** What leads to this container: its root says so itself. */
  private ownLink(): Buffer {
    const { pool, container } = this.mounted.source;
    return encodeContainerLink({ type: 'POSIX', pool: pool.uuid, container: container.uuid });
  }

  private objectOf({ node }: Request): Buffer {
    const { container, snapshot } = this.mounted.source;
    return encodeMountedObject({ container: container.uuid, oid: this.mounted.nodes.get(node).oid, snapshot });
  }

  /**
   * Attributes that a copy must not take along: an ACL that is stored but not enforced, and the link attribute of a directory, which would
   * turn the copy into a link to the original.
   */
  private isHidden({ node }: Request, name: string): boolean {
    return NEVER_STORED.test(name) || (name === LINK_XATTR && this.mounted.nodes.get(node).folder !== undefined);
  }

  /** What a mount says itself cannot be changed. */
  private checkChange(request: Request, name: string): void {
    if (isReservedXattr(name)) throw new ErrnoError('EPERM', name);
    if (name === LINK_XATTR && this.isRoot(request)) throw new ErrnoError('EINVAL', `${name} of a container's root`);
  }

  private isRoot({ node }: Request): boolean {
    return this.mounted.nodes.table.root.id === node;
  }

  private readXattrs<T>(request: Request, read: (xattrs: XattrStore) => Promise<T>): Promise<T> {
    const { nodes } = this.mounted;
    const node = nodes.get(request.node);
    return nodes.byName(node, () => nodes.changes.steadily(node, () => read(this.xattrsOf(request))));
  }

  private changeXattrs(request: Request, change: (xattrs: XattrStore) => Promise<void>): Promise<void> {
    const { nodes } = this.mounted;
    const node = nodes.get(request.node);
    const changing = nodes.byName(node, () => change(this.xattrsOf(request)));
    return nodes.recent.outdatedBy(node, changing);
  }

  private xattrsOf({ node: id }: Request): XattrStore {
    const { nodes } = this.mounted;
    const { parent, name, oid } = nodes.get(id);
    return parent?.folder ? parent.folder.xattrsOf(name, oid) : nodes.folder(id).xattrs;
  }
}

function tell(node: Node, stat: DfsStat, validMs: number, isRemoved = node.isRemoved): Answer {
  node.lastStat = stat;
  return attributesReply({ ino: node.ino, stat, isRemoved }, validMs);
}

/** What the caller has room for; without room only the length. */
function fitting(value: Uint8Array, room: number): Answer {
  if (room === 0) return new ReplyWriter(8).u32(value.length).bytes;
  if (value.length > room) throw new ErrnoError('ERANGE', `${value.length} bytes`);
  return value;
}

function changeOf(request: Request, valid: number): AttributeChange {
  request.skip(12);
  const size = request.u64();
  request.skip(8);
  const [atime, mtime] = [request.u64(), request.u64()];
  request.skip(8);
  const [atimeNs, mtimeNs] = [request.u32(), request.u32()];
  request.skip(4);
  const mode = request.u32();
  request.skip(4);
  const [uid, gid] = [request.u32(), request.u32()];
  const has = (field: number): boolean => (valid & field) !== 0;
  const timeOf = (seconds: bigint, ns: number, isNow: boolean): bigint =>
    isNow ? BigInt(Date.now()) * 1_000_000n : BigInt.asIntN(64, seconds) * SECOND_NS + BigInt(ns);
  return {
    ...(has(SetAttrField.MODE) && { mode: mode & 0o7777 }),
    ...(has(SetAttrField.UID) && { uid }),
    ...(has(SetAttrField.GID) && { gid }),
    ...(has(SetAttrField.SIZE) && { size }),
    ...(has(SetAttrField.ATIME) && { atimeNs: timeOf(atime, atimeNs, has(SetAttrField.ATIME_NOW)) }),
    ...(has(SetAttrField.MTIME) && { mtimeNs: timeOf(mtime, mtimeNs, has(SetAttrField.MTIME_NOW)) }),
  };
}
