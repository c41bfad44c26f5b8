import type { Epoch, ObjectId, Uuid } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import type { DumpedValue, LeaseSession, NearIds } from '@daos/object/dc';

import type {
  ArrayObject,
  DaosObject,
  KvObject,
  ListOptions,
  ListPage,
  ObjectCreateOptions,
  OpOptions,
  Transaction,
  Tx,
  TxOptions,
  Value,
} from '../types.js';
import type { FileMetrics } from '../telemetry/file_metrics.js';

/** What the service counts of a container. */
export interface ContainerCounters {
  readonly uuid: Uuid;
  readonly label: string | undefined;
  /** 0 when there is none. */
  readonly latestSnapshot: Epoch;
  readonly snapshotCount: number;
  readonly handleCount: number;
  readonly openTime: Epoch;
  readonly closeModifyTime: Epoch;
}

export interface ContainerInfo extends ContainerCounters {
  readonly layoutType: string;
  readonly redundancyFactor: number;
}

export interface ContainerUsage {
  /** Of the current keys and values. Replicas, parity, snapshots and overwritten versions do not count. */
  readonly usedBytes: number;
  /** Of snapshots, and of overwritten or deleted versions that are not reclaimed yet. Replicas and parity do not count. */
  readonly retainedBytes: number;
  /** The property `total_quota`, which limits the sum of both; 0 for none. */
  readonly totalQuotaBytes: number;
  /** The property `quota`; 0 for none. */
  readonly quotaBytes: number;
  /** False while a target is counting, as after an upgrade or a rebuild. */
  readonly isComplete: boolean;
}

export interface Snapshot {
  readonly epoch: Epoch;
  readonly name: string | undefined;
  /** The names of the holds that keep it from being destroyed; absent without any. */
  readonly holds?: readonly string[] | undefined;
}

/** A property as libdaos has it: `name` as the CLI prints it (`label`, `rd_fac`, `cksum`, ...). */
export interface PropValue {
  readonly name: string;
  readonly value: string | bigint | readonly string[];
}

/** Properties to set, by name: as text (`rd_fac: '1'`), or as `getProps` returns them. */
export type PropValues = Readonly<Record<string, PropValue['value']>>;

export interface ContainerOpenOptions extends OpOptions {
  /** `ex`: nobody else has it open; for its owner. Default `ro`. */
  readonly mode?: 'ro' | 'rw' | 'ex';
  /** Closes handles first: the caller's own (with `ro`, `rw`), or everyone's (with `ex`). */
  readonly evict?: boolean;
  /** Opens it although it may have lost data. */
  readonly force?: boolean;
  /** With `ro`: leaves the times of the last open and change as they are. */
  readonly keepTimes?: boolean;
}

/** Conditions on containers; without any, all containers match. */
export interface ContainerFilter {
  /** All have to hold, or `any` of them. Default `all`. */
  readonly match?: 'all' | 'any';
  readonly conditions?: readonly {
    readonly key: 'openTime' | 'modifyTime' | 'snapshotCount' | 'handleCount';
    readonly is: '==' | '!=' | '<' | '<=' | '>' | '>=';
    readonly value: bigint | number;
  }[];
}

/** Who may do what, entries in text form (`A::alice@:rw`), and whose it is. */
export interface ContainerAcl {
  readonly entries: readonly string[];
  readonly owner: string;
  readonly group: string;
}

