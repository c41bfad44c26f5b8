import { errorMessage } from '@daos/gurt';

import { addon } from './addon.js';

export const REMOTE_KEY_BYTES = 16;
const READABLE = 1;

export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

export interface FabricAddress extends HostAndPort {
  /** libfabric's name, such as `verbs`. */
  readonly provider: string;
}

export interface FabricListener {
  readonly address: HostAndPort;
  /** Readable when `nextRequest` may have a result. */
  readonly eventFd: number;
  /** The peer of the next connection request. An endpoint created from this listener takes it; otherwise the next call rejects it. */
  nextRequest(): HostAndPort | undefined;
  close(): void;
}

/**
 * One end of a connection. It has its own protection domain, so its keys are valid for its peer alone. At most 32 sends and reads, and 32
 * receives, may be in flight. `poll` reports each by its tag. After any error the endpoint must be closed.
 */
export interface FabricEndpoint {
  /** Readable when `nextEvent` may have a result. */
  readonly eventFd: number;
  /** Readable when `poll` has work, provided that `mayWait` has returned true since the last `poll`. */
  readonly completionFd: number;
  /** Sends or accepts the connection request. */
  connect(): void;
  nextEvent(): 'connected' | 'shutdown' | undefined;
  /** Returns a region for local operations. */
  register(memory: Uint8Array): number;
  /** Returns a region that the peer can read, and fills in the key for that. */
  expose(memory: Uint8Array, remoteKey: Uint8Array): number;
  /** Later reads of the region fail. One that has begun may continue: only `close` stops that. */
  revoke(region: number): void;
  receive(tag: number, region: number, offset: number, length: number): void;
  send(tag: number, region: number, offset: number, length: number): void;
  read(tag: number, region: number, offset: number, length: number, remoteKey: Uint8Array, remoteOffset: number): void;
  /** Writes a pair of tag and received length for each completed operation, and returns their number. */
  poll(completions: Uint32Array): number;
  mayWait(): boolean;
  /** When it returns, no region is read or written any more. */
  close(): void;
}

/** Throws system errors. ENODATA: no device fits. */
export interface Libfabric {
  readonly Listener: new (address: FabricAddress) => FabricListener;
  readonly Endpoint: new (origin: FabricAddress | FabricListener) => FabricEndpoint;
  /** Throws unless the provider has a device with this local address. */
  probe(address: FabricAddress): void;
  /** Whether a device reaches a remote address. It waits for ARP on a helper thread; the constructor of an endpoint would block for that. */
  resolve(address: FabricAddress): Promise<boolean>;
}

let loaded: Libfabric | undefined;

/** Loads libfabric at first use. Throws when it is unavailable, with the remedy. */
export function libfabric(): Libfabric {
  const { loadFabric } = addon();
  if (!loadFabric) throw new Error('this build has no support for libfabric: install libfabric-dev, and build DAOS again');
  try {
    return (loaded ??= loadFabric());
  } catch (cause) {
    throw new Error(`libfabric does not load (${errorMessage(cause)}): install libfabric1`, { cause });
  }
}

/** Calls back while a descriptor is readable. The returned function ends that, and must be called before the descriptor is closed. */
export function watchReadable(fd: number, keepsAlive: boolean, readable: () => void): () => void {
  const watcher = addon().watch(fd, readable);
  addon().watchSet(watcher, READABLE);
  addon().watchRef(watcher, keepsAlive);
  return () => addon().watchClose(watcher);
}
