import type { Epoch, EpochRange, Iod, IodType, Recx, ShardIod, UnitOid, Uuid } from '@daos/common';
import type { VeaAttributes, VeaStatistics } from '@daos/vea';

import type { SliceOptions } from './aggregate/pacer.js';
import type { VosContainerChange } from './container_changes.js';
import type { AggregateOptions } from './contract/aggregate_options.js';
import type { DtxStatus, VosArrayRemove, VosDtxRead, VosMarkCorruption, VosPastExtent, VosRestate } from './contract/requests.js';
import type { AggregateStatistics, DtxStatistics, GcStatistics } from './contract/statistics.js';
import type { EcStripe, IodChecksums, KeyFlavours } from './contract/values.js';
import type { DtxId } from './dtx/dtx_id.js';
import type { DtxHandle, DtxMembership } from './dtx/handle.js';
import type { VosTier } from './tier.js';
import type { CheckpointPolicy } from './umem/checkpoint/checkpoint_policy.js';
import type { VosUsage } from './usage/usage.js';

export type { AggregateOptions, AggregateStatistics, CheckpointPolicy, GcStatistics, SliceOptions, VosContainerChange };
export type { EcStripe, IodChecksums, KeyFlavours };
export type { DtxStatus, VosArrayRemove, VosDtxRead, VosMarkCorruption, VosPastExtent, VosRestate };

/** Sizes of a pool's shard on one target, in bytes. */
export interface VosPoolCreateParams {
  /** Folder that is made for the shard: index, data file and superblock live in it. */
  readonly dir: string;
  readonly uuid: Uuid;
  /** Space for the index and values below 4 KiB. */
  readonly scmBytes: number;
  /** Space of the data file for values of 4 KiB and more; 0: everything lives in the index. */
  readonly nvmeBytes: number;
  /** Path of the data file when it is not inside `dir`. */
  readonly dataPath?: string;
  /** Durable format version (`DF_VERSION`); default: the current one. */
  readonly version?: number;
  /** `VosPoolFlag` bits; SMALL, RDB and SYSDB count for good. */
  readonly flags?: number;
}

export interface VosTierSpace {
  readonly totalBytes: number;
  /** Free, for whomever. */
  readonly freeBytes: number;
  /** Of the total only for the system, and only for rebuilds. */
  readonly systemBytes: number;
  readonly rebuildBytes: number;
}

/** Settings of an open pool; none is kept. */
export type VosPoolCtl =
  /** Size in bytes from which on values go to the data file; 0: none does. Without a data file nothing changes. */
  | { readonly op: 'setDataThreshold'; readonly bytes: number }
  /** Share of the space that only rebuilds may use, 0 to 99 percent. */
  | { readonly op: 'setSpaceRebuild'; readonly percent: number }
  /** Bytes of both tiers that are set aside for the system, beyond its share. */
  | { readonly op: 'setSpaceSystem'; readonly scmBytes: number; readonly nvmeBytes: number };

export interface VosPoolInfo {
  readonly uuid: Uuid;
  readonly scm: VosTierSpace;
  readonly nvme: VosTierSpace;
  /** Present while the index may borrow from the data file: the bytes that clients can still put into each. The two overlap. */
  readonly sharedRoom?: Readonly<Record<VosTier, number>>;
  /** The file system under the shard is full: updates are refused, whatever the tiers have free. */
  readonly isDiskFull?: boolean;
  readonly containerCount: number;
  /** Undefined: without a data file. */
  readonly vea: { readonly attributes: VeaAttributes; readonly statistics: VeaStatistics } | undefined;
  /** Version of how the shard is stored, and of what the pool can do (`DF_VERSION`). */
  readonly layoutVersion: number;
  readonly formatVersion: number;
  /** `PoolCompat` bits. */
  readonly compat: bigint;
  readonly incompat: bigint;
}

