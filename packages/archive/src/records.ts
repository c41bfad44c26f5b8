import type { PropValues } from '@daos/client';
import { ContLayout, objectIdIsNil, objectIdParse, type Epoch, type ObjectId, type Recx, type Uuid } from '@daos/common';
import type { DirectoryTimes } from '@daos/dfs';
import type { ObjectEpoch } from '@daos/dfs/internal';

/**
 * A container as a sequence of records: one `container`, its attributes, the punches of an increment, the values of its objects in any
 * order, the times of its files, and `end`. A backup writes the sequence to an archive, and a restore applies it. A clone and a rollback
 * do both without the archive.
 */
export type ArchiveRecord = ContainerRecord | AttributeRecord | ObjectRecord | EndRecord;
export type ObjectRecord = PunchRecord | ValueRecord | TimesRecord | EpochsRecord;

/** Resolves when it can take more. Values may be passed concurrently; a record's buffers are not modified afterwards. */
export type RecordSink = (record: ArchiveRecord) => Promise<void>;

export interface ContainerRecord {
  readonly kind: 'container';
  readonly uuid: Uuid;
  readonly label: string | undefined;
  /** The epoch at which the objects were read. Undefined in a file that has only properties and attributes. */
  readonly snapshot: Epoch | undefined;
  /** `acl` is absent if the user was not permitted to read it. */
  readonly props: PropValues;
  /** Absent in version 1. */
  readonly chain?: ChainLink;
}

export interface ChainLink {
  /** The archive is an increment, and has the changes since this snapshot. */
  readonly since?: Epoch | undefined;
  /** The snapshot has outlived the backup, so an increment can follow. */
  readonly isKept: boolean;
  /** Absent before version 3. Such an archive has what belonged to running clients, and its increments rely on the orphans. */
  readonly lineage?: Lineage;
}

export interface Lineage {
  /** Of the snapshot and of the base: see `snapshotId`. */
  readonly id: string;
  readonly baseId?: string | undefined;
  /** The snapshot had orphans, so no increment of version 2 can follow. */
  readonly omitsOrphans: boolean;
  /** The hold under which both containers keep their bases. */
  readonly hold?: string | undefined;
}

/** Removes a dkey, or without one an object. What they hold afterwards follows as values. */
export interface PunchRecord {
  readonly kind: 'punch';
  readonly oid: ObjectId;
  readonly dkey?: Uint8Array | undefined;
  /** Only for the record of an orphan, which no archive has. */
  readonly akey?: Uint8Array | undefined;
  /** The whole object is replaced, and is a file or directory afterwards. */
  readonly isLive: boolean;
}

export interface AttributeRecord {
  readonly kind: 'attribute';
  readonly name: string;
  readonly data: Uint8Array;
}

export interface ValueKey {
  readonly oid: ObjectId;
  readonly dkey: Uint8Array;
  readonly akey: Uint8Array;
}

export interface SingleRecord extends ValueKey {
  readonly kind: 'single';
  readonly data: Uint8Array;
}

/** Some extents of an array value; `data` has their records back to back. An empty array has none. */
export interface ExtentsRecord extends ValueKey {
  readonly kind: 'extents';
  readonly recordSize: number;
  readonly recxs: readonly Recx[];
  readonly data: Uint8Array;
}

export type ValueRecord = SingleRecord | ExtentsRecord;

export interface TimesRecord extends DirectoryTimes {
  readonly kind: 'times';
}

export interface EpochsRecord {
  readonly kind: 'epochs';
  readonly objects: readonly ObjectEpoch[];
}

export interface Totals {
  objects: number;
  /** Of values, without keys and redundancy. */
  bytes: number;
}

export interface Progress extends Totals {
  /** Directory entries that were read to find the modified files. */
  searched?: number;
}

export interface EndRecord extends Readonly<Totals> {
  readonly kind: 'end';
}

export function recordCount(recxs: readonly Recx[]): bigint {
  return recxs.reduce((sum, { nr }) => sum + nr, 0n);
}

/** Undefined unless the properties are those of a file system. */
export function superblockOf({ layout_type: layout, root_oids: roots }: PropValues): ObjectId | undefined {
  const text = layout === ContLayout.POSIX && typeof roots === 'object' ? roots[0] : undefined;
  const oid = text === undefined ? undefined : objectIdParse(text);
  return oid && !objectIdIsNil(oid) ? oid : undefined;
}
