import { LINK_XATTR, S_IFDIR, S_IFLNK, S_IFMT, S_IFREG, decodeContainerLink, isDfsError, type ContainerLink } from '@daos/dfs';
import { ROOT_ID, type Creation, type Entry, type NodeId } from '@daos/dfs/vfs';
import { andThen } from '@daos/gurt';

import { Opcode } from '../protocol/opcodes.js';
import { absentReply, entryReply } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Answer, Handler } from '../protocol/session.js';
import { openModeOf, openedReply } from './data.js';
import { isEmptyDirectory, isLegacyOrphan } from './directories.js';
import { ErrnoError } from './errno.js';
import type { Mounted } from './mounted.js';
import { O_EXCL, O_TRUNC } from './open_flags.js';
import { SNAPSHOTS_NAME } from './snapshots.js';

const OWNER_READS_AND_WRITES = 0o600;
/** How often a name is tried that other clients keep creating and removing. The kernel holds the directory's lock meanwhile. */
const CREATE_TRIES_MAX = 8;
/** How long a container is taken to have snapshots. Each path through `.snapshots` looks that name up. */
const HAS_SNAPSHOTS_MS = 1000;
const RENAME_NOREPLACE = 1;
const RENAME_EXCHANGE = 2;

type Reply = Answer | Promise<Answer>;

/** Requests about the entries of directories. */
export class NameRequests {
  private hasSnapshotsUntilMs = 0;

  constructor(private readonly mounted: Mounted) {}

  handlers(): [number, Handler][] {
    const { mounted } = this;
    const { vfs } = mounted;
    const remove = (request: Request, isDirectory: boolean): Reply =>
      andThen(vfs.remove(mounted.id(request.node), request.name(), isDirectory), noReply);
    return [
      [Opcode.LOOKUP, (request) => this.lookup(request)],
      [Opcode.CREATE, (request) => this.create(request, true)],
      [Opcode.TMPFILE, (request) => this.create(request, false)],
      [Opcode.MKNOD, (request) => this.mknod(request)],
      [Opcode.MKDIR, (request) => this.mkdir(request)],
      [Opcode.SYMLINK, (request) => this.symlink(request)],
      [Opcode.READLINK, (request) => vfs.readlink(mounted.id(request.node))],
      [Opcode.UNLINK, (request) => remove(request, false)],
      [Opcode.RMDIR, (request) => remove(request, true)],
      [Opcode.RENAME, (request) => this.rename(request, request.u64(), 0)],
      [Opcode.RENAME2, (request) => this.rename2(request)],
      [Opcode.LINK, (request) => this.link(request)],
    ];
  }

  private lookup(request: Request): Reply {
    const { mounted } = this;
    const name = request.name();
    if (isLegacyOrphan(name)) throw new ErrnoError('EINVAL', `the name ${name.toString()} is reserved`);
    return andThen(mounted.vfs.lookup(mounted.id(request.node), name), (found): Reply => {
      if (found.node === undefined)
        return this.isSnapshotDirectory(request, name) ? this.enterSnapshots(request) : absentReply(found.nameMs);
      mounted.newLinks.delete(found.node);
      const link = mounted.source.followsLinks ? found.containerLink : undefined;
      return link ? this.follow(request, name, found, link) : mounted.entryReply(request, found);
    });
  }

  private isSnapshotDirectory({ node }: Request, name: Buffer): boolean {
    return name.equals(SNAPSHOTS_NAME) && this.mounted.id(node) === ROOT_ID && this.mounted.source.snapshot === undefined;
  }

  /**
   * The kernel must not cache the name, so that a real entry wins as soon as there is one. It refuses to create a name that exists, so
   * this one is absent while there are no snapshots.
   */
  private async enterSnapshots(request: Request): Promise<Answer> {
    const { surroundings, number, container } = this.mounted.source;
    if (performance.now() >= this.hasSnapshotsUntilMs) {
      if ((await container.listSnapshots()).length === 0) return absentReply(0);
      this.hasSnapshotsUntilMs = performance.now() + HAS_SNAPSHOTS_MS;
    }
    const entry = await surroundings.enterSnapshots(number);
    request.undo = () => surroundings.forget(entry.node, 1);
    return entryReply(entry, { nameMs: 0, attributesMs: 0 });
  }

  /** A link is an empty directory. One with entries is a copy of a mount's root that has taken the attribute along, and loses it here. */
  private async follow(request: Request, name: Buffer, found: Entry, value: Buffer): Promise<Answer> {
    const { mounted } = this;
    const { vfs, source } = mounted;
    let link: ContainerLink | undefined;
    try {
      if (await isEmptyDirectory(vfs, found.node)) link = decodeContainerLink(value, name.toString());
      else await vfs.setXattr(found.node, LINK_XATTR, undefined);
    } catch (error) {
      // The attribute may be malformed, or the mount read-only.
      if (!isDfsError(error)) throw error;
    }
    if (!link) return mounted.entryReply(request, found);
    vfs.forget(found.node, 1);
    const root = await source.surroundings.enter(link, request.node, name);
    request.undo = () => source.surroundings.forget(root.node, 1);
    return entryReply(root, found);
  }

