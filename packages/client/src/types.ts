import type { TlsFiles } from '@daos/cart';
import type { Epoch, ObjectId, Recx, Uuid } from '@daos/common';
import type { ArrayLink, LinkedValues, ObjectState } from '@daos/object/dc';

import type {
  Container,
  ContainerCounters,
  ContainerFilter,
  ContainerOpenOptions,
  PropValue,
  PropValues,
} from './container/container_types.js';

/** Options that every operation that talks to a server takes. */
export interface OpOptions {
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
}

/** One akey to write. `size` 0 for arrays and `null` values punch. */
export type UpdateIod =
  | { readonly akey: Uint8Array | string; readonly type: 'single'; readonly value: Value | null; readonly flags?: number }
  | {
      readonly akey: Uint8Array | string;
      readonly type: 'array';
      /** Bytes per record; default 1. */
      readonly recordSize?: number;
      readonly recxs: readonly Recx[];
      /** All extents' records back to back; `null` punches the extents. */
      readonly value: Uint8Array | null;
      readonly flags?: number;
    };

/** One akey to read. */
export type FetchIod =
  | { readonly akey: Uint8Array | string; readonly type: 'single'; readonly flags?: number }
  | {
      readonly akey: Uint8Array | string;
      readonly type: 'array';
      readonly recordSize?: number;
      readonly recxs: readonly Recx[];
      /** Where the records land; holes leave it untouched. Made (zero-filled) when absent. */
      readonly into?: Uint8Array;
      readonly flags?: number;
    };

export interface FetchedValue {
  /** Length of the single value or record size; 0 when nothing is there. */
  readonly size: number;
  /** Single: the value. Array: the buffer of all requested extents, holes untouched. */
  readonly data: Uint8Array;
  /** Array: extents that are present, in request order. */
  readonly present: readonly Recx[];
}

export interface ListPage<T> {
  readonly items: readonly T[];
  /** Give it back to go on; undefined at the end. */
  readonly next: Uint8Array | undefined;
}

export interface ListOptions extends OpOptions {
  readonly anchor?: Uint8Array | undefined;
  /** Most items of one page. */
  readonly limit?: number;
}

export interface DkeyListOptions extends ListOptions {
  /** Lists only this redundancy group, an index into `layout().groups`. The groups partition the keys, so they can be listed in parallel. */
  readonly group?: number | undefined;
}

export type Key = Uint8Array | string;

/** Text is kept as UTF-8. */
export type Value = Uint8Array | string;

/**
 * A transaction handle; `undefined` where one is taken means "now, on its own" (DAOS_TX_NONE). Those of `Container.txOpenSnap`
 * read a snapshot, those of `Container.txOpen` change what they have read.
 */
export interface Tx {
  readonly epoch: Epoch;
}

/** `failed`: something that was read has changed; only `restart` and `close` are possible. */
export type TxState = 'open' | 'committing' | 'committed' | 'aborted' | 'failed' | 'restarting';

export interface TxOptions {
  /** Modifications are refused with DER_NO_PERM. */
  readonly readOnly?: boolean;
  /** Values are taken when the transaction commits: their buffers stay unchanged until then. Else they are copied at once. */
  readonly zeroCopy?: boolean;
  /**
   * With `readOnly`: it reads as of this epoch, which needs no snapshot. Servers keep what was overwritten for 20 s at least; where it may be
   * gone, reads are DER_EP_OLD.
   */
  readonly at?: Epoch;
  /**
   * Ties the commit to the container's `LeaseSession`: it fails with DER_EP_RO where that has expired since, and with `leased` also where a
   * target does not know it.
   */
  readonly session?: 'fenced' | 'leased';
  /** With `session`: the commit may use the space that was granted to the session. */
  readonly isGranted?: boolean;
  /** @internal With a leased session: no write goes beyond the present bound of its array, so the commit does not read the bounds. */
  readonly isWithinBounds?: boolean | undefined;
  /** @internal The commit deposits large values at once, but takes effect only after this resolves. DER_CANCELED if it is false. */
  readonly turn?: Promise<boolean> | undefined;
}

