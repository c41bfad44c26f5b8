import { setTimeout } from 'node:timers/promises';

import { getLogger } from '@daos/gurt';
import { FuseDevice, type FuseMountOptions } from '@daos/native';

import type { AccessLog } from './access_log.js';
import { Interrupts } from './interrupts.js';
import { InitFlag, InitFlag2, Notification, Opcode } from './opcodes.js';
import { widenReadAhead } from './read_ahead.js';
import { ReplyWriter } from './reply.js';
import { Request } from './request.js';
import { PAGE_BYTES, TRANSFER_BYTES_MAX } from './request_pages.js';
import { Running } from './running.js';

const REPLY_HEADER_BYTES = 16;
const MAJOR = 7;
/** The replies are laid out as since this version. */
const MINOR = 31;
const MINOR_MIN = 23;
/** Requests of the background (read-ahead, write-back) that the kernel sends at a time. */
const BACKGROUND_MAX = 64;
/** An ENOSYS: the kernel does not ask again. */
const ENOSYS = 38;
const EIO = 5;
const EINTR = 4;
const EXPIRE_ONLY = 1;
/** So long unmounting waits for what the kernel is being told. */
const NOTIFIED_MS = 2000;
/** Nobody waits for a reply to these. */
const SILENT = new Set<number>([Opcode.FORGET, Opcode.BATCH_FORGET, Opcode.INTERRUPT]);

const log = getLogger('dfuse');

/** Parts of a reply; none: it is done. */
export type Answer = readonly Uint8Array[] | Uint8Array | undefined;

/** Answers requests. */
export type Handler = (request: Request) => Answer | Promise<Answer>;

export interface SessionOptions {
  readonly directory: string;
  readonly source: string;
  readonly readOnly: boolean;
  readonly allowOther: boolean;
  readonly flags: Pick<FuseMountOptions, 'noExec' | 'sync' | 'dirSync' | 'holdsUnmount'>;
  /** Pages that a request may have. */
  readonly requestPages: number;
  /** The kernel collects small writes and tells of failures at fsync and close. */
  readonly writesBack: boolean;
  /** Locks come as requests; else they hold among the programs of this mount. */
  readonly locks: boolean;
  /** The kernel drops the pages of a file whenever it finds a new mtime, instead of when it is told to. */
  readonly comparesTimes: boolean;
  readonly accessLog?: AccessLog | undefined;
  /** The errno for what a handler has thrown; undefined for a defect. */
  readonly errnoOf: (error: unknown) => number | undefined;
  readonly handlers: ReadonlyMap<number, Handler>;
  readonly ended: (error: Error | undefined) => void;
}

export interface KernelFeatures {
  /** Programs can map a file that bypasses the page cache: from Linux 6.6 on. */
  readonly mapsAnyFile: boolean;
  /** SETXATTR has a second word of flags: from Linux 5.13 on. */
  readonly hasSetxattrFlags: boolean;
}

export const NO_FEATURES: KernelFeatures = { mapsAnyFile: false, hasSetxattrFlags: false };

/** The conversation with the kernel about one mount. */
export class Session {
  features = NO_FEATURES;
  private readonly device: FuseDevice;
  private readonly running = new Running();
  private readonly interrupts = new Interrupts((request) => this.fail(request, EINTR));
  /** By directory: ends when the kernel has expired the names so far. */
  private readonly expiring = new Map<bigint, Promise<void>>();
  private readonly asked: number[] = [];
  private readonly takeBuffer = (length: number): Buffer => this.device.takeBuffer(length);
  /** Of each reply in turn: the kernel copies it at once. */
  private readonly header = new DataView(new ArrayBuffer(REPLY_HEADER_BYTES));
  private readonly headerBytes = new Uint8Array(this.header.buffer);

  constructor(private readonly options: SessionOptions) {
    const { directory, source, readOnly, allowOther, flags, ended } = options;
    this.device = FuseDevice.mount(
      directory,
      {
        ...flags,
        source,
        subtype: 'daos',
        readOnly,
        allowOther,
        requestBytesMax: TRANSFER_BYTES_MAX + PAGE_BYTES,
        readBytesMax: TRANSFER_BYTES_MAX,
      },
      { request: (bytes) => this.receive(bytes), ended },
    );
  }

  /** Makes the kernel drop a name. */
  forgetName(parent: bigint, name: Buffer): Promise<void> {
    return this.notifyOfName(parent, name, 0);
  }

  /** Makes the kernel look a name up again. Those who are in a folder of that name stay there, from Linux 6.2 on. */
  expireName(parent: bigint, name: Buffer): Promise<void> {
    // Each waits for the directory's lock, and occupies a thread meanwhile.
    const before = this.expiring.get(parent) ?? Promise.resolve();
    const told = before.then(() => this.notifyOfName(parent, name, EXPIRE_ONLY));
    const last: Promise<void> = told
      .catch(() => undefined)
      .then(() => void (this.expiring.get(parent) === last && this.expiring.delete(parent)));
    this.expiring.set(parent, last);
    return told;
  }