/** The shard of a pool on this target. All calls of one shard come from one thread. */
export interface VosPool {
  readonly uuid: Uuid;
  containerCreate(uuid: Uuid): Promise<void>;
  /** DER_NONEXIST when it was not created. */
  containerOpen(uuid: Uuid): VosContainer;
  /** Returns when the container is gone for readers; its space is reclaimed in the background. */
  containerDestroy(uuid: Uuid): Promise<void>;
  containerList(): Uuid[];
  /** Containers with writes above their highest aggregated epoch: what aggregation has to look at. */
  containersChanged(): VosContainerChange[];
  /** The containers whose change log lacks what was written before the shard's upgrade. None while its layout has no such log. */
  containersToBackfill(): Uuid[];
  /** Containers with deferred rewrites: see `AggregateOptions.defersRewrites`. */
  containersToCompact(): Uuid[];
  /** Aggregating a container up to this epoch is expected to free a significant amount of space in the tier; 0: nothing is known to. */
  supersededEpoch(container: Uuid, tier: VosTier): Epoch;
  /** As `VosContainer.usage`; undefined for a container that is not here. */
  containerUsage(container: Uuid): VosUsage | undefined;
  /** For a writer that found the tier full: true when the space of removed data is about to become available. Expedites that. */
  hastenRelease(tier: VosTier): boolean;
  /** Lets the index borrow from the data file, or ends that unless it has a loan. In effect at once, and durable when it resolves. */
  shareTiers(isShared: boolean): Promise<void>;
  /** When the index is brought up to the log, from now on. DER_INVAL. */
  setCheckpointPolicy(policy: CheckpointPolicy): void;
  query(): VosPoolInfo;
  /**
   * Turns on what newer durable format versions have. A version that the pool has, or an older one, changes nothing.
   * DER_INVAL for one that this program does not know.
   */
  upgrade(version: number): Promise<void>;
  /**
   * Durably raises each tier to at least this size, beside other work; it never shrinks one. Idempotent, and a crash leaves a shard that
   * opens. DER_INVAL for an impossible size, or for a data tier in a shard without one.
   */
  grow(sizes: Pick<VosPoolCreateParams, 'scmBytes' | 'nvmeBytes'>): Promise<void>;
  /**
   * Lets rebuilds exceed the size of a tier by another eighth; the limit for clients stays. False when they may already use twice the size.
   */
  overdraw(tier: VosTier): Promise<boolean>;
  /** Sets the `PoolCompat` flags. DER_INVAL for one that is none. */
  setCompat(compat: bigint): Promise<void>;
  /** Resolves when all that was acknowledged or enqueued before is durable. */
  flush(): Promise<void>;
  aggregateStatistics(): AggregateStatistics;
  dtxStatistics(): DtxStatistics;
  /** How often an object was looked for and found in memory, since the pool was opened. */
  objectCacheHits(): number;
  /** What garbage collection has removed since the pool was opened or the numbers were reset. */
  gcStatistics(): GcStatistics;
  gcReset(): void;
  /** Resolves when the space of all that was deleted is free again, and no work goes on in the background. */
  settled(): Promise<void>;
  /** DER_INVAL for an impossible setting. */
  ctl(setting: VosPoolCtl): void;
  /** Gives this handle back; the last one of a shard closes it. */
  close(): Promise<void>;
}

export interface VosUpdate {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly epoch: Epoch;
  /** `Cond` and `VosFlag` bits. */
  readonly flags: number;
  readonly dkey: Uint8Array;
  readonly iods: readonly ShardIod[];
  /** One per iod: the value, or all extents' records back to back. Ignored where `iod.size` is 0 (punch). */
  readonly values: readonly Uint8Array[];
  readonly checksums?: readonly (IodChecksums | undefined)[];
  readonly onFileIo?: FileIoListener;
  /** What `intake` returned for these values. */
  readonly intake?: VosIntake | undefined;
}

/** Writes the values of a large update to the data file while they are still being received. The index knows nothing of them yet. */
export interface VosIntake {
  /** The first `bytes` bytes of the values, taken back to back, are in their buffers and will not change. */
  received(bytes: number): void;
  /** Frees the space unless an update has used it. Call it once, when the update has ended or will not be made. */
  release(): void;
}