/**
 * `free`: all that it writes serves to remove data, so it may use the reserve for that. `store`: it needs space although it punches keys.
 * Without an intent, a small transaction that punches keys counts as an amendment, like a rename.
 */
export type TxIntent = 'free' | 'store';

/**
 * Operations on any objects of a container that happen as one, as if nobody else were at work. Modifications are kept here until
 * `commit`, and reads do not see them. DER_TX_RESTART from any operation means that somebody else was faster: `restart`, then do all
 * again (`Container.runTx` does so).
 */
export interface Transaction extends Tx, AsyncDisposable {
  readonly state: TxState;
  /** As of when it reads; after `commit`, when its changes were made. DER_UNINIT before one is known. */
  readonly epoch: Epoch;
  /**
   * Demands that values are there when it commits: what an update with the same descriptors would have stored, `null` for nothing. For who
   * knows them already: nothing is read now, and the commit fails with DER_TX_RESTART when one does not hold.
   */
  expect(object: DaosObject, dkey: Key, iods: readonly UpdateIod[]): void;
  /** As `expect`, for the values of a lease. */
  rely(lease: Lease): void;
  /** Says what this attempt is for, which decides whether it passes at a quota or in a full pool. The last call counts. */
  intend(intent: TxIntent | undefined): void;
  /**
   * Makes all modifications, or none. DER_TX_RESTART when something that was read has changed, DER_ALREADY when it has committed,
   * DER_NO_PERM when it was aborted or has failed. After any other error nothing has changed, and the transaction is aborted. Only when
   * nobody answered within the deadline it may have happened: it stays `committing`, and another `commit` asks for the outcome.
   */
  commit(options?: OpOptions): Promise<void>;
  /** Forgets all modifications. DER_ALREADY the second time, DER_NO_PERM unless it is open. */
  abort(): Promise<void>;
  /** Begins anew after a short, growing pause. DER_NO_PERM unless it has failed. */
  restart(options?: OpOptions): Promise<void>;
  /** Forgets it, also when it is open. DER_BUSY while it commits. */
  close(): Promise<void>;
}

/**
 * Values that rarely change, and that one transaction after the other relies on. While that is so, their targets promise to keep them for
 * a quarter of a second at a time, and take no part in these transactions. A change of the dkey waits for as long, unless it is a
 * transaction through the same handle of the container. It need not be closed.
 */
export interface Lease {
  /** True when a read-only transaction that has read something would find the values, and need not read them. */
  covers(tx: Tx): boolean;
}

