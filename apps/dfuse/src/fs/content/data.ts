import { hlcToUnixNs } from '@daos/common';
import type { DfsFile, DfsStat } from '@daos/dfs';

import { Opcode } from '../../protocol/opcodes.js';
import { offsetReply, openReply, writtenReply } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import type { Answer, Handler } from '../../protocol/session.js';
import { ErrnoError } from '../errno.js';
import { unlockAtClose, unlockAtLastClose } from '../locks/closing.js';
import { fence } from '../locks/fence.js';
import type { Mounted, OpenFile } from '../mounted.js';
import { isNameGone, lookAtFirstContent, openWithoutName, removalOf } from '../nodes/nameless.js';
import type { Node } from '../nodes/node_table.js';
import { isFile } from '../nodes/nodes.js';
import { Overlaps, type Span } from './overlaps.js';
import { checkWrites, reportWrites } from './write_behind.js';

const O_ACCMODE = 3;
const O_TRUNC = 0o1000;
const RELEASES_FLOCK = 2;
/** Of a write: it comes from the kernel's cache; its program may not keep set-id bits. */
const FROM_CACHE = 1;
const DROPS_SET_ID = 4;
const S_ISUID = 0o4000;
const S_ISGID = 0o2000;
const S_IXGRP = 0o10;
/** Clocks of servers differ by a second at most. */
const SETTLING_MS = 1000;
const SEEK_DATA = 3;
const FALLOC_KEEP_SIZE = 1;
const FALLOC_PUNCH_HOLE = 2;
const FALLOC_ZERO_RANGE = 16;

/** Requests about the content of files. A write is durable when it is answered, unless `WriteBehind` takes it. */
export class DataRequests {
  private readonly overlaps = new Overlaps();

  constructor(private readonly mounted: Mounted) {}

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

  private async open(request: Request): Promise<Answer> {
    const node = this.mounted.nodes.get(request.node);
    try {
      return await this.mounted.whileOpening(node, () => this.openNode(request, node));
    } catch (error) {
      // the kernel looks the name up again, and creates the file if its program has asked for that
      throw isNameGone(error) ? new ErrnoError('ESTALE', node.path, { cause: error }) : error;
    } finally {
      this.mounted.nodes.recent.outdate(node);
    }
  }

  private async openNode(request: Request, node: Node): Promise<Answer> {
    const flags = request.u32();
    const { nodes, caching } = this.mounted;
    const isCut = (flags & O_TRUNC) !== 0;
    const access = (flags & O_ACCMODE) === 0 && !isCut ? 'r' : 'rw';
    if (isCut) await fence(this.mounted.locks, node);
    if (access === 'rw') await nodes.lostNames.check(node, request);
    const needsStat = caching.keepsData || caching.attributesMs > 0 || isCut;
    const opening = needsStat ? nodes.openWithStat(node, access) : nodes.open(node, access);
    const { opened, stat } = await opening.catch((error: unknown) => {
      // the name has led to this file during the call
      if (request.isFoundAgain && !isCut && isNameGone(error)) return openWithoutName(nodes, node, access);
      throw error;
    });
    if (!isFile(opened)) throw new ErrnoError('EINVAL', opened.path);
    if (isCut) await this.cut(node, opened, stat?.size === 0n, request.uid);
    else if (stat) await this.bringUpToDate(node, stat);
    // what the kernel has of the content is good when nobody has changed it
    const version = stat && caching.keepsData && !isCut ? versionOf(stat) : undefined;
    const isSame = version !== undefined && node.cached === version;
    node.cached = version;
    const handle = this.mounted.openFile(node, opened, flags);
    request.undo = () => void this.mounted.closeFile(handle).catch(() => undefined);
    return openReply(handle, this.mounted.openFlags(flags, isSame));
  }

  /** The answer to `open` has no room for attributes. With the size that it remembers, the kernel would cut off what another client has written. */
  private async bringUpToDate(node: Node, stat: DfsStat): Promise<void> {
    const told = node.lastStat;
    if (told?.size !== stat.size || told.content.epoch !== stat.content.epoch)
      await this.mounted.source.surroundings.forgetAttributes(node.id);
    node.lastStat = stat;
  }

  /** O_TRUNC counts as a write, also of a file that is empty. The kernel leaves all of that to the mount. */
  private async cut(node: Node, file: DfsFile, isEmpty: boolean, uid: number): Promise<void> {
    node.lastStat = undefined;
    if (uid !== 0) await this.dropSetId(node);
    await (isEmpty ? file.changeAttributes({ mtimeNs: BigInt(Date.now()) * 1_000_000n }) : file.truncate(0));
  }