/**
 * Told when the data file has taken or given all that an operation has there: so many bytes, on their way since `startMs`
 * (`performance.now()`). Not told of what lies in the index, nor of failures.
 */
export type FileIoListener = (bytes: number, startMs: number) => void;

export interface VosFetch {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly epoch: Epoch;
  readonly flags: number;
  readonly dkey: Uint8Array;
  readonly iods: readonly Iod[];
  /** Only sizes and extents, no data. */
  readonly sizeOnly?: boolean;
  /** Of arrays the pieces that are holes, too: whoever has data from elsewhere wants to know what is newer. */
  readonly withHoles?: boolean;
  /** Most data that the caller can take: DER_OVERFLOW, before any is read, when there is more. Default: no limit. */
  readonly bytesMax?: number;
  /**
   * When given, data of the data file comes in buffers on loan, as long as there are any, which are added here: the caller releases
   * each once, also after an error, when nothing refers to the pieces any more. Without it every read allocates.
   */
  readonly loans?: VosLoan[];
  readonly onFileIo?: FileIoListener;
}

/** A buffer on loan. */
export interface VosLoan {
  release(): void;
}

/** A visible piece of an array, or a single value (then `recx` is {0,1}). */
export interface VosPiece {
  /** Visible records of this piece that fall into the request. */
  readonly recx: Recx;
  readonly epoch: Epoch;
  /** The piece's bytes; empty when only sizes were asked for. A view valid until the next turn of the event loop. */
  readonly data: Uint8Array;
  /** Nothing is there since this epoch. */
  readonly isHole?: boolean;
  /**
   * Set when checksums are stored: the stored chunks that overlap the piece, whole, clipped to the stored extent,
   * with their checksums, so that the reader can verify them before it hands out a part.
   */
  readonly stored?: {
    readonly recx: Recx;
    readonly data: Uint8Array;
    readonly checksums: IodChecksums;
  };
}

export interface VosFetchedIod {
  readonly type: IodType;
  /** Value length or record size; 0 when nothing is there. */
  readonly size: number;
  /** Of a part of a single value: see `ShardIod`. */
  readonly wholeSize?: number;
  /** In request order, ascending within each requested extent. */
  readonly pieces: readonly VosPiece[];
}

export interface VosPunch {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly epoch: Epoch;
  readonly flags: number;
  /** None: the object. */
  readonly dkey?: Uint8Array | undefined;
  /** None: the dkey. */
  readonly akeys?: readonly Uint8Array[] | undefined;
  /**
   * With `akeys`: the resolution of the transaction has dropped all its writes to the dkey. If that is left empty, it is punched even if it
   * does not exist, and above the writes. An engine of 0.7.0 applies them, and a rebuild may give it this punch in place of its own.
   */
  readonly wasWritten?: boolean | undefined;
}

/** A page of a listing. `next` undefined: the end was reached. Anchors are opaque, at most 104 bytes. */
export interface VosPage<T> {
  readonly items: readonly T[];
  readonly next: Uint8Array | undefined;
}

export interface VosListParams {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly epr: EpochRange;
  readonly anchor?: Uint8Array;
  readonly limit: number;
}

export interface VosRecxEntry {
  readonly recx: Recx;
  readonly epoch: Epoch;
  readonly recordSize: number;
}

export interface VosQuery {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly epoch: Epoch;
  /** `QueryFlag` bits; 0: only `maxWrite`. */
  readonly flags: number;
  readonly dkey?: Uint8Array | undefined;
  readonly akey?: Uint8Array | undefined;
  /** Of an erasure-coded object, with RECX: parity counts as the stripes it stands for, and `recx` is in data space. */
  readonly stripe?: EcStripe | undefined;
  /** Where nothing qualifies, the result has only `maxWrite`: an error costs more than the query. */
  readonly mayFindNothing?: boolean;
}