/** The native object interface (daos_obj_*). */
export interface DaosObject extends AsyncDisposable {
  readonly oid: ObjectId;
  /** `epochAt`, in a transaction: the commit's epoch replaces 8 bytes (little-endian) at this offset of the first value. */
  update(
    tx: Tx | undefined,
    dkey: Key,
    iods: readonly UpdateIod[],
    options?: OpOptions & { flags?: number; epochAt?: number },
  ): Promise<void>;
  fetch(
    tx: Tx | undefined,
    dkey: Key,
    iods: readonly FetchIod[],
    options?: OpOptions & { flags?: number; sizeOnly?: boolean },
  ): Promise<FetchedValue[]>;
  /** As `fetch` for each of the dkeys, in one RPC per redundancy group. For small values; `into` is not used. */
  fetchMany(dkeys: readonly Key[], iods: readonly FetchIod[], options?: OpOptions & { tx?: Tx | undefined }): Promise<FetchedValue[][]>;
  /** As `fetchMany`, with the size and content of the small byte arrays whose IDs the values hold. Not a stable interface. */
  fetchLinked?(tx: Tx | undefined, dkeys: readonly Key[], iods: readonly FetchIod[], link: ArrayLink): Promise<LinkedValues[]>;
  /** A lease on values as `Transaction.expect` takes them, of 1 KiB at most. Nothing is asked now. */
  lease(dkey: Key, iods: readonly UpdateIod[]): Lease;
  /**
   * The short way for a transaction that relies on leases and writes one new dkey. Returns its epoch; undefined when it has to go the long way:
   * a lease does not hold now, or the object has replicas. DER_EXIST when the dkey is there.
   */
  insert(dkey: Key, iods: readonly UpdateIod[], leases: readonly Lease[]): Promise<Epoch | undefined>;
  /** @deprecated Does nothing: a shared lease of `Container.leaseSession` proves that a dkey is absent. */
  keepRoster(): void;
  /** @deprecated Always false, which means that it takes a fetch to know. */
  lacks(dkey: Key): boolean;
  /**
   * `likelyDkey`, in a transaction: the object may well have no other one. Its other groups are asked first, and take no part if they were never
   * written. What others write there before the commit stays, as if they had written after it. `soleDkey`: the caller knows
   * that they were not.
   * For a bounded array, the commit verifies either hint, and fails with DER_TX_RESTART once if it is wrong.
   */
  punch(tx: Tx | undefined, options?: OpOptions & { likelyDkey?: Key; soleDkey?: Key }): Promise<void>;
  /** For a bounded array that has lost its first group: makes its size count the remaining chunks again. Returns whether there were any. */
  restoreBound?(options?: OpOptions): Promise<boolean>;
  punchDkey(tx: Tx | undefined, dkey: Key, options?: OpOptions & { flags?: number }): Promise<void>;
  punchAkeys(tx: Tx | undefined, dkey: Key, akeys: readonly Key[], options?: OpOptions & { flags?: number }): Promise<void>;
  listDkeys(tx: Tx | undefined, options?: DkeyListOptions): Promise<ListPage<Uint8Array>>;
  listAkeys(tx: Tx | undefined, dkey: Key, options?: ListOptions): Promise<ListPage<Uint8Array>>;
  listRecxs(
    tx: Tx | undefined,
    dkey: Key,
    akey: Key,
    options?: ListOptions & { descending?: boolean },
  ): Promise<ListPage<{ recx: Recx; epoch: Epoch; recordSize: number }>>;
  /** All dkeys, page by page. */
  dkeys(tx?: Tx, options?: OpOptions): AsyncIterable<Uint8Array>;
  akeys(dkey: Key, tx?: Tx, options?: OpOptions): AsyncIterable<Uint8Array>;
  queryKey(
    tx: Tx | undefined,
    flags: number,
    at?: { dkey?: Key; akey?: Key },
    options?: OpOptions,
  ): Promise<{ dkey?: Uint8Array; akey?: Uint8Array; recx?: Recx }>;
  /** Anchor from which `listDkeys` (or `listAkeys` of the dkey, with an akey) begins at the given key. */
  keyToAnchor(dkey: Key, akey?: Key, options?: OpOptions): Promise<Uint8Array>;
  queryMaxEpoch(tx: Tx | undefined, options?: OpOptions): Promise<Epoch>;
  /** As `ArrayObject.life`, in the group of a dkey. */
  life(dkey: Key, options?: OpOptions): Promise<{ born: Epoch; punched: Epoch }>;
  /**
   * Has the servers compare all replicas in service, and each parity with its data: at the snapshot of `tx`, or else in the present and in all
   * snapshots. They repair corrupt values on the way. DER_MISMATCH when copies differ, DER_CSUM when one stays corrupt.
   */
  verify(tx: Tx | undefined, options?: OpOptions): Promise<void>;
  /** As `verify`, but it returns what was found. */
  inspect(tx: Tx | undefined, options?: OpOptions): Promise<ObjectVerdict>;
  /**
   * Gives each replica or erasure-coded shard the newest intact version of every value. Counts dkeys: `lost` ones have a value without an
   * intact copy, and the parity of `unverified` ones was computed from data without checksums. `ranks`: where shards were modified.
   * `ambiguous` ones have a value that may have been deleted on the shards that lack it; only `force` repairs them, by keeping it.
   */
  repair(
    options?: { force?: boolean } & OpOptions,
  ): Promise<{ repaired: number; unverified: number; lost: number; ambiguous: number; ranks: readonly number[] }>;
  /** Layout: per group the (rank, target) of its shards. */
  layout(): {
    readonly version: number;
    readonly className: string;
    readonly groups: readonly (readonly { rank: number; target: number }[])[];
  };
  close(): Promise<void>;
}