  private read(request: Request): Promise<Answer> {
    const open = this.fileOf(request.u64());
    const offset = request.u64();
    const into = request.room(request.u32());
    if (open.node.writerCount === 0) return this.readInto(open, into, offset);
    return this.overlaps.read(spanOf(open, offset, into.length), () => this.readInto(open, into, offset));
  }

  private async readInto({ file, node, isDirect }: OpenFile, into: Buffer, offset: bigint): Promise<Answer> {
    const storing = this.mounted.nodes.writes.settled(node);
    if (storing) await storing;
    const found = { hasHoles: false };
    let length = await file.read(into, offset, () => (found.hasHoles = true));
    // only a read through its cache makes the kernel renew the attributes
    const trustedMs = isDirect ? this.mounted.caching.attributesMs : Infinity;
    if (found.hasHoles || (length < into.length && !isAtKnownEnd(node, offset + BigInt(length), trustedMs))) {
      const removal = await removalOf(this.mounted.nodes, node, file);
      if (removal !== undefined) length = await file.readBefore(removal, into, offset);
    }
    return length === into.length ? into : into.subarray(0, length);
  }

  private async write(request: Request): Promise<Answer> {
    const open = this.fileOf(request.u64());
    const offset = request.u64();
    const [length, kind] = [request.u32(), request.u32()];
    request.skip(8);
    const flags = request.u32();
    request.skip(4);
    const data = request.data(length);
    open.hasWritten = true;
    open.node.lastStat = undefined;
    open.node.stored?.written(length);
    checkWrites(open);
    lookAtFirstContent(this.mounted.nodes, open.node);
    const isOfProgram = (kind & FROM_CACHE) === 0;
    const { recent } = this.mounted.nodes;
    try {
      if (kind & DROPS_SET_ID) await this.dropSetId(open.node);
      const storing = this.store(open, data, offset, isOfProgram ? flags : undefined);
      await (open.isDirect ? storing : this.overlaps.write(spanOf(open, offset, length), storing));
    } catch (error) {
      recent.outdate(open.node);
      throw error;
    }
    if (this.mounted.cachesWrites(open, flags)) recent.writtenThroughCache(open.node, offset + BigInt(length));
    else recent.outdate(open.node);
    // A reader may have cached the old end since the kernel dropped these pages. With the new size it would find zeros behind that.
    if (isOfProgram && open.isDirect && open.node.cachingCount > (open.fillsCache ? 1 : 0)) {
      await this.mounted.source.surroundings.forgetContent(open.node.id, offset, length);
    }
    return writtenReply(length);
  }

  /** `flags`: of the program's descriptor; undefined for what comes from the kernel's cache. */
  private async store(open: OpenFile, data: Buffer, offset: bigint, flags: number | undefined): Promise<void> {
    const { writes } = this.mounted.nodes;
    if (flags !== undefined && this.mounted.appends(flags)) {
      await writes.settled(open.node);
      await open.fence();
      // wherever the end is by now: others may have appended since the kernel looked
      await open.file.append(data);
    } else if (flags !== undefined && this.mounted.writesBehind(flags) && writes.takes(open, offset, data.length)) {
      await writes.write(open, data, offset);
    } else await writes.writeThrough(open, data, offset);
  }

  /** A program must not keep its owner's rights when somebody has changed it. The kernel sees to that only for writes through its cache. */
  private async dropSetId(node: Node): Promise<void> {
    if (withoutSetId(node.inode.mode) === node.inode.mode) return;
    const { opened } = await this.mounted.nodes.open(node, 'rw');
    const kept = withoutSetId(opened.inode.mode);
    try {
      await opened.changeAttributes({ mode: kept });
    } finally {
      await opened.close();
    }
    node.inode = { ...node.inode, mode: kept };
    await this.mounted.source.surroundings.forgetAttributes(node.id);
  }

  private async sync(request: Request): Promise<Answer> {
    const open = this.fileOf(request.u64());
    await this.mounted.nodes.writes.settled(open.node);
    // a killed caller cannot receive the failure: it stays for the next fsync
    if (!request.isAbandoned) reportWrites(open);
    return undefined;
  }

  private async release(request: Request): Promise<Answer> {
    const handle = request.u64();
    request.skip(4);
    const flags = request.u32();
    const flockOwner = flags & RELEASES_FLOCK ? request.u64() : undefined;
    const unlocking = unlockAtLastClose(this.mounted, this.mounted.nodes.get(request.node), handle, flockOwner);
    const closing = this.mounted.closeFile(handle);
    await (unlocking ? Promise.all([unlocking, closing]) : closing);
    return undefined;
  }

