import type { PropValues } from '@daos/client';
import type { Epoch, ObjectId, Recx, Uuid } from '@daos/common';
import type { DirectoryTimes } from '@daos/dfs';

/**
 * A container as a sequence of records: one `container`, its attributes, the values of its objects in any order, the times of its files,
 * and `end`. A backup writes the sequence to an archive, a restore applies it, and a clone does both without the archive.
 */
export type ArchiveRecord = ContainerRecord | AttributeRecord | ValueRecord | TimesRecord | EndRecord;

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

/** Some extents of an array value; `data` has their records back to back. */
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

export interface Totals {
  objects: number;
  /** Of values, without keys and redundancy. */
  bytes: number;
}

export interface EndRecord extends Readonly<Totals> {
  readonly kind: 'end';
}

export function recordCount(recxs: readonly Recx[]): bigint {
  return recxs.reduce((sum, { nr }) => sum + nr, 0n);
}
