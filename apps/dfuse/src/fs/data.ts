import { type OpenMode, type VfsFile } from '@daos/dfs/vfs';
import { andThen } from '@daos/gurt';

import { Opcode, OpenFlag } from '../protocol/opcodes.js';
import { offsetReply, openReply, writtenReply } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Answer, Handler } from '../protocol/session.js';
import { ErrnoError } from './errno.js';
import type { LockRequests } from './locks/requests.js';
import type { Mounted } from './mounted.js';
import { O_ACCMODE, O_DIRECT, O_RDONLY, O_TRUNC, O_WRONLY, WRITES_THROUGH } from './open_flags.js';
import type { Space } from './space.js';
import { Truncations } from './truncations.js';

/** Of a write: it comes from the kernel's page cache; its caller may not keep set-ID bits. */
const FROM_CACHE = 1;
const DROPS_SET_ID = 4;
/** `FUSE_READ_LOCKOWNER`, which only a read past the page cache has. */
const READ_IS_DIRECT = 2;
const SEEK_DATA = 3;
const FALLOC_KEEP_SIZE = 1;
const FALLOC_PUNCH_HOLE = 2;
const FALLOC_ZERO_RANGE = 16;

type Reply = Answer | Promise<Answer>;

/** Requests about the content of files. */
export class DataRequests {
  private readonly truncations = new Truncations();

  constructor(
    private readonly mounted: Mounted,
    private readonly locks: LockRequests,
    private readonly space: Space,
  ) {}

  handlers(): [number, Handler][] {
    return [
      [Opcode.OPEN, (request) => this.open(request)],
      [Opcode.READ, (request) => this.read(request)],
      [Opcode.WRITE, (request) => this.write(request)],
      [Opcode.FLUSH, (request) => this.flush(request)],
      [Opcode.FSYNC, (request) => this.sync(request)],
      [Opcode.RELEASE, (request) => this.release(request)],
      [Opcode.LSEEK, (request) => this.seek(request)],
      [Opcode.FALLOCATE, (request) => this.allocate(request)],
    ];
  }

  private open(request: Request): Reply {
    const { mounted } = this;
    const flags = request.u32();
    const mode = openModeOf(mounted, flags, false);
    if (mode.writes && !mounted.source.dfs.writable) throw new ErrnoError('EROFS', 'this part of the mount is read-only');
    return andThen(mounted.vfs.open(mounted.id(request.node), mode), ({ file, keepsPages }): Reply => {
      const reply = (): Answer => openedReply(mounted, request, file, flags, keepsPages);
      return (flags & O_TRUNC) === 0 ? reply() : this.truncateAtOpen(request, file).then(reply);
    });
  }

  /** The kernel leaves all of O_TRUNC to the file system. */
  private async truncateAtOpen(request: Request, file: VfsFile): Promise<void> {
    const { vfs } = this.mounted;
    const id = this.mounted.id(request.node);
    try {
      if (request.uid !== 0) await this.dropSetId(request);
      await vfs.setAttributes(id, { size: 0n });
      if (file.mode.isSync) await vfs.publish(id);
    } catch (error) {
      await vfs.release(file);
      throw error;
    }
  }

  private async read(request: Request): Promise<Answer> {
    const { file } = this.mounted.fileOf(request.u64());
    const offset = request.u64();
    const into = request.room(request.u32());
    const locksPages = (request.u32() & READ_IS_DIRECT) === 0;
    const length = await this.mounted.vfs.read(file, into, offset, locksPages);
    if (length === into.length) return into;
    // With the write-back cache, the kernel takes a short read for a hole.
    const fillsPages = locksPages && !this.mounted.source.writesBack;
    if (fillsPages && this.truncations.refuses({ node: request.node, offset, wantedBytes: into.length }, length))
      throw new ErrnoError('EAGAIN', 'a read-ahead beyond the end of a truncated file');
    return into.subarray(0, length);
  }

  private write(request: Request): Reply {
    const { mounted } = this;
    const { file, isDirect } = mounted.fileOf(request.u64());
    const offset = request.u64();
    const [length, kind] = [request.u32(), request.u32()];
    request.skip(8);
    const flags = request.u32();
    request.skip(4);
    const data = request.data(length);
    // Pages are written back from mappings, whose `msync` sends an FSYNC, and by a kernel that has collected writes itself.
    const isOfProgram = (kind & FROM_CACHE) === 0;
    const mode = {
      appends: isOfProgram && mounted.appends(flags),
      isSync: isOfProgram && (flags & WRITES_THROUGH) !== 0,
      isInPages: !isOfProgram || !isDirect,
      isWriteBack: !isOfProgram,
    };
    const writing = andThen(kind & DROPS_SET_ID ? this.dropSetId(request) : undefined, () => mounted.vfs.write(file, data, offset, mode));
    return andThen(writing, () => writtenReply(length));
  }

