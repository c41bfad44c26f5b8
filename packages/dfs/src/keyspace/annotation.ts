// The two extended attributes that a keyspace stores. Numbers are little-endian. A value of another version counts as absent.
import { objectIdEquals, type Epoch, type ObjectId } from '@daos/common';

import { decodeOid, encodeOid, isDirectory, littleEndian, type Inode } from '../layout.js';
import { Access, isStuck, permits, type Permissions, type User } from '../rules/access.js';
import { effectiveTimes, type Times } from '../stat.js';
import type { Entry } from './entries.js';
import { splitStamp, type Stamp } from './versions/version_id.js';

const VERSION = 1;
/** An annotation: the version, the content that it describes, and the caller's payload. */
export const AnnotationOffset = { EPOCH: 1, SIZE: 9, OID: 17, PAYLOAD: 33 } as const;
const MarkKind = { IMPLICIT: 1, CLOSED: 2 } as const;

/** Identifies the bytes of a file: every write raises `epoch`, and object IDs are never reused. */
export interface ContentVersion {
  readonly oid: ObjectId;
  readonly size: number;
  /** 0 for a directory, and for a file that was never written. */
  readonly epoch: Epoch;
}

export interface KeyInfo extends ContentVersion {
  readonly key: string;
  readonly mtimeNs: bigint;
  /** Of the last change of content, name or attributes other than the annotation. Users cannot set it back. */
  readonly ctimeNs: bigint;
  /** The latest change of the name or attributes of one of its directories, except the root. A move of any of them gives it this key. */
  readonly pathCtimeNs: bigint;
  readonly uid: number;
  readonly file: Permissions;
  /** The directories of the key, from the root down. Those of an old version may be gone, or be as a keyspace has removed them. */
  readonly above: readonly Permissions[];
  readonly annotation: Buffer | undefined;
  /** The file was written or copied since it was annotated, so the annotation describes other content. */
  readonly isAnnotationStale: boolean;
  /** Undefined unless it was stored with the present content. */
  readonly stamp?: Stamp | undefined;
  /** Where the keyspace keeps versions. `list` leaves it out. */
  readonly version?: Version | undefined;
}

export interface Version {
  readonly id: string;
  /** It stands for a deletion, and has no data. */
  readonly isMarker: boolean;
  /** When it became the latest version. Only listings have it for the current file. */
  readonly sinceMs?: number;
  /** When it entered the history, and the directories that the key had then. The current file has neither. */
  readonly retiredMs?: number;
  readonly formerAbove?: readonly Permissions[];
}

/** An old version takes the permissions of its directories both as they are and as they were. */
export function canReach(user: User, { above, version }: KeyInfo): boolean {
  const isSearchable = (directory: Permissions): boolean => permits(user, directory, Access.SEARCH);
  return above.every(isSearchable) && (version?.formerAbove?.every(isSearchable) ?? true);
}

export function canRead(user: User, info: KeyInfo): boolean {
  return permits(user, info.file, Access.READ) && canReach(user, info);
}

export function canRemove(user: User, info: KeyInfo): boolean {
  const { file, above, version } = info;
  const former = version?.formerAbove;
  const parents = [former?.at(-1), former && former.length > above.length ? undefined : above.at(-1)].filter((one) => one !== undefined);
  const admits = (parent: Permissions): boolean => permits(user, parent, Access.WRITE) && !isStuck(user, parent, file);
  return canReach(user, info) && parents.length > 0 && parents.every(admits);
}

export function encodeAnnotation({ oid, size, epoch }: ContentVersion, payload: Uint8Array): Buffer {
  return Buffer.concat([Buffer.of(VERSION), littleEndian(epoch, 8), littleEndian(size, 8), encodeOid(oid), payload]);
}

export function decodeAnnotation(bytes: Buffer | undefined): (ContentVersion & { readonly payload: Buffer }) | undefined {
  if (bytes?.[0] !== VERSION || bytes.length < AnnotationOffset.PAYLOAD) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return {
    oid: decodeOid(bytes, AnnotationOffset.OID),
    size: Number(view.getBigUint64(AnnotationOffset.SIZE, true)),
    epoch: view.getBigUint64(AnnotationOffset.EPOCH, true),
    payload: bytes.subarray(AnnotationOffset.PAYLOAD),
  };
}