  /** Makes the kernel ask for attributes of a file again; false when it does not know the file. */
  forgetAttributes(node: bigint): Promise<boolean> {
    return this.notify(Notification.INVAL_INODE, new ReplyWriter(24).u64(node).u64(-1n).u64(0n).bytes);
  }

  /** Makes the kernel ask for attributes and content of a file again; without a length all from the offset on. */
  async forgetContent(node: bigint, offset = 0n, length = 0): Promise<void> {
    await this.notify(Notification.INVAL_INODE, new ReplyWriter(24).u64(node).u64(offset).u64(BigInt(length)).bytes);
  }

  /**
   * Makes the kernel's size of a file at least `size`. FUSE has no notification for that alone, but `fuse_notify_store` extends the size
   * before it copies the data. So this announces the file's last byte and withholds it: a byte that was sent could overwrite a newer one.
   */
  async extendSize(node: bigint, size: bigint): Promise<void> {
    const body = new ReplyWriter(24)
      .u64(node)
      .u64(size - 1n)
      .u32(1)
      .u32(0).bytes;
    await this.device.notifyTruncated(notification(Notification.STORE, body, 1));
  }

  /** Makes the kernel forget what no program uses of these nodes. Rejects with EINVAL on kernels before FUSE 7.45. */
  async prune(nodes: readonly bigint[]): Promise<void> {
    const body = new ReplyWriter(16 + 8 * nodes.length).u32(nodes.length).u32(0).u64(0n);
    for (const node of nodes) body.u64(node);
    await this.notify(Notification.PRUNE, body.bytes);
  }

  /**
   * Resolves when the RELEASE of each closed handle of a file has been received. The kernel queues it when the last read-ahead or write-back
   * through the handle is answered. Only while `BACKGROUND_MAX` requests are outstanding does it hold one back for longer.
   */
  async receiveReleases(node: bigint): Promise<void> {
    const transfers = this.running.all().filter((one) => one.node === node && (one.opcode === Opcode.READ || one.opcode === Opcode.WRITE));
    await this.running.ended(transfers);
    this.device.receiveQueued();
  }

  /** Requests so far, by what they ask. */
  counts(): Record<string, number> {
    return Object.fromEntries(Object.entries(Opcode).flatMap(([name, opcode]) => (this.asked[opcode] ? [[name, this.asked[opcode]]] : [])));
  }

  /** Takes the mount out of the tree and lets requests that are under way end. */
  async unmount(): Promise<void> {
    await Promise.race([this.device.notified(), setTimeout(NOTIFIED_MS, undefined, { ref: false })]);
    this.device.unmount();
    for (const request of this.running.all()) request.isAbandoned = true;
    await this.running.ended();
  }

  private async notifyOfName(parent: bigint, name: Buffer, flags: number): Promise<void> {
    await this.notify(Notification.INVAL_ENTRY, new ReplyWriter(17 + name.length).u64(parent).u32(name.length).u32(flags).raw(name).bytes);
  }

  /** What the kernel does not know any more is no failure. */
  private notify(code: number, body: Buffer): Promise<boolean> {
    return this.device.notify(notification(code, body));
  }

  private receive(bytes: Buffer): void {
    const request = new Request(bytes, this.takeBuffer);
    this.asked[request.opcode] = (this.asked[request.opcode] ?? 0) + 1;
    if (request.opcode === Opcode.INIT) {
      this.answer(request, this.negotiate(request));
      widenReadAhead(this.options.directory).catch((error: unknown) => log.debug(`failed to increase read-ahead: ${String(error)}`));
      return;
    }
    if (request.opcode === Opcode.INTERRUPT) {
      const id = request.u64();
      const interrupted = this.running.all().find((one) => one.id === id);
      if (interrupted) this.interrupts.interrupt(interrupted);
      return;
    }
    const handler = this.options.handlers.get(request.opcode);
    if (!handler) {
      if (!SILENT.has(request.opcode)) this.fail(request, ENOSYS);
      return;
    }
    if (this.options.accessLog) [request.receivedMs, request.names] = [performance.now(), []];
    const turn = this.interrupts.turnOf(request);
    this.run(request, turn ? () => turn.then(() => handler(request)) : handler);
  }

  /** What a handler knows at once is answered at once: a promise would cost more than most of those answers. */
  private run(request: Request, handler: Handler): void {
    this.running.add(request);
    let answer: ReturnType<Handler>;
    try {
      answer = handler(request);
    } catch (error) {
      this.failed(request, error);
      return;
    }
    if (!(answer instanceof Promise)) {
      this.succeeded(request, answer);
      return;
    }
    // a killed process may have consumed its signal before it closes its files: then no INTERRUPT comes
    if (request.opcode === Opcode.FLUSH) this.interrupts.watch(request);
    answer.then(
      (later) => this.succeeded(request, later),
      (error: unknown) => this.failed(request, error),
    );
  }