  /** A descriptor was closed: what was written is stored, and `fcntl` locks of its process go with it. */
  private flush(request: Request): Answer | Promise<Answer> {
    const open = this.mounted.files.get(request.u64());
    request.skip(8);
    // this may be a child that has inherited it: the failure stays for the next fsync
    const answer = (): Answer => {
      if (open?.hasWritten) checkWrites(open);
      return undefined;
    };
    const unlocking = unlockAtClose(this.mounted, this.mounted.nodes.get(request.node), request.u64());
    return unlocking ? unlocking.then(answer) : answer();
  }

  /** SEEK_DATA or SEEK_HOLE. The kernel asks without sending what programs have written to its cache, which must not pass for a hole. */
  private async seek(request: Request): Promise<Answer> {
    // then the kernel takes all for data, up to the end as it knows it
    if (this.mounted.source.writesBack) throw new ErrnoError('ENOSYS', 'SEEK_DATA and SEEK_HOLE with the write-back cache');
    const open = this.fileOf(request.u64());
    const offset = BigInt.asIntN(64, request.u64());
    const what = request.u32() === SEEK_DATA ? 'data' : 'hole';
    const found = offset < 0n ? undefined : await this.find(open, what, offset);
    if (found === undefined) throw new ErrnoError('ENXIO', `${open.node.path} has no ${what} at or after offset ${offset}`);
    return offsetReply(found);
  }

  private async find({ file, node }: OpenFile, what: 'data' | 'hole', offset: bigint): Promise<bigint | undefined> {
    const { nodes, caching } = this.mounted;
    await nodes.writes.settled(node);
    const mayBeMapped = node.writerCount > 0;
    const found = mayBeMapped ? seekInData(what, offset, await file.size()) : await file.seek(what, offset);
    // all of a removed file looks like a hole, which a copy would fill with zeros
    const holeAt = what === 'hole' ? (found ?? offset) : found === offset ? undefined : offset;
    const removal =
      holeAt === undefined || isAtKnownEnd(node, holeAt, caching.attributesMs) ? undefined : await removalOf(nodes, node, file);
    return removal === undefined ? found : seekInData(what, offset, (await file.statBefore(removal)).size);
  }

  private async allocate(request: Request): Promise<Answer> {
    const open = this.fileOf(request.u64());
    const [offset, length, mode] = [request.u64(), request.u64(), request.u32()];
    open.hasWritten = true;
    open.node.lastStat = undefined;
    await this.mounted.nodes.writes.settled(open.node);
    const { file } = open;
    const kind = mode & ~FALLOC_KEEP_SIZE;
    if (kind !== 0 && kind !== FALLOC_PUNCH_HOLE && kind !== FALLOC_ZERO_RANGE)
      throw new ErrnoError('EOPNOTSUPP', `fallocate with mode ${mode}`);
    const { recent } = this.mounted.nodes;
    if (kind !== 0) await recent.outdatedBy(open.node, file.clear(offset, length));
    if ((mode & FALLOC_KEEP_SIZE) === 0) await recent.outdatedBy(open.node, file.grow(offset + length));
    return undefined;
  }

  private fileOf(handle: bigint): OpenFile {
    const open = this.mounted.files.get(handle);
    if (!open) throw new ErrnoError('EBADF', `file ${handle}`);
    return open;
  }
}

/** Whether the file ends just there by attributes that are younger than `trustedMs`. */
function isAtKnownEnd({ lastStat, seen }: Node, offset: bigint, trustedMs: number): boolean {
  return offset === lastStat?.size && performance.now() - seen.ms < trustedMs;
}

function spanOf({ node }: OpenFile, offset: bigint, length: number): Span {
  return { file: node, offset, end: offset + BigInt(length) };
}

/** Where the group may not run a file, its bit means something else. */
function withoutSetId(mode: number): number {
  return mode & ~(mode & S_IXGRP ? S_ISUID | S_ISGID : S_ISUID);
}

/** As `DfsFile.seek`, in a file without holes. */
function seekInData(what: 'data' | 'hole', offset: bigint, size: bigint): bigint | undefined {
  if (offset >= size) return undefined;
  return what === 'data' ? offset : size;
}

/** Not by the time of the last change, which programs set as they like. Undefined while writes with earlier epochs may be on their way. */
function versionOf({ size, content: { epoch = 0n } }: DfsStat): string | undefined {
  return hlcToUnixNs(epoch) / 1_000_000n > Date.now() - SETTLING_MS ? undefined : `${size} ${epoch}`;
}