export interface VosQueryResult {
  readonly dkey?: Uint8Array;
  readonly akey?: Uint8Array;
  readonly recx?: Recx;
  /** Highest epoch of any modification of the object; 0 when there is none. */
  readonly maxWrite: Epoch;
}

/** What the history of an object still tells; 0 for what has not happened, or was aggregated away. */
export interface VosObjectLife {
  /** The first update since the last punch. In one transaction with that, it has the same epoch. */
  readonly born: Epoch;
  /** The last punch of the whole object. */
  readonly punched: Epoch;
}

export interface VosKeyDelete {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly dkey: Uint8Array;
  /** None: the dkey. */
  readonly akey?: Uint8Array;
}

export interface VosContainerInfo {
  /** Objects that were made and not removed, punched ones included. */
  readonly objectCount: number;
  /** Highest aggregated epoch. */
  readonly hae: Epoch;
  /** Transactions that are not decided, and those remembered as committed. */
  readonly dtxActive: number;
  readonly dtxCommitted: number;
  /**
   * Newest clock value in the ids of committed transactions that were forgotten, also in earlier runs; 0 when none was.
   * An unknown transaction whose id is not newer may have been committed (DER_EP_OLD, DER_TX_UNCERTAIN).
   */
  readonly dtxNewestForgotten: Epoch;
  /** What was set last with `setGlobalStableEpoch`; 0 when nothing was. */
  readonly globalStableEpoch: Epoch;
}

/**
 * A container's objects on one target.
 * Modifications are applied in call order, become visible to later calls at once, and their promise resolves when they
 * are durable: all that arrive in one turn of the event loop share one log record and one flush. An update with values
 * for the data file (4 KiB and more) is applied later, when its data is durable; it is visible at the latest when its
 * promise resolves. A refused modification (condition, space, argument) leaves no trace.
 *
 * With a `DtxHandle` an operation is part of a transaction: it may fail with DER_TX_RESTART (begin anew with a later
 * epoch) or DER_INPROGRESS (`waitFor` of the handle names the transactions to ask about), a failed modification takes
 * all earlier ones of its handle back, and what it wrote counts for others when the transaction is committed.
 */