/** Flat key-value object (daos_kv_*). */
export interface KvObject extends AsyncDisposable {
  readonly oid: ObjectId;
  /** `flags`: Cond.DKEY_INSERT / DKEY_UPDATE. */
  put(key: Key, value: Value, options?: OpOptions & { tx?: Tx; flags?: number }): Promise<void>;
  /**
   * Stores many values with one RPC per target, 1,024 keys and 1 MiB; all are durable when it resolves. The last value of a repeated key
   * wins. An invalid entry fails the call before anything is written. Without `tx` it is not atomic: after a failure, any of the keys may
   * have their new value.
   */
  putMany(entries: Iterable<readonly [Key, Value]>, options?: OpOptions & { tx?: Tx }): Promise<void>;
  /** undefined when the key is absent. With an encoding (`'utf8'`) text, else bytes. */
  get(key: Key, options: BufferEncoding | (OpOptions & { tx?: Tx; encoding: BufferEncoding })): Promise<string | undefined>;
  get(key: Key, options?: OpOptions & { tx?: Tx }): Promise<Buffer | undefined>;
  /** As `get`, for many keys in their order, with one RPC per target, 1,024 keys and 1 MiB. In a transaction, each key takes an RPC. */
  getMany(
    keys: Iterable<Key>,
    options: BufferEncoding | (OpOptions & { tx?: Tx; encoding: BufferEncoding }),
  ): Promise<(string | undefined)[]>;
  getMany(keys: Iterable<Key>, options?: OpOptions & { tx?: Tx }): Promise<(Buffer | undefined)[]>;
  /** Size of the value in bytes, undefined when the key is absent. */
  size(key: Key, options?: OpOptions & { tx?: Tx }): Promise<number | undefined>;
  remove(key: Key, options?: OpOptions & { tx?: Tx; flags?: number }): Promise<void>;
  /** Removes many keys, in batches like those of `putMany`. */
  removeMany(keys: Iterable<Key>, options?: OpOptions & { tx?: Tx }): Promise<void>;
  list(options?: DkeyListOptions & { tx?: Tx }): Promise<ListPage<Buffer>>;
  keys(options?: OpOptions & { tx?: Tx }): AsyncIterable<Buffer>;
  /** Punches the whole object. */
  destroy(options?: OpOptions & { tx?: Tx }): Promise<void>;
  close(): Promise<void>;
}

export interface ArraySizeOptions extends OpOptions {
  readonly tx?: Tx;
  /**
   * Fails with DER_EP_OLD instead of returning a size, an end or holes that may be the result of `destroy`; `life` then decides. Targets
   * remember a destruction for 20 s at least. It takes no additional request.
   */
  readonly unlessDestroyed?: boolean;
}

export interface ArrayReadOptions extends ArraySizeOptions {
  /** Is called when holes of a byte array were read as zeros. */
  readonly onHoles?: () => void;
}

export interface ArrayResizeOptions extends OpOptions {
  /** @internal Outside a transaction, each step is fenced as `TxOptions.session` says, and begins only after this has succeeded. */
  readonly confirm?: (() => Promise<void> | undefined) | undefined;
}