/**
 * The annotation of a file in a copy of its container, where its content has the epoch `epoch`. Undefined unless it described the original,
 * whose times were `times`: they derive from the epoch of the last write.
 */
export function annotationOfCopy(bytes: Buffer, inode: Inode, times: Times, epoch: Epoch): Buffer | undefined {
  const stored = decodeAnnotation(bytes);
  if (!stored || stored.epoch === 0n || inode.objectHlc > stored.epoch) return undefined;
  const { mtimeNs, ctimeNs } = effectiveTimes(inode, stored.epoch);
  return mtimeNs === times.mtimeNs && ctimeNs === times.ctimeNs ? encodeAnnotation({ ...stored, epoch }, stored.payload) : undefined;
}

export const NO_CONTENT = { size: 0n, maxEpoch: 0n } as const;

/** Where an entry was found. */
export interface Location {
  readonly key: string;
  readonly above: readonly Entry[];
}

export function infoOf({ key, above }: Location, entry: Entry, { size, maxEpoch }: { size: bigint; maxEpoch: Epoch }): KeyInfo {
  const { inode } = entry;
  const stored = decodeAnnotation(entry.annotation);
  const { mtimeNs, ctimeNs } = effectiveTimes(inode, maxEpoch);
  // Storing a directory again sets only its mtime.
  const changedNs = isDirectory(inode) && mtimeNs > ctimeNs ? mtimeNs : ctimeNs;
  // An empty file keeps no epoch: a rollback gives it one, and aggregation takes that away again.
  const isSameContent = stored?.epoch === maxEpoch || (stored?.size === 0 && size === 0n);
  const isBound = stored !== undefined && isSameContent && objectIdEquals(stored.oid, inode.oid);
  const own = stored && splitStamp(stored.payload);
  return {
    key,
    oid: inode.oid,
    size: Number(size),
    epoch: maxEpoch,
    mtimeNs: isDirectory(inode) ? changedNs : mtimeNs,
    ctimeNs: changedNs,
    pathCtimeNs: above.reduce((latest, { inode: parent }, depth) => (depth > 0 && parent.ctimeNs > latest ? parent.ctimeNs : latest), 0n),
    uid: inode.uid,
    file: entry,
    above,
    annotation: own?.payload,
    isAnnotationStale: own !== undefined && (!isBound || own.isStale),
    stamp: isBound ? own?.stamp : undefined,
  };
}

type Owner = Pick<Inode, 'uid' | 'gid'>;

/** Of a directory that was created only to hold keys, with the owner that it was given. */
export function implicitMark({ uid, gid }: Owner): Buffer {
  return Buffer.concat([Buffer.of(VERSION, MarkKind.IMPLICIT), littleEndian(uid, 4), littleEndian(gid, 4)]);
}

/** Undefined unless the mark is that of an implicit directory. The marks of earlier releases name no owner. */
export function decodeImplicitMark(mark: Buffer | undefined): { readonly owner?: Owner } | undefined {
  if (mark?.[0] !== VERSION || mark[1] !== MarkKind.IMPLICIT) return undefined;
  return mark.length === 10 ? { owner: { uid: mark.readUInt32LE(2), gid: mark.readUInt32LE(6) } } : {};
}

/** Of the root: the keyspace accepts no changes until this time. */
export function closedMark(untilMs: number): Buffer {
  return Buffer.concat([Buffer.of(VERSION, MarkKind.CLOSED), littleEndian(untilMs, 8)]);
}

/** Of the root of a keyspace that keeps versions. To a running gateway of an earlier release, it is closed for good. */
export const FENCE_MARK = closedMark(Number.MAX_SAFE_INTEGER);

export function isClosed(mark: Buffer | undefined): boolean {
  return (
    mark?.length === 10 &&
    !mark.equals(FENCE_MARK) &&
    mark[0] === VERSION &&
    mark[1] === MarkKind.CLOSED &&
    Date.now() < mark.readBigUInt64LE(2)
  );
}
