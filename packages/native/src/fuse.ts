import { spawnSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { constants } from 'node:os';

import { getLogger } from '@daos/gurt';

import { addon, type WatcherHandle } from './addon.js';
import { mountOnLoopDevice } from './fuse_block.js';
import { FuseConnection } from './fuse_connection.js';
import { FuseNotifier } from './fuse_notifier.js';

/** Asks the kernel for a mount in the name of a user who may not mount; part of FUSE's own programs. */
const HELPER = 'fusermount3';
const READABLE = 1;
const MS_NOSUID = 2;
const MS_NODEV = 4;
const MS_NOATIME = 1024;
/** Optional mount flags: their bits for mount(2), and their names for the helper. */
const FLAGS = [
  { option: 'readOnly', bit: 1, name: 'ro' },
  { option: 'noExec', bit: 8, name: 'noexec' },
  { option: 'sync', bit: 16, name: 'sync' },
  { option: 'dirSync', bit: 128, name: 'dirsync' },
] as const;
/** Requests that are read before other work of the thread gets its turn. */
const REQUESTS_PER_TURN_MAX = 64;
/** Ends `receiveQueued` when callers refill the queue as fast as it is read. It has about one request per calling thread. */
const QUEUED_REQUESTS_MAX = 4096;
/** A smaller request is copied, a larger one keeps the buffer that it was read into. */
const COPIED_BYTES_MAX = 32 * 1024;
/**
 * Buffers of this size are costly: the system fills their pages with zeros, and the collector runs after every few. This covers the 64
 * requests of read-ahead that a mount has in flight, and some others.
 */
const SPARE_BUFFERS_MAX = 72;
/** Of `COPIED_BYTES_MAX` each, for replies. */
const SPARE_SMALL_BUFFERS_MAX = 64;

export interface FuseMountOptions {
  /** What `mount` and `df` show as the device. */
  readonly source: string;
  /** Shown behind `fuse.`. */
  readonly subtype: string;
  readonly readOnly?: boolean;
  /** As `noexec`, `sync` and `dirsync` of mount(8). */
  readonly noExec?: boolean;
  readonly sync?: boolean;
  readonly dirSync?: boolean;
  /** umount(2) is to wait for the reply to DESTROY. That takes root and a loop device; without them it does not wait. */
  readonly holdsUnmount?: boolean;
  /** Other users may use the mount, too. */
  readonly allowOther?: boolean;
  /** Largest request: data and what goes before it. */
  readonly requestBytesMax: number;
  /** So much the kernel asks for at a time; what it reads ahead begins at multiples of that. */
  readonly readBytesMax: number;
}

export interface FuseHandlers {
  /** A request, whole. The buffer is the handler's, until it gives it back with `recycle`, if it does. */
  request(bytes: Buffer): void;
  /** The file system was unmounted, or the device fails. Called once, not after `close`. */
  ended(error: Error | undefined): void;
}

/** The kernel's end of a file system that this process serves. */
export class FuseDevice {
  private readonly watcher: WatcherHandle;
  private readonly notifier: FuseNotifier;
  private buffer: Buffer;
  private readonly spare: Buffer[] = [];
  private readonly spareSmall: Buffer[] = [];
  private isOpen = true;
  private readonly notifying = new Set<Promise<unknown>>();

  private constructor(
    private readonly fd: number,
    readonly directory: string,
    private readonly connection: FuseConnection,
    private readonly requestBytesMax: number,
    private readonly handlers: FuseHandlers,
  ) {
    this.buffer = Buffer.allocUnsafeSlow(requestBytesMax);
    this.notifier = new FuseNotifier(fd);
    this.watcher = addon().watch(fd, () => this.receive(REQUESTS_PER_TURN_MAX));
    addon().watchSet(this.watcher, READABLE);
  }

  /**
   * Mounts at a folder: directly for the superuser, for others through `fusermount3`. Throws the system's errors; ENOENT of `spawn` when
   * the helper is not installed.
   */
  static mount(directory: string, options: FuseMountOptions, handlers: FuseHandlers): FuseDevice {
    const { source, subtype, allowOther = false } = options;
    const chosen = FLAGS.filter(({ option }) => options[option]);
    const common = `default_permissions,max_read=${options.readBytesMax}${allowOther ? ',allow_other' : ''}`;
    const uid = process.getuid?.() ?? 0;
    // once it is mounted, resolving the path would send this thread a request
    const canonical = realpathSync.native(directory);
    let fd: number;
    if (uid === 0) {
      const flags = chosen.reduce((bits, { bit }) => bits | bit, MS_NOSUID | MS_NODEV | MS_NOATIME);
      const own = `rootmode=40000,user_id=0,group_id=${process.getgid?.() ?? 0},${common}`;
      const plain = (): number => addon().fuseMount(directory, source, `fuse.${subtype}`, flags, own, '');
      try {
        fd = options.holdsUnmount ? mountOnLoopDevice(canonical, source, subtype, flags, own) : plain();
      } catch (error) {
        if (!options.holdsUnmount) throw error;
        fd = plain();
        getLogger('dfuse').warn(
          `umount will not wait for buffered changes (${(error as Error).message}): run "sync ${directory}" before it`,
        );
      }
    } else {
      const escaped = source.replace(/[\\,]/g, '\\$&');
      const list = `fsname=${escaped},subtype=${subtype},noatime,${common}${chosen.map(({ name }) => `,${name}`).join('')}`;
      const outcome = addon().fuseMountHelper(HELPER, directory, list);
      if (typeof outcome === 'string') {
        const reason = outcome.trim().replaceAll(`${HELPER}: `, '').replaceAll('\n', '; ') || 'it gave no reason';
        throw Object.assign(new Error(`${HELPER} failed to mount ${directory}: ${reason}`), { code: 'EPERM', syscall: 'mount' });
      }
      fd = outcome;
    }
    return new FuseDevice(fd, directory, new FuseConnection(canonical), options.requestBytesMax, handlers);
  }

  /**
   * Hands a reply over, in a few parts. False when nobody waits for it any more. Throws when the kernel does not take it: the caller of the
   * file system waits on, and is to get another one.
   */
  reply(parts: readonly Uint8Array[]): boolean {
    if (!this.isOpen) return false;
    const errno = addon().fuseSend(this.fd, parts);
    if (errno === 0) return true;
    // the mount may have ended, too
    if (errno === constants.errno.ENOENT || errno === constants.errno.ENODEV) return false;
    throw new Error(`the kernel rejected a FUSE reply of ${parts.length} parts: errno ${errno}`);
  }

  /**
   * Tells the kernel something that it has not asked for. It may have to wait for a lock that it keeps while it waits for a reply of this
   * process: so another thread writes. What the kernel knows nothing of (ENOENT) is no failure, and gives false.
   */
  async notify(message: Uint8Array): Promise<boolean> {
    return (await this.send(message, false)) === 0;
  }

  /** As `notify`, of a message whose last byte is withheld: the kernel acts on the rest, and then fails to read that byte. */
  async notifyTruncated(message: Uint8Array): Promise<void> {
    await this.send(message, true);
  }

  /** Settles when no notification is on its way. Before that the device must not be closed: a waiting one would keep it. */
  async notified(): Promise<void> {
    await Promise.all(this.notifying);
  }

  /** A buffer of at least so many bytes, up to `requestBytesMax`, for a reply as well. */
  takeBuffer(bytes = this.requestBytesMax): Buffer {
    if (bytes <= COPIED_BYTES_MAX) return this.spareSmall.pop() ?? Buffer.allocUnsafeSlow(COPIED_BYTES_MAX);
    return this.spare.pop() ?? Buffer.allocUnsafeSlow(this.requestBytesMax);
  }

  /** Takes a large request, or what `takeBuffer` has given: nobody uses it any more. Others are left alone. */
  recycle(bytes: Buffer): void {
    if (bytes.length === COPIED_BYTES_MAX && this.spareSmall.length < SPARE_SMALL_BUFFERS_MAX) this.spareSmall.push(bytes);
    if (bytes.length <= COPIED_BYTES_MAX || bytes.buffer.byteLength !== this.requestBytesMax) return;
    if (this.spare.length < SPARE_BUFFERS_MAX) this.spare.push(Buffer.from(bytes.buffer));
  }

  /** Takes the file system out of the tree, also when a program uses it: its next call there fails. */
  unmount(): void {
    if (!this.isOpen) return;
    const mountPoint = this.connection.mountPoint();
    // First, because the kernel may wait for this thread to answer DESTROY.
    this.close();
    if (mountPoint === undefined) return;
    if (process.getuid?.() === 0) addon().fuseUnmount(mountPoint);
    else spawnSync(HELPER, ['-u', '-z', '--', mountPoint], { stdio: 'ignore' });
  }

  /** Gives the device back: whoever waits for a reply gets ENOTCONN. */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.notifier.close();
    addon().watchClose(this.watcher);
    addon().closeFd(this.fd);
    this.connection.abort();
  }

  /** Passes the requests that the kernel has queued to the handler before it returns. */
  receiveQueued(): void {
    this.receive(QUEUED_REQUESTS_MAX);
  }

  /** Resolves with 0 or an errno that is no failure. */
  private async send(message: Uint8Array, isTruncated: boolean): Promise<number> {
    if (!this.isOpen) return 0;
    const done = this.notifier.send(message, isTruncated);
    const settled = done.catch(() => undefined).finally(() => this.notifying.delete(settled));
    this.notifying.add(settled);
    const errno = await done;
    if (errno === 0 || errno === constants.errno.ENOENT || (isTruncated && errno === constants.errno.EFAULT)) return errno;
    throw new Error(`the kernel rejected a FUSE notification: errno ${errno}`);
  }

  private receive(count: number): void {
    for (let left = count; left > 0 && this.isOpen; left--) {
      let length: number;
      try {
        length = addon().fuseReceive(this.fd, this.buffer);
      } catch (error) {
        this.end(error as Error);
        return;
      }
      if (length < 0) return;
      if (length === 0) {
        this.end(undefined);
        return;
      }
      const request = this.buffer.subarray(0, length);
      if (length <= COPIED_BYTES_MAX) this.handlers.request(Buffer.from(request));
      else {
        this.buffer = this.takeBuffer();
        this.handlers.request(request);
      }
    }
  }

  private end(error: Error | undefined): void {
    this.close();
    this.handlers.ended(error);
  }
}
