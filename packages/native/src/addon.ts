import type { Libfabric } from './fabric.js';
import { loadAddon } from './load_addon.js';

/** What the C++ half exports. Offsets and lengths are bytes; -1 means "would have to wait". */
interface Addon {
  bindMount(source: string, directory: string, flags: number): void;
  busyPollOpen(state: Float64Array): BusyPollHandle;
  busyPollFor(handle: BusyPollHandle, microseconds: number): void;
  crc32c(data: Uint8Array, seed?: number): number;
  /** Only where the processor can do it fast. */
  readonly crc32?: (data: Uint8Array, seed: number) => number;
  crc32cChunks(data: Uint8Array, firstBytes: number, chunkBytes: number, out: Uint32Array): number;
  readonly crc32cImplementation: string;
  digestUpdate(type: number, state: Int32Array, data: Uint8Array): void;
  md5Update(states: readonly Int32Array[], data: readonly Uint8Array[], length: number): void;
  fuseMount(directory: string, source: string, type: string, flags: number, options: string, cwd: string): number;
  fuseLoopAttach(): { fd: number; path: string };
  fuseMountHelper(helper: string, directory: string, options: string): number | string;
  fuseOpenControl(name: string): number;
  fuseGuardStart(script: string, abortFd: number): { pid: number; pipe: number };
  fuseGuardStop(pid: number, pipe: number): void;
  fuseUnmount(directory: string): void;
  fuseReceive(fd: number, into: Uint8Array): number;
  fuseSend(fd: number, parts: readonly Uint8Array[]): number;
  fuseNotifierOpen(fd: number, onWritten: (id: number, errno: number) => void): NotifierHandle;
  fuseNotifierSend(handle: NotifierHandle, id: number, message: Uint8Array, isTruncated: boolean): void;
  fuseNotifierClose(handle: NotifierHandle): void;
  galoisMultiply(rows: Uint8Array, sources: readonly Uint8Array[], targets: readonly Uint8Array[]): void;
  read(fd: number, offset: number, into: Uint8Array): Promise<number>;
  readNow(fd: number, offset: number, into: Uint8Array): number;
  write(fd: number, offsets: readonly number[], counts: readonly number[], buffers: readonly Uint8Array[], sync: boolean): Promise<number>;
  allocate(fd: number, offset: number, length: number): Promise<number>;
  punchHole(fd: number, offset: number, length: number): Promise<number>;
  startWriteback(fd: number): Promise<number>;
  dropCache(fd: number): number;
  size(fd: number): number;
  makeDirect(fd: number, sectorBytes: number): number;
  map(fd: number, length: number): ArrayBuffer;
  remainder(buffer: Uint8Array, alignment: number): number;
  writeInPlace(fd: number): boolean;
  uringOpen(): UringHandle;
  uringLimitCalls(ring: UringHandle, submissions: number): void;
  uringRead(ring: UringHandle, fd: number, offset: number, into: Uint8Array): Promise<number>;
  uringWrite(
    ring: UringHandle,
    fd: number,
    offsets: readonly number[],
    counts: readonly number[],
    buffers: readonly Uint8Array[],
    sync: boolean,
    inOrder: boolean,
  ): Promise<void>;
  seqListen(path: string, mode: number, backlog: number): number;
  seqConnect(path: string): number;
  seqAccept(fd: number): number;
  seqReceive(fd: number, into: Uint8Array): number;
  seqReceiveFds(fd: number): number[] | null | undefined;
  seqSend(fd: number, parts: readonly Uint8Array[]): number;
  mailboxOpen(name: string): number;
  memorySend(name: string, token: Uint8Array, length: number): ArrayBuffer;
  memoryReceive(mailbox: number, token: Uint8Array, length: number): ArrayBuffer;
  memoryUnmap(memory: ArrayBuffer): void;
  setAffinity(threadId: number, cpus: readonly number[]): void;
  setSendBuffer(fd: number, bytes: number): number;
  setUserTimeout(fd: number, ms: number): void;
  peerCredentials(fd: number): PeerCredentials;
  closeFd(fd: number): void;
  lockTake(path: string): ProcessLockHandle;
  /** Only where it was built with libfabric's headers. */
  readonly loadFabric?: () => Libfabric;
  zeroRange(fd: number, offset: number, length: number): Promise<number>;
  tryLock(fd: number): boolean;
  lockRelease(lock: ProcessLockHandle): void;
  userNames(uid: number, gid: number): Promise<UserNames>;
  xattrList(path: Uint8Array): Uint8Array[];
  xattrGet(path: Uint8Array, name: Uint8Array): Uint8Array;
  xattrGet(path: Uint8Array, name: Uint8Array, mayBeAbsent: true): Uint8Array | undefined;
  xattrSet(path: Uint8Array, name: Uint8Array, value: Uint8Array): void;
  xattrRemove(path: Uint8Array, name: Uint8Array): void;
  seekData(fd: number, offset: number): readonly [number, number];
  makeNode(path: Uint8Array, mode: number, device: number): void;
  setModified(path: Uint8Array, seconds: bigint, nanoseconds: number): void;
  watch(fd: number, callback: (ready: number) => void): WatcherHandle;
  watchSet(handle: WatcherHandle, events: number): void;
  watchClose(handle: WatcherHandle): void;
  watchRef(handle: WatcherHandle, keepsAlive: boolean): void;
}

/** Opaque. */
export interface BusyPollHandle {
  readonly _busyPoll: never;
}

/** Opaque. */
export interface NotifierHandle {
  readonly _notifier: never;
}

/** Opaque. */
export interface WatcherHandle {
  readonly _watcher: never;
}

/** Opaque. */
export interface ProcessLockHandle {
  readonly _lock: never;
}

/** Opaque. */
export interface UringHandle {
  readonly _uring: never;
}

/** The process at the other end of a Unix socket, as the kernel recorded it when it connected. */
export interface PeerCredentials {
  readonly pid: number;
  readonly uid: number;
  readonly gid: number;
}

/** What the system's databases say of a user; a name is absent when they do not know it. */
export interface UserNames {
  readonly user?: string;
  /** Name of the given (primary) group. */
  readonly group?: string;
  /** The user's other groups; those without a name are left out. */
  readonly groups: readonly string[];
}

let loaded: Addon | undefined;

/** The addon, loaded at first use. Throws when there is none, with what to do about it. */
export function addon(): Addon {
  return (loaded ??= loadAddon() as Addon);
}