/** One-dimensional array of fixed-size cells (daos_array_*), chunked over dkeys. Indices and counts in cells. */
export interface ArrayObject extends AsyncDisposable {
  readonly oid: ObjectId;
  readonly cellSize: number;
  readonly chunkSize: number;
  read(ranges: readonly Recx[] | Recx, into: Uint8Array, options?: ArrayReadOptions): Promise<{ bytesRead: number }>;
  /** With `inSession`, outside a transaction, it is fenced as `TxOptions.session` says. That function gets the epoch of each chunk. */
  write(
    ranges: readonly Recx[] | Recx,
    data: Uint8Array,
    options?: OpOptions & Pick<TxOptions, 'session' | 'isGranted'> & { tx?: Tx; inSession?: (epoch: Epoch) => void },
  ): Promise<void>;
  /** What `stat` returns, from what `LeaseSession.acquire` has read. `isInFirstGroup`: only the group of the first chunk was ever written. */
  statOf(state: ObjectState): { size: bigint; maxEpoch: Epoch; isWhole: boolean; isInFirstGroup: boolean };
  /** Frees cells; the array ends behind the last one that is left. Outside of a transaction a range may have any length. */
  punch(ranges: readonly Recx[] | Recx, options?: OpOptions & { tx?: Tx }): Promise<void>;
  /** As `punch`, but the size stays: where the last cell is in the range, it becomes zero. */
  clear(range: Recx, options?: ArrayResizeOptions): Promise<void>;
  /** Makes the array at least so long. Unlike `setSize` it cuts nothing off that others have written meanwhile. */
  grow(size: bigint, options?: ArrayResizeOptions): Promise<void>;
  getSize(options?: ArraySizeOptions): Promise<bigint>;
  /** Size and highest epoch. `isWhole`: it is known to have no holes. */
  stat(options?: ArraySizeOptions): Promise<{ size: bigint; maxEpoch: Epoch; isWhole: boolean }>;
  /**
   * When it was last destroyed, and when its first chunk, or one beside it, was first written since; in one transaction both have the same epoch.
   * 0 for what has not happened; a destruction is forgotten after 20 s at the earliest.
   */
  life(options?: OpOptions): Promise<{ born: Epoch; punched: Epoch }>;
  /** Cells that are stored of an array of this size: holes are not. Never too few: where more than 16 chunks hold anything, each counts whole. */
  countStored(size: bigint, options?: OpOptions & { tx?: Tx }): Promise<bigint>;
  /**
   * The first index from one on where data or a hole are, as `lseek` tells it: the end counts as a hole, and from there on the answer is
   * undefined. Holes are whole chunks that were never written, or were cut off or cleared.
   */
  seek(what: 'data' | 'hole', from: bigint, options?: OpOptions & { tx?: Tx }): Promise<bigint | undefined>;
  setSize(size: bigint, options?: ArrayResizeOptions & { tx?: Tx }): Promise<void>;
  /** The handle for another process, which gives it to `Container.arrayFromGlobal`. */
  toGlobal(): Uint8Array;
  destroy(options?: OpOptions & { tx?: Tx }): Promise<void>;
  close(): Promise<void>;
}

export interface ObjectCreateOptions {
  /** Class name, e.g. `SX`, `S1`, or class ID; automatic when absent. */
  readonly class?: string | number;
  /** Class hints (DAOS_OCH_*), used when no class is given. */
  readonly hints?: number;
}

export interface PoolTierInfo {
  readonly mediaType: 'scm' | 'nvme';
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly meanBytes: number;
}

export interface PoolInfo {
  readonly uuid: Uuid;
  readonly label: string | undefined;
  readonly targetCount: number;
  readonly activeTargetCount: number;
  readonly disabledTargetCount: number;
  /** Data awaits a rebuild or a dead rank, or too few ranks are left for the redundancy of a container or of the pool service. */
  readonly isDegraded: boolean;
  readonly mapVersion: number;
  readonly layoutVersion: number;
  readonly upgradeLayoutVersion: number;
  readonly leaderRank: number;
  readonly serviceRanks: readonly number[];
  readonly enabledRanks: readonly number[];
  readonly disabledRanks?: readonly number[];
  /** Ranks of which any target serves. One excluded target is enough to list a rank as disabled. */
  readonly servingRanks?: readonly number[];
  /** Serving ranks that do not respond. */
  readonly deadRanks?: readonly number[];
  readonly state: string;
  readonly rebuildState: 'idle' | 'busy' | 'done';
  /** The rebuild that goes on, or the last one; see `PoolRebuildInfo`. */
  readonly rebuild?: PoolRebuildInfo;
  readonly tiers: readonly PoolTierInfo[];
}