  /** The kernel clears set-ID bits by itself only for writes through its cache. */
  private dropSetId({ node }: Request): Promise<unknown> | undefined {
    const { mounted } = this;
    const dropping = mounted.vfs.dropSetId(mounted.id(node));
    return dropping === false
      ? undefined
      : Promise.resolve(dropping).then(() => mounted.source.surroundings.notifier.forgetAttributes(node));
  }

  private async sync(request: Request): Promise<Answer> {
    // A killed caller cannot receive a failure, which stays for the next fsync.
    await this.mounted.vfs.fsync(this.mounted.fileOf(request.u64()).file, () => !request.isAbandoned);
    return undefined;
  }

  /** A descriptor was closed: what was written is stored, and the `fcntl` locks of its process are released. */
  private flush(request: Request): Reply {
    const handle = request.u64();
    const { file } = this.mounted.fileOf(handle);
    request.skip(8);
    return andThen(this.locks.closed(request.node, handle, request.u64()), () => andThen(this.mounted.vfs.flush(file), () => undefined));
  }

  private release(request: Request): Reply {
    const handle = request.u64();
    const unlocking = this.locks.released(request.node, handle);
    const open = this.mounted.files.take(handle);
    const closing = open && this.mounted.vfs.release(open.file);
    return unlocking ? Promise.all([unlocking, closing]).then(() => undefined) : andThen(closing, () => undefined);
  }

  private async seek(request: Request): Promise<Answer> {
    // The kernel then takes everything for data, up to the end as it knows it.
    if (this.mounted.source.writesBack) throw new ErrnoError('ENOSYS', 'SEEK_DATA and SEEK_HOLE with the write-back cache');
    const { file } = this.mounted.fileOf(request.u64());
    const offset = BigInt.asIntN(64, request.u64());
    const what = request.u32() === SEEK_DATA ? 'data' : 'hole';
    const found = offset < 0n ? undefined : await this.mounted.vfs.seek(file, what, offset);
    if (found === undefined) throw new ErrnoError('ENXIO', `no ${what} at or after offset ${offset}`);
    return offsetReply(found);
  }

  /** Overwrites take new space in this store, so nothing can be reserved. What could not be written now is refused. */
  private async allocate(request: Request): Promise<Answer> {
    const { mounted } = this;
    const { file } = mounted.fileOf(request.u64());
    const [offset, length, mode] = [request.u64(), request.u64(), request.u32()];
    const kind = mode & ~FALLOC_KEEP_SIZE;
    if (kind !== 0 && kind !== FALLOC_PUNCH_HOLE && kind !== FALLOC_ZERO_RANGE)
      throw new ErrnoError('EOPNOTSUPP', `fallocate with mode ${mode}`);
    if (kind !== FALLOC_PUNCH_HOLE && length > (await this.space.get()).availableBytes) {
      const { stat } = await mounted.vfs.getAttributes(mounted.id(request.node));
      if (length - stat.blocks * 512n > (await this.space.get(0)).availableBytes)
        throw new ErrnoError('ENOSPC', `fallocate of ${length} bytes`);
    }
    await mounted.vfs.allocate(file, offset, length, { clears: kind !== 0, keepsSize: (mode & FALLOC_KEEP_SIZE) !== 0 });
    return undefined;
  }
}

/** `flags`: those of open(2). */
export function openModeOf(mounted: Mounted, flags: number, isNew: boolean): OpenMode {
  const access = flags & O_ACCMODE;
  return {
    writes: isNew || access !== O_RDONLY || (flags & O_TRUNC) !== 0,
    // A file that bypasses the page cache can be mapped all the same.
    fillsPages: access !== O_WRONLY || (mounted.openFlags(flags) & OpenFlag.DIRECT_IO) === 0,
    isDirect: (flags & O_DIRECT) !== 0,
    isSync: (flags & WRITES_THROUGH) !== 0 || (isNew && mounted.source.syncsDirectories),
  };
}

/** Gives the kernel a handle for an open file. If the reply does not reach it, the file is closed. */
export function openedReply(mounted: Mounted, request: Request, file: VfsFile, flags: number, keepsPages: boolean): Buffer {
  const openFlags = mounted.openFlags(flags);
  const handle = mounted.files.add({ file, isDirect: (openFlags & OpenFlag.DIRECT_IO) !== 0 });
  const { undo } = request;
  request.undo = () => {
    mounted.files.take(handle);
    void Promise.resolve(mounted.vfs.release(file)).catch(() => undefined);
    undo?.();
  };
  return openReply(handle, keepsPages ? openFlags | OpenFlag.KEEP_CACHE : openFlags);
}
