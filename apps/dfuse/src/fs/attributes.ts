import { LINK_XATTR, NAME_BYTES_MAX, decodeContainerLink, encodeContainerLink } from '@daos/dfs';
import { MOUNT_OBJECT_XATTR, encodeMountedObject } from '@daos/dfs/links';
import { ROOT_ID, type AttributeUpdate, type NodeId } from '@daos/dfs/vfs';
import { decodeByteText, encodeByteText, andThen } from '@daos/gurt';

import { Opcode, SetAttrField } from '../protocol/opcodes.js';
import { ReplyWriter, spaceReply } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Answer, Handler } from '../protocol/session.js';
import { isEmptyDirectory } from './directories.js';
import { ErrnoError, NO_ATTRIBUTE } from './errno.js';
import type { Mounted } from './mounted.js';
import { OWN_BYTES_MAX, isReservedXattr } from './own_xattrs.js';
import type { Space } from './space.js';

const SECOND_NS = 1_000_000_000n;
/** Asked for at each write, and never stored. */
const SECURITY_PREFIX = 'security.';
const XATTR_CREATE = 1;
const XATTR_REPLACE = 2;
const ACL_KILLS_SETGID = 1;

type Reply = Answer | Promise<Answer>;

/** Requests about attributes, extended attributes and free space. */
export class AttributeRequests {
  constructor(
    private readonly mounted: Mounted,
    private readonly space: Space,
  ) {}

  handlers(): [number, Handler][] {
    const { mounted } = this;
    const { vfs } = mounted;
    return [
      [
        Opcode.GETATTR,
        ({ node, thread }) => andThen(vfs.getAttributes(mounted.id(node), thread), (found) => mounted.attributesReply(found)),
      ],
      [Opcode.SETATTR, (request) => this.setAttributes(request)],
      [Opcode.STATFS, async () => spaceReply(await this.space.get(), NAME_BYTES_MAX)],
      [Opcode.GETXATTR, (request) => this.getXattr(request)],
      [Opcode.LISTXATTR, (request) => this.listXattrs(request)],
      [Opcode.SETXATTR, (request) => this.setXattr(request)],
      [Opcode.REMOVEXATTR, (request) => this.removeXattr(request)],
    ];
  }

  private setAttributes(request: Request): Reply {
    const { mounted } = this;
    const valid = request.u32();
    request.skip(4);
    const handle = request.u64();
    const file = valid & SetAttrField.FH ? mounted.files.get(handle)?.file : undefined;
    const setting = mounted.vfs.setAttributes(mounted.id(request.node), updateOf(request, valid), file);
    return andThen(setting, (found) => mounted.attributesReply(found));
  }

  private getXattr(request: Request): Reply {
    const size = request.u32();
    request.skip(4);
    const name = decodeByteText(request.name());
    if (name.startsWith(SECURITY_PREFIX)) throw NO_ATTRIBUTE;
    const { vfs, source } = this.mounted;
    const id = this.mounted.id(request.node);
    const { pool, container, snapshot } = source;
    if (name === MOUNT_OBJECT_XATTR)
      return fitting(encodeMountedObject({ container: container.uuid, oid: vfs.identify(id).oid, snapshot }), size);
    if (isReservedXattr(name)) return this.getOwn(request, name, size);
    if (name === LINK_XATTR && id === ROOT_ID)
      return fitting(encodeContainerLink({ type: 'POSIX', pool: pool.uuid, container: container.uuid }), size);
    return andThen(this.isHidden(id, name) ? undefined : vfs.getXattr(id, name), (value) => {
      if (!value) throw NO_ATTRIBUTE;
      return fitting(value, size);
    });
  }

  private listXattrs(request: Request): Reply {
    const size = request.u32();
    const id = this.mounted.id(request.node);
    return andThen(this.mounted.vfs.listXattrs(id), (names) =>
      fitting(encodeByteText(names.map((name) => (this.isHidden(id, name) ? '' : `${name}\0`)).join('')), size),
    );
  }