/** How many more failures a pool tolerates, and what is wrong with it. A count of -1 means that the subject is unavailable. */
export interface PoolHealth {
  /** As in `PoolInfo`, but it also counts ranks that are silent and not yet declared dead. */
  readonly isDegraded: boolean;
  readonly containerCount: number;
  /** At most 256, those that tolerate the least first. `failures` counts fault domains at the container's `rd_lvl`. */
  readonly containers: readonly { readonly name: string; readonly redundancyFactor: number; readonly failures: number }[];
  /** Ranks that the pool service can lose. */
  readonly serviceFailures: number;
  /** Servers that the management service can lose; undefined: unknown. */
  readonly managementFailures?: number | undefined;
  /** In the order in which to solve them, each with the command to run. */
  readonly problems: readonly { readonly text: string; readonly command: string }[];
}

/** An object in a pool's record of damage. */
export interface DamagedObject {
  readonly container: Uuid;
  /** Of the container. */
  readonly label: string | undefined;
  readonly oid: ObjectId;
  /** See `ObjectVerdict`. */
  readonly state: Exclude<ObjectVerdict['state'], 'sound'>;
  /** A snapshot that needs the lost data, if the present does not. */
  readonly snapshot: Epoch | undefined;
}

/** What the servers have found in an object. */
export interface ObjectVerdict {
  /**
   * `damaged`: a copy is corrupt and could not be repaired, but the data can be read. `inconsistent`: copies with valid checksums disagree.
   * `lost`: some bytes have no intact copy.
   */
  readonly state: 'sound' | 'damaged' | 'inconsistent' | 'lost';
  /** Where, unless it is sound. */
  readonly detail: string;
  /** Corrupt values that were repaired on the way. */
  readonly repaired: number;
}

/** How data move, or moved, after the pool's members had changed. */
export interface PoolRebuildInfo {
  /** `rebuildState`, or how a rebuild with an error ends or has ended. */
  readonly derivedState?: 'idle' | 'busy' | 'done' | 'stopping' | 'stopped' | 'failing' | 'failed';
  /** 0, or the negative DER number of what went wrong. */
  readonly errorStatus: number;
  /** Objects that have to be copied, as far as they are found. */
  readonly found: number;
  readonly objects: number;
  readonly records: number;
  readonly bytes: number;
  readonly seconds: number;
}

/** State and space of one target of a pool. The space is 0 while the target is excluded or its engine does not respond. */
export interface PoolTargetInfo {
  readonly rank: number;
  readonly target: number;
  readonly state: 'unknown' | 'down_out' | 'down' | 'up' | 'up_in' | 'new' | 'drain';
  readonly scm: { readonly totalBytes: number; readonly freeBytes: number };
  readonly nvme: { readonly totalBytes: number; readonly freeBytes: number };
}

export interface Pool extends AsyncDisposable {
  readonly uuid: Uuid;
  readonly label: string | undefined;
  query(options?: OpOptions): Promise<PoolInfo>;
  /** `target`: the index on its rank. DER_NONEXIST when the pool has no such rank or target. */
  queryTarget(rank: number, target: number, options?: OpOptions): Promise<PoolTargetInfo>;
  contCreate(
    options?: {
      label?: string;
      type?: 'POSIX' | 'HDF5' | 'PYTHON' | 'unknown';
      props?: PropValues;
      attrs?: Readonly<Record<string, Value>>;
      uuid?: Uuid;
    } & OpOptions,
  ): Promise<Uuid>;
  /** By label or UUID. DER_NONEXIST when there is none, DER_NO_PERM when the caller may not. */
  contOpen(labelOrUuid: string, options?: ContainerOpenOptions): Promise<Container>;
  /** Imports the result of `Container.toGlobal`. DER_INVAL for another pool's. DER_NO_HDL if it is closed, unless it is self-contained. */
  contFromGlobal(handle: Uint8Array, options?: OpOptions): Promise<Container>;
  /** DER_BUSY while handles are open, unless `force`. */
  contDestroy(labelOrUuid: string, options?: { force?: boolean } & OpOptions): Promise<void>;
  /** Probes the pool's ranks, which takes up to 3 s if one is silent. */
  health(options?: OpOptions): Promise<PoolHealth>;
  /** The objects that are known to be damaged, the worst first. The list is bounded. Servers up to 0.7.0 know of none. */
  damage(options?: OpOptions): Promise<{ readonly objects: readonly DamagedObject[]; readonly isComplete: boolean }>;
  contList(options?: OpOptions): Promise<{ uuid: Uuid; label: string | undefined }[]>;
  /** Containers that satisfy the conditions, with their counters and times. DER_INVAL for more than 8 conditions. */
  contFilter(filter?: ContainerFilter, options?: OpOptions): Promise<ContainerCounters[]>;
  getAttrs(names: readonly string[], options?: OpOptions): Promise<Uint8Array[]>;
  setAttrs(attrs: Readonly<Record<string, Value>>, options?: OpOptions): Promise<void>;
  listAttrs(options?: OpOptions): Promise<string[]>;
  delAttrs(names: readonly string[], options?: OpOptions): Promise<void>;
  /** Properties as stored, by the names that `dmg pool get-prop` prints; all when none are given. */
  getProps(names?: readonly string[], options?: OpOptions): Promise<PropValue[]>;
  /** The handle for another process of the same user, which gives it to `Daos.poolFromGlobal`. */
  toGlobal(): Uint8Array;
  close(): Promise<void>;
}