export interface VosObjects {
  /** False when the update would only replace current values, with none that is larger. `stripe`: of an erasure-coded array. */
  addsUse?(update: Pick<VosUpdate, 'oid' | 'flavours' | 'dkey' | 'iods'>, stripe?: EcStripe): boolean;
  readonly uuid: Uuid;
  update(request: VosUpdate, handle?: DtxHandle): Promise<void>;
  /** For an update whose buffers are still being filled. Undefined when an early start gains nothing, or the update may be rejected. */
  intake?(request: Pick<VosUpdate, 'dkey' | 'iods' | 'values' | 'checksums' | 'flags'>): VosIntake | undefined;
  /**
   * Reserves space of the shard for a holder's updates with `VosFlag.GRANTED`, in place of its earlier grant, for 12 s. Returns how much:
   * 0 in a shard that is nearly full. `grantCost` has the unit. `owedBytes`: what the holder has spent of the earlier grant and not yet stored.
   */
  grantSpace?(holder: string, wantedBytes: number, owedBytes: number): number;
  /**
   * For whoever has read something in this turn, of an object or below one of its dkeys (without an object: of the container): resolves when
   * that is durable, so that no crash takes it back any more; undefined: it is. DER_INPROGRESS when it does not come to that.
   */
  readIsDurable(oid?: UnitOid, flavours?: KeyFlavours, dkey?: Uint8Array): Promise<void> | undefined;
  /** All participants have prepared the transaction: readers see it from now on. */
  dtxMarkCommittable(id: DtxId): void;
  /** Synchronous when no data has to be read from the data file. */
  fetch(request: VosFetch, handle?: DtxHandle): VosFetchedIod[] | Promise<VosFetchedIod[]>;
  punch(request: VosPunch, handle?: DtxHandle): Promise<void>;
  listObjects(epr: EpochRange, limit: number, anchor?: Uint8Array, handle?: DtxHandle): VosPage<UnitOid>;
  listDkeys(params: VosListParams, handle?: DtxHandle): VosPage<Uint8Array>;
  listAkeys(params: VosListParams & { readonly dkey: Uint8Array }, handle?: DtxHandle): VosPage<Uint8Array>;
  /** Whether an akey is for an array. It keeps its kind at all epochs, also without a value. */
  isArrayAkey?(params: { oid: UnitOid; flavours: KeyFlavours; dkey: Uint8Array; akey: Uint8Array }): boolean;
  /** Visible extents of an array akey (or the single value as extent {0,1}), ascending unless `descending`. */
  listRecxs(
    params: VosListParams & { readonly dkey: Uint8Array; readonly akey: Uint8Array; readonly descending?: boolean },
    handle?: DtxHandle,
  ): VosPage<VosRecxEntry>;
  /**
   * Anchor from which a listing resumes at the given key (or after where it would stand). Those of keys up to 103 bytes, and of all hashed ones,
   * compare as bytes in the order of the listing, and are the same on all shards.
   */
  keyToAnchor(params: { oid: UnitOid; flavours: KeyFlavours; dkey: Uint8Array; akey?: Uint8Array }): Uint8Array;
  /** DER_NONEXIST when nothing qualifies; DER_INVAL for a bad combination of flags. */
  queryKey(request: VosQuery, handle?: DtxHandle): VosQueryResult;
  /** DER_INPROGRESS when it depends on a transaction that is not decided. */
  objectLife(oid: UnitOid, epoch: Epoch): VosObjectLife;
  /** False if the object as a whole has certainly no punch after an epoch, not even an undecided or aggregated one. It never waits. */
  mayBePunchedSince?(oid: UnitOid, since: Epoch): boolean;
  /**
   * Makes sure that what a transaction has read is as it was, and notes that it is read at the transaction's epoch. DER_TX_RESTART when
   * something of it is newer than `since`, or may have been aggregated; DER_INPROGRESS when that depends on another transaction, which the
   * handle's `waitFor` names. It is one of the modifications of the handle: until the transaction is decided, nobody else changes what
   * was read. In one without modifications it is only a check.
   */
  dtxCheckRead(read: VosDtxRead, handle: DtxHandle): Promise<void>;
  close(): void;
}

/** A container's objects, and what is done with the container as a whole. */
export interface VosContainer extends VosObjects {
  query(): VosContainerInfo;
  /** Stays current while the shard is open, also after this handle is closed. */
  readonly usage: VosUsage;
  /** Verifies `usage` against the container's whole index, and corrects it. Returns the used bytes. DER_OP_CANCELED. */
  countUsage(options?: SliceOptions): Promise<number>;
  /** Counts only the objects that keep `usage` from being exact. DER_OP_CANCELED. */
  settleUsage(options?: SliceOptions): Promise<void>;
  /** Reads at this epoch and above are not affected by aggregation. At least the time at which the container was opened. */
  unchangedFrom(): Epoch;
  /** Raises `unchangedFrom`: the container holds copies from shards that may have been aggregated up to this epoch. */
  assumeAggregated(epoch: Epoch): void;
  /** Undoes all versions of an extent in a range of epochs; older data shows again. */
  arrayRemove(request: VosArrayRemove): Promise<void>;
  /** Writes what is seen of an array once more, in its past. See `ops/restate.ts`. */
  arrayRestate(request: VosRestate, handle: DtxHandle): Promise<void>;
  /** Marks an object, a dkey or akeys as lost: DER_DATA_LOSS for whoever touches them. See `ops/mark.ts`. */
  markCorruption(request: VosMarkCorruption): Promise<void>;