  private async setXattr(request: Request): Promise<Answer> {
    const { vfs, source, newLinks } = this.mounted;
    const [length, flags] = [request.u32(), request.u32()];
    const [more = 0] = source.surroundings.notifier.features().hasSetxattrFlags ? [request.u32(), request.u32()] : [];
    const name = decodeByteText(request.name());
    if (name.startsWith(SECURITY_PREFIX)) throw new ErrnoError('EOPNOTSUPP', name);
    const id = this.changeable(request, name);
    const { node } = request;
    const value = request.data(length);
    const isLink = name === LINK_XATTR && decodeContainerLink(value, name).type === 'POSIX' && vfs.identify(id).isDirectory;
    if (isLink && !(await isEmptyDirectory(vfs, id))) throw new ErrnoError('EOPNOTSUPP', `${name} of a non-empty directory`);
    const mode = {
      creates: (flags & XATTR_CREATE) !== 0,
      replaces: (flags & XATTR_REPLACE) !== 0,
      dropsSetgid: (more & ACL_KILLS_SETGID) !== 0,
    };
    await vfs.setXattr(id, name, value, mode);
    if (!isLink) return undefined;
    newLinks.add(id);
    // With cached attributes, `chdir` would send no request, and enter the directory instead of the container.
    await source.surroundings.notifier.forgetAttributes(node);
    return undefined;
  }

  private removeXattr(request: Request): Reply {
    const name = decodeByteText(request.name());
    return andThen(this.mounted.vfs.setXattr(this.changeable(request, name), name, undefined), () => undefined);
  }

  private async getOwn({ node, uid }: Request, name: string, size: number): Promise<Answer> {
    // A caller that only asks for the length is not to have anything done.
    if (size === 0) return fitting(Buffer.alloc(OWN_BYTES_MAX), size);
    // The list has the paths of all users.
    if (name.startsWith('user.dfuse.losses') && uid !== 0 && uid !== process.geteuid?.()) throw new ErrnoError('EACCES', name);
    const value = await this.mounted.source.surroundings.ownXattr(node, name);
    if (value === undefined) throw NO_ATTRIBUTE;
    return fitting(Buffer.from(value), size);
  }

  /** A copy must not take along the link attribute of a directory, which would turn it into a link to the original. */
  private isHidden(id: NodeId, name: string): boolean {
    return name.startsWith(SECURITY_PREFIX) || (name === LINK_XATTR && this.mounted.vfs.identify(id).isDirectory);
  }

  /** What a mount says of itself cannot be changed. */
  private changeable({ node }: Request, name: string): NodeId {
    const id = this.mounted.id(node);
    if (isReservedXattr(name)) throw new ErrnoError('EPERM', name);
    if (name === LINK_XATTR && id === ROOT_ID) throw new ErrnoError('EINVAL', `${name} of a container's root`);
    return id;
  }
}

/** The value if the caller has space for it; with a size of 0 only its length. */
function fitting(value: Uint8Array, size: number): Answer {
  if (size === 0) return new ReplyWriter(8).u32(value.length).bytes;
  if (value.length > size) throw new ErrnoError('ERANGE', `${value.length} bytes`);
  return value;
}

function updateOf(request: Request, valid: number): AttributeUpdate {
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
  const timeOf = (seconds: bigint, ns: number, isNow: boolean): bigint | 'now' =>
    isNow ? 'now' : BigInt.asIntN(64, seconds) * SECOND_NS + BigInt(ns);
  const update: { -readonly [Field in keyof AttributeUpdate]: AttributeUpdate[Field] } = {};
  if (has(SetAttrField.MODE)) update.mode = mode & 0o7777;
  if (has(SetAttrField.UID)) update.uid = uid;
  if (has(SetAttrField.GID)) update.gid = gid;
  if (has(SetAttrField.SIZE)) update.size = size;
  if (has(SetAttrField.ATIME)) update.atimeNs = timeOf(atime, atimeNs, has(SetAttrField.ATIME_NOW));
  if (has(SetAttrField.MTIME)) update.mtimeNs = timeOf(mtime, mtimeNs, has(SetAttrField.MTIME_NOW));
  return update;
}