/** What a container is, beside its objects. */
export interface ContainerMetadata {
  readonly uuid: Uuid;
  readonly label: string | undefined;
  query(options?: OpOptions): Promise<ContainerInfo>;
  /** The part of `query` that needs no permission to read properties. */
  counters(options?: OpOptions): Promise<ContainerCounters>;
  /** Asks every engine of the pool. An upper bound while the container is being modified. */
  usage(options?: OpOptions): Promise<ContainerUsage>;
  /** Properties by number (container properties start at 0x1000), as stored. */
  getProps(names?: readonly string[], options?: OpOptions): Promise<PropValue[]>;
  setProps(props: PropValues, options?: OpOptions): Promise<void>;
  setAttrs(attrs: Readonly<Record<string, Value>>, options?: OpOptions): Promise<void>;
  /** Values in the order of the names; DER_NONEXIST names the first missing one. */
  getAttrs(names: readonly string[], options?: OpOptions): Promise<Uint8Array[]>;
  listAttrs(options?: OpOptions): Promise<string[]>;
  delAttrs(names: readonly string[], options?: OpOptions): Promise<void>;
  getAcl(options?: OpOptions): Promise<ContainerAcl>;
  /** Replaces the whole list. DER_INVAL, DER_NO_PERM. */
  overwriteAcl(entries: readonly string[], options?: OpOptions): Promise<void>;
  /** Adds entries; one for a principal that has one replaces it. */
  updateAcl(entries: readonly string[], options?: OpOptions): Promise<void>;
  /** `OWNER@`, `GROUP@`, `EVERYONE@`, `u:name@` or `g:name@`. DER_NONEXIST when it has no entry. */
  deleteAcl(principal: string, options?: OpOptions): Promise<void>;
  /** Principals, `name@`; at least one. DER_NONEXIST for one that this host does not know, unless `noCheck`. */
  setOwner(owner: { readonly user?: string; readonly group?: string; readonly noCheck?: boolean }, options?: OpOptions): Promise<void>;
  /**
   * Sets an unclean container healthy: clients read and write again. DER_BUSY while a rank that failed is being reintegrated. DER_RF
   * while it is excluded, unless `force` gives up the data that it holds.
   */
  clearStatus(options?: OpOptions & { readonly force?: boolean }): Promise<void>;
  /**
   * Keeps the present state readable at the epoch that it returns. A name has 1 to 127 bytes and no control characters (DER_INVAL), and is
   * unique in the container (DER_EXIST). DER_NO_PERM without write access.
   */
  createSnapshot(options?: OpOptions & { readonly name?: string | undefined }): Promise<Epoch>;
  /** Epochs and names, ascending by epoch. */
  snapshots(options?: OpOptions): Promise<Snapshot[]>;
  /** The epoch of a named snapshot. DER_NONEXIST. */
  findSnapshot(name: string, options?: OpOptions): Promise<Epoch>;
  /** Epochs, ascending. */
  listSnapshots(options?: OpOptions): Promise<Epoch[]>;
  /** DER_NONEXIST when there is no snapshot at this epoch; DER_INVAL for a range of more than one. */
  destroySnapshot(epoch: Epoch | { readonly lo: Epoch; readonly hi: Epoch }, options?: OpOptions): Promise<void>;
  /** Declared by DAOS and never built: DER_NOSYS. */
  rollback(epoch: Epoch): Promise<void>;
  /** Asks for aggregation up to an epoch (0 or absent: now); it goes on of its own accord in any case. */
  aggregate(epoch?: Epoch, options?: OpOptions): Promise<void>;
}

/**
 * The ids of all objects that a snapshot holds (daos_oit_*). Each may carry a marker of up to 32 bytes: a program that walks all that
 * it knows marks what it meets, and what is left unmarked nobody needs.
 */
export interface ObjectIdTable extends AsyncDisposable {
  /** Of the snapshot. */
  readonly epoch: Epoch;
  /**
   * One page of ids: all of them, those without a marker, or those for which a function returns true. A page has looked at `limit` ids at
   * most, so it may have few or none and yet a next one.
   */
  list(
    options?: ListOptions & { only?: 'unmarked' | ((oid: ObjectId, marker: Uint8Array | undefined) => boolean) },
  ): Promise<ListPage<ObjectId>>;
  /** 1 to 32 bytes; undefined takes the marker away. DER_NONEXIST for an id that is not in the table. */
  mark(oid: ObjectId, marker: Uint8Array | undefined, options?: OpOptions): Promise<void>;
  close(): Promise<void>;
}

/** An object that was given a name. */
export interface NamedObject {
  readonly name: string;
  readonly kind: 'kv' | 'array';
  readonly oid: ObjectId;
}