  /**
   * Commits transactions; resolves with how many were committed now. Those that are unknown, decided, or whose
   * modifications are not all made are passed over.
   * `keepsEntry`: the entry stays, readable, until it is committed once more.
   * `hasTime`: readers see them at once, but they become durable with the next flush that others need, or some milliseconds later.
   */
  dtxCommit(ids: readonly DtxId[], keepsEntry?: boolean, hasTime?: boolean): Promise<number>;
  /** DER_NO_PERM when it is committed; DER_NONEXIST when it is not open, or not of this epoch and map version. */
  dtxAbort(id: DtxId, epoch?: Epoch, version?: number): Promise<void>;
  /**
   * How far a transaction is; for repeated requests and for servers that ask. See `DtxTable.check` for its errors, and
   * `dtxNewestForgotten` for what DER_NONEXIST leaves open.
   */
  dtxCheck(id: DtxId, epoch?: Epoch): DtxStatus;
  /** Marks an open transaction as corrupted or orphan (`DtxFlag`). */
  dtxSetFlags(id: DtxId, flags: number): Promise<void>;
  /** Participants of an open transaction; undefined when it is committed. DER_NONEXIST. */
  dtxMembership(id: DtxId): DtxMembership | undefined;
  /** Transactions at or below this epoch may not modify the object any more. */
  dtxMarkSync(oid: UnitOid, epoch: Epoch): Promise<void>;
  /** Reads some more of the committed transactions of earlier runs. True when all are known. */
  dtxReindexCommitted(): boolean;
  /** Forgets committed transactions that are older than this wall-clock time. True when there may be more. */
  dtxAggregate(seconds?: number): Promise<boolean>;
  /** Several modifications that become visible and durable together, without an id. End it with `dtxLocalEnd`. */
  dtxLocalBegin(epoch: Epoch): DtxHandle;
  dtxLocalEnd(handle: DtxHandle, isCommitted: boolean): Promise<void>;

  /**
   * Newest epoch up to which no transaction changes anything any more on this target: `gap` behind the clock, and before
   * every open transaction. Never goes back, since transactions at or below it come too late from here on
   * (DER_TX_RESTART).
   */
  stableEpoch(gap: Epoch): Epoch;
  /** Transactions at or below this epoch come too late from here on. An older one changes nothing. */
  setModBound(epoch: Epoch): void;
  /**
   * Keeps an epoch that is stable on all targets. DER_NO_PERM when it is not stable here, or below the one before;
   * DER_NOTSUPPORTED in a pool of a durable format before 2.8.
   */
  setGlobalStableEpoch(epoch: Epoch): Promise<void>;

  /**
   * Removes versions of an epoch range (`lo` < `hi` < EPOCH_MAX) that are not seen at its end, merges what is left, and
   * returns their space: reads at `hi` and later see the same before and after. Goes on beside all other operations, in
   * slices that hold the thread for some milliseconds at most. Raises the container's highest aggregated epoch and
   * returns true, or false when something was left: in use by an open transaction, or without space to merge into. DER_BUSY beside another aggregation or a
   * discard of these epochs; DER_CSUM when data to be merged was damaged (all else is done); DER_DATA_LOSS for what was
   * marked as corrupt; DER_OP_CANCELED when it was stopped.
   */
  aggregate(epr: EpochRange, options?: AggregateOptions): Promise<boolean>;
  /**
   * Removes everything that was written in an epoch range, of one object or of all, as if it had not been; what
   * transactions are writing at this moment stays. Writers to an object get DER_UPDATE_AGAIN meanwhile. DER_BUSY beside
   * another discard or an aggregation of these epochs; DER_OP_CANCELED when it was stopped.
   */
  discard(epr: EpochRange, oid?: UnitOid, options?: SliceOptions): Promise<void>;
  /** Deletes an object with all its versions, whatever its state; false when there is none. DER_BUSY while it is discarded or aggregated. */
  objectDelete(oid: UnitOid): Promise<boolean>;
  /** Deletes a dkey, or an akey of it, with all versions; false when there is none. DER_BUSY as `objectDelete`. */
  keyDelete(where: VosKeyDelete): Promise<boolean>;
}