export interface DaosInitOptions {
  /** System name; default `daos_server`. */
  readonly system?: string;
  /**
   * Folder of the agent's socket. Default: `$DAOS_AGENT_DRPC_DIR`, else the folder of a system started here
   * (`./.daos`), else `/var/run/daos_agent`.
   */
  readonly agentDir?: string;
}

/** What this client was told about the system when it attached. */
export interface SystemInfo {
  readonly name: string;
  /** Fabric provider, e.g. `ofi+tcp`. */
  readonly provider: string;
  /** Socket of the agent that told it. */
  readonly agentPath: string;
  /** Version of the servers, `major.minor.patch`. */
  readonly serverVersion: string;
  readonly rankUris: readonly { readonly rank: number; readonly uri: string }[];
  /** Ranks on hosts that run the management service. */
  readonly accessPointRanks: readonly number[];
  /** Certificate files that clients show to the engines, which want some; undefined: they want none. */
  readonly tls: TlsFiles | undefined;
}

export interface Daos extends AsyncDisposable {
  readonly system: string;
  systemInfo(): SystemInfo;
  /**
   * With `reconnect`, the pool and the containers opened through it survive a restart of the agent or the system, and an eviction: an
   * operation that finds its handle closed opens a new one and continues, waiting until its deadline while the agent or the system is down.
   * It fails with DER_NO_HDL if the pool or container was destroyed or access is now denied. Handles from `toGlobal` are not replaced.
   */
  poolConnect(labelOrUuid: string, options?: { mode?: 'ro' | 'rw' | 'ex'; reconnect?: boolean } & OpOptions): Promise<Pool>;
  /** Imports the result of `Pool.toGlobal` without an RPC. Closing it affects only this process; it ends when its owner closes it. */
  poolFromGlobal(handle: Uint8Array): Pool;
  /** Pools that the caller may see. */
  poolList(options?: OpOptions): Promise<{ uuid: Uuid; label: string; serviceRanks: number[] }[]>;
  /**
   * For tests of applications: lets places in the engines fail. `failLoc` names the place and how often it fails
   * (`FailId | FailMode` of `@daos/gurt`; 0: none), `failValue` is an argument of it, `failNum` a number of failures.
   * Of the engine `rank`, else of all. `extra`: the `failValue` that goes with a `failLoc`. DER_INVAL for bad numbers,
   * DER_NOSYS from engines that were started without a D_FI_CONFIG.
   */
  debugSetParams(
    param: 'failLoc' | 'failValue' | 'failNum',
    value: number,
    options?: OpOptions & { rank?: number; extra?: number },
  ): Promise<void>;
  /** Writes a line of at most 1024 characters to the log of every engine. */
  debugAddMark(mark: string, options?: OpOptions): Promise<void>;
  close(): Promise<void>;
}