  private succeeded(request: Request, answer: Answer): void {
    try {
      if (!SILENT.has(request.opcode) && (request.isAbandoned || !this.answer(request, answer))) request.undo?.();
    } catch (error) {
      this.failed(request, error);
      return;
    }
    this.options.accessLog?.record(request, 0);
    // after a failure somebody may still fill or send them
    this.device.recycle(request.bytes);
    if (request.answerBuffer) this.device.recycle(request.answerBuffer);
    this.ended(request);
  }

  private failed(request: Request, error: unknown): void {
    const errno = this.options.errnoOf(error);
    if (errno === undefined) log.error(`FUSE request with opcode ${request.opcode} failed: ${String((error as Error).stack ?? error)}`);
    else log.debug((error as Error).message);
    if (!SILENT.has(request.opcode) && !request.isAbandoned) this.fail(request, errno ?? EIO);
    this.options.accessLog?.record(request, errno ?? EIO);
    this.ended(request);
  }

  private ended(request: Request): void {
    this.interrupts.ended(request);
    this.running.delete(request);
  }

  /** False when nobody waits for it any more. */
  private answer(request: Request, answer: Answer): boolean {
    const parts = answer === undefined ? [] : answer instanceof Uint8Array ? [answer] : answer;
    try {
      return this.send(request, 0, parts);
    } catch (error) {
      // the program must not wait for good
      log.error(`reply to FUSE request with opcode ${request.opcode} failed: ${String(error)}`);
      this.fail(request, EIO);
      return false;
    }
  }

  private fail(request: Request, errno: number): void {
    try {
      this.send(request, -errno, []);
    } catch (error) {
      // the kernel has ended the request by itself
      log.debug(String(error));
    }
  }

  private send({ id }: Request, error: number, parts: readonly Uint8Array[]): boolean {
    const { header } = this;
    const length = parts.reduce((sum, part) => sum + part.length, REPLY_HEADER_BYTES);
    header.setUint32(0, length, true);
    header.setInt32(4, error, true);
    header.setBigUint64(8, id, true);
    return this.device.reply([this.headerBytes, ...parts]);
  }

  private negotiate(request: Request): Buffer {
    const [major, minor, readAhead, offered] = [request.u32(), request.u32(), request.u32(), request.u32()];
    if (major !== MAJOR || minor < MINOR_MIN)
      throw new Error(`the kernel supports FUSE ${major}.${minor}; ${MAJOR}.${MINOR_MIN} or later is required`);
    const offered2 = offered & InitFlag.INIT_EXT ? request.u32() : 0;
    this.features = {
      mapsAnyFile: (offered2 & InitFlag2.DIRECT_IO_ALLOW_MMAP) !== 0,
      hasSetxattrFlags: (offered & InitFlag.SETXATTR_EXT) !== 0,
    };
    const wanted =
      InitFlag.ASYNC_READ |
      InitFlag.ATOMIC_O_TRUNC |
      InitFlag.BIG_WRITES |
      InitFlag.DONT_MASK |
      InitFlag.POSIX_ACL |
      InitFlag.SETXATTR_EXT |
      InitFlag.CACHE_SYMLINKS |
      (this.options.comparesTimes ? InitFlag.AUTO_INVAL_DATA : 0) |
      InitFlag.DO_READDIRPLUS |
      InitFlag.READDIRPLUS_AUTO |
      InitFlag.ASYNC_DIO |
      InitFlag.PARALLEL_DIROPS |
      InitFlag.MAX_PAGES |
      InitFlag.INIT_EXT |
      (this.options.locks ? InitFlag.POSIX_LOCKS | InitFlag.FLOCK_LOCKS : 0) |
      (this.options.writesBack ? InitFlag.WRITEBACK_CACHE : 0);
    return new ReplyWriter(64)
      .u32(MAJOR)
      .u32(MINOR)
      .u32(readAhead)
      .u32(offered & wanted)
      .u16(BACKGROUND_MAX)
      .u16((BACKGROUND_MAX * 3) / 4)
      .u32(TRANSFER_BYTES_MAX)
      .u32(1)
      .u16(this.options.requestPages)
      .u16(0)
      .u32(offered2 & InitFlag2.DIRECT_IO_ALLOW_MMAP).bytes;
  }
}

function notification(code: number, body: Buffer, withheldBytes = 0): Buffer {
  const header = new ReplyWriter(16)
    .u32(16 + body.length + withheldBytes)
    .u32(code)
    .u64(0n).bytes;
  return Buffer.concat([header, body]);
}