export interface NamedOptions extends OpOptions, ObjectCreateOptions {
  /** `false`: DER_NONEXIST when nothing has the name. Default: it is made. */
  readonly create?: boolean;
}

/** An open container (daos_cont_*): its metadata, and what opens its objects. */
export interface Container extends ContainerMetadata, AsyncDisposable {
  /** The bytes of an array that one checksum covers; 0 without checksums. */
  readonly checksumChunkBytes?: number;
  readonly writable: boolean;
  /** Counts what is done in the file system here; undefined unless this process keeps metrics. Makes them when first read. */
  readonly fileMetrics?: FileMetrics | undefined;
  /**
   * Size and free space of the container's pool, summed over its tiers, and `availableBytes`: how much data can still be written to this
   * container. That excludes the targets' reserves, is limited by the fullest target, and assumes `rd_fac + 1` replicas (erasure-coded
   * objects fit more). `availableFiles`
   * estimates how many files of 1,000 bytes still fit, and `totalFiles` adds those that the metadata in use would amount to.
   */
  poolSpace(
    options?: OpOptions,
  ): Promise<{ totalBytes: number; freeBytes: number; availableBytes: number; totalFiles: number; availableFiles: number }>;
  /** What `statfs` reports: as `poolSpace`, but with quotas the size is the smaller one, and no more is free than both leave. */
  space(options?: OpOptions): ReturnType<Container['poolSpace']>;
  /** Names the handle on the servers. It changes with each reconnection. */
  readonly handleId?: Uuid;
  /**
   * Present when the pool reconnects. A rollback or an incremental restore changes `id`: drop in `onChange` what you have cached or planned.
   * A modification that was under way fails with DER_STALE. Without it, modifications fail with DER_NO_HDL until you open the container again.
   */
  readonly generation?: Pick<NonNullable<DcCont['generation']>, 'id' | 'signal' | 'onChange' | 'check'> | undefined;
  /**
   * Reserves a range of object ids (`lo` values): the first of `count` consecutive ones. Drop its unused part when `handleId` changes: a
   * system that was restored from a backup allocates it again.
   */
  allocOids(count: number, options?: OpOptions): Promise<bigint>;
  /**
   * As `allocOids(1)`. Where the pool supports it, byte arrays with this `lo` are bounded: their size, truncation and removal involve only
   * the groups that they have grown into, and their dkey 0 is reserved.
   */
  allocFileOids?(options?: OpOptions): Promise<bigint>;
  /** Encodes type, class and group count into the upper half of `hi`. `type`: DAOS_OT_* number. */
  generateOid(user: ObjectId, type: number, create?: ObjectCreateOptions): ObjectId;
  /** The key-value store of this name, the same one for all programs. The first one who asks makes it. DER_INVAL when an array has the name. */
  kv(name: string, options?: NamedOptions): Promise<KvObject>;
  /** The array of this name, as `kv`. Default: cells of one byte, chunks of 1 MiB. DER_INVAL when its cells have another size. */
  array(name: string, options?: NamedOptions & { cellSize?: number; chunkSize?: number }): Promise<ArrayObject>;
  /** All that `kv` and `array` have made. */
  names(options?: OpOptions): AsyncIterable<NamedObject>;
  /** Removes a named object and its name. DER_NONEXIST without one. */
  destroyNamed(name: string, options?: OpOptions): Promise<void>;
  /** The object in which the names are kept. It is the first of the property `roots`, unless others are stored there. */
  readonly namesOid: ObjectId;
  /** Reads without a transaction see the present, or what `at` sees: a snapshot, as a rule. */
  objOpen(oid: ObjectId, options?: { mode?: 'ro' | 'rw'; at?: Tx | undefined }): DaosObject;
  kvCreate(options?: ObjectCreateOptions & { oid?: ObjectId }): Promise<KvObject>;
  kvOpen(oid: ObjectId, options?: { mode?: 'ro' | 'rw' }): KvObject;
  arrayCreate(options: ObjectCreateOptions & { oid?: ObjectId; cellSize: number; chunkSize: number; tx?: Tx }): Promise<ArrayObject>;
  arrayOpen(oid: ObjectId, options?: { mode?: 'ro' | 'rw'; tx?: Tx }): Promise<ArrayObject>;
  /** Open without stored attributes (DFS files: type ARRAY_BYTE). No RPC. */
  arrayOpenWithAttr(oid: ObjectId, attr: { cellSize: number; chunkSize: number; mode?: 'ro' | 'rw'; at?: Tx | undefined }): ArrayObject;
  /** Imports the result of `ArrayObject.toGlobal` without an RPC, by default in the same mode. DER_INVAL for another container's. */
  arrayFromGlobal(handle: Uint8Array, options?: { mode?: 'ro' | 'rw' }): ArrayObject;
  /**
   * The handle's session for leases that targets recall when another client needs an object, for caches such as `Vfs` of `@daos/dfs`. It
   * sends nothing until it is used, and ends with the handle. Not a stable interface.
   */
  leaseSession(): LeaseSession;
  /** As `leaseSession`, for a cache that only reads: the modifications of this client recall its leases too. Not a stable interface. */
  readerLeaseSession?(): LeaseSession;
  /** A new chooser of IDs for arrays whose first chunk is stored with a key of another object. No RPC. Not a stable interface. */
  nearIds?(): NearIds;
  /** As `queryMaxEpoch` of each object, with one RPC per target. Undefined where that call is needed instead. Not a stable interface. */
  maxEpochs?(tx: Tx | undefined, oids: readonly ObjectId[], options?: OpOptions): Promise<(Epoch | undefined)[]>;
  /**
   * All values of small objects, or of single dkeys, in a snapshot, with one RPC per target. Undefined for an item that has to be listed and
   * fetched instead. Not a stable interface.
   */
  dump?(snapshot: Tx, items: readonly { oid: ObjectId; dkey?: Uint8Array }[], options?: OpOptions): Promise<(DumpedValue[] | undefined)[]>;
  /** Begins a transaction: give it to the operations that belong to it. No RPC. */
  txOpen(options?: OpOptions & TxOptions): Promise<Transaction>;
  /**
   * Runs a function in a transaction, commits and returns the function's result. When somebody else was faster, it runs the function
   * again after a growing, random pause, until the deadline (60 s unless given): so the function changes nothing but what it does with `tx`.
   * When the function throws, nothing has changed.
   */
  runTx<T>(body: (tx: Transaction) => Promise<T>, options?: OpOptions & TxOptions): Promise<T>;
  /**
   * Reads as of a snapshot: give it to reads, listings and queries. No RPC; whether there is a snapshot at that epoch is
   * not checked (between snapshots old data may be gone). DER_INVAL for an epoch that names no moment.
   */
  txOpenSnap(epoch: Epoch): Tx;
  /** All objects of the container (ids known on the targets, each once). `includesPunched`: also those that only snapshots show. */
  objects(options?: OpOptions & { tx?: Tx; includesPunched?: boolean }): AsyncIterable<ObjectId>;
  /** Makes the table of a snapshot's object ids, anew when there is one. DER_NONEXIST without such a snapshot. */
  oitCreate(epoch: Epoch, options?: OpOptions): Promise<void>;
  /** DER_NONEXIST without a table of that snapshot. */
  oitOpen(epoch: Epoch, options?: OpOptions): Promise<ObjectIdTable>;
  /** Deletes the table; the snapshot stays. DER_NONEXIST without one. */
  oitDestroy(epoch: Epoch, options?: OpOptions): Promise<void>;
  /**
   * The handle for another process of the same user, who gives it to `Pool.contFromGlobal`. With `selfContained` that takes no RPC, which
   * matters to thousands of ranks; a closed handle then fails at its first use, and earlier releases reject the bytes.
   */
  toGlobal(options?: { selfContained?: boolean }): Uint8Array;
  /** A handle that came from another process is given up here only. */
  close(): Promise<void>;
}