  private create(request: Request, isNamed: boolean): Reply {
    const [flags, mode, umask] = [request.u32(), request.u32(), request.u32()];
    request.skip(4);
    const name = isNamed ? request.name() : undefined;
    const { mounted } = this;
    const parent = mounted.id(request.node);
    const creation = this.creationOf(request, S_IFREG | (mode & 0o7777), umask);
    const [opening, thread] = [openModeOf(mounted, flags, true), isNamed ? request.thread : 0];
    const attempt = (tries: number): Reply => {
      const creating = andThen(mounted.vfs.createFile(parent, name, creation, opening, thread), ({ entry, file }) => [
        mounted.entryReply(request, entry),
        openedReply(mounted, request, file, flags, false),
      ]);
      if (!(creating instanceof Promise) || !name || (flags & O_EXCL) !== 0) return creating;
      return creating.catch(async (error: unknown) => {
        if (!isDfsError(error, 'EEXIST')) throw error;
        if (tries === CREATE_TRIES_MAX) throw new ErrnoError('ESTALE', `other clients keep creating and removing ${name.toString()}`);
        return (await this.openExisting(request, parent, name, flags)) ?? attempt(tries + 1);
      });
    };
    return attempt(1);
  }

  /**
   * Opens what another client has created first. The kernel takes it for new, so it checks no permissions and truncates nothing: where
   * that matters, ESTALE makes it look the name up again. Undefined when the name is free again.
   */
  private async openExisting(request: Request, parent: NodeId, name: Buffer, flags: number): Promise<Answer> {
    const { mounted } = this;
    const found = await mounted.vfs.lookup(parent, name);
    if (found.node === undefined) return undefined;
    try {
      const { stat } = found;
      const isOwn = stat.isFile() && stat.uid === request.uid && (stat.mode & OWNER_READS_AND_WRITES) === OWNER_READS_AND_WRITES;
      if (!isOwn || (flags & O_TRUNC) !== 0) throw new ErrnoError('ESTALE', 'another client has just created the entry');
      const { file } = await mounted.vfs.open(found.node, openModeOf(mounted, flags, false));
      return [mounted.entryReply(request, found), openedReply(mounted, request, file, flags, false)];
    } catch (error) {
      mounted.vfs.forget(found.node, 1);
      throw error;
    }
  }

  private mknod(request: Request): Reply {
    const [mode, rdev, umask] = [request.u32(), request.u32(), request.u32()];
    request.skip(4);
    return this.make(request, request.name(), { ...this.creationOf(request, mode & (S_IFMT | 0o7777), umask), rdev });
  }

  private mkdir(request: Request): Reply {
    const [mode, umask] = [request.u32(), request.u32()];
    return this.make(request, request.name(), this.creationOf(request, S_IFDIR | (mode & 0o1777), umask));
  }

  private symlink(request: Request): Reply {
    const [name, target] = [request.name(), request.name()];
    return this.make(request, name, { ...this.creationOf(request, S_IFLNK | 0o777, 0), target });
  }

  private make(request: Request, name: Buffer, creation: Creation): Reply {
    const { mounted } = this;
    return andThen(mounted.vfs.create(mounted.id(request.node), name, creation), (entry) => mounted.entryReply(request, entry));
  }

  private rename2(request: Request): Reply {
    const [to, flags] = [request.u64(), request.u32()];
    request.skip(4);
    if ((flags & ~(RENAME_NOREPLACE | RENAME_EXCHANGE)) !== 0) throw new ErrnoError('EINVAL', `rename with flags ${flags}`);
    return this.rename(request, to, flags);
  }

  private rename(request: Request, to: bigint, flags: number): Reply {
    const { mounted } = this;
    const [name, newName] = [request.name(), request.name()];
    const mode = { noReplace: (flags & RENAME_NOREPLACE) !== 0, exchanges: (flags & RENAME_EXCHANGE) !== 0 };
    return andThen(mounted.vfs.rename(mounted.id(request.node), name, mounted.id(to), newName, mode), noReply);
  }

  private link(request: Request): Reply {
    const { mounted } = this;
    const linking = mounted.vfs.link(mounted.id(request.u64()), mounted.id(request.node), request.name());
    return andThen(linking, (entry) => mounted.entryReply(request, entry));
  }

  private creationOf({ uid, gid }: Request, mode: number, umask: number): Creation {
    if (this.mounted.source.isMultiUser) return { mode, umask, uid, gid };
    return { mode, umask, uid: process.geteuid?.() ?? uid, gid: process.getegid?.() ?? gid };
  }
}

function noReply(): undefined {
  return undefined;
}
