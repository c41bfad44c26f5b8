// The two extended attributes that a keyspace stores. Numbers are little-endian. A value of another version counts as absent.
import { objectIdEquals, type Epoch, type ObjectId } from '@daos/common';

import { decodeOid, encodeOid, isDirectory } from '../layout.js';
import { effectiveTimes } from '../stat.js';
import type { Entry } from './entries.js';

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
  readonly uid: number;
  readonly annotation: Buffer | undefined;
  /** The file was written or copied since it was annotated, so checksums in the annotation do not apply. */
  readonly isAnnotationStale: boolean;
}

export function encodeAnnotation({ oid, size, epoch }: ContentVersion, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(AnnotationOffset.PAYLOAD + payload.length);
  bytes[0] = VERSION;
  bytes.writeBigUInt64LE(epoch, AnnotationOffset.EPOCH);
  bytes.writeBigUInt64LE(BigInt(size), AnnotationOffset.SIZE);
  bytes.set(encodeOid(oid), AnnotationOffset.OID);
  bytes.set(payload, AnnotationOffset.PAYLOAD);
  return bytes;
}

export function decodeAnnotation(bytes: Buffer | undefined): (ContentVersion & { readonly payload: Buffer }) | undefined {
  if (bytes?.[0] !== VERSION || bytes.length < AnnotationOffset.PAYLOAD) return undefined;
  return {
    oid: decodeOid(bytes, AnnotationOffset.OID),
    size: Number(bytes.readBigUInt64LE(AnnotationOffset.SIZE)),
    epoch: bytes.readBigUInt64LE(AnnotationOffset.EPOCH),
    payload: bytes.subarray(AnnotationOffset.PAYLOAD),
  };
}

export const NO_CONTENT = { size: 0n, maxEpoch: 0n } as const;

export function infoOf(key: string, entry: Entry, { size, maxEpoch }: { size: bigint; maxEpoch: Epoch }): KeyInfo {
  const { inode } = entry;
  const stored = decodeAnnotation(entry.annotation);
  return {
    key,
    oid: inode.oid,
    size: Number(size),
    epoch: maxEpoch,
    mtimeNs: isDirectory(inode) ? inode.ctimeNs : effectiveTimes(inode, maxEpoch).mtimeNs,
    uid: inode.uid,
    annotation: stored?.payload,
    isAnnotationStale: stored !== undefined && (stored.epoch !== maxEpoch || !objectIdEquals(stored.oid, inode.oid)),
  };
}

/** Of a directory that was created only to hold keys, and is removed with the last of them. */
export const IMPLICIT_MARK = Buffer.of(VERSION, MarkKind.IMPLICIT);

/** Of the root: the keyspace accepts no changes until this time. */
export function closedMark(untilMs: number): Buffer {
  const mark = Buffer.concat([Buffer.of(VERSION, MarkKind.CLOSED), Buffer.alloc(8)]);
  mark.writeBigUInt64LE(BigInt(untilMs), 2);
  return mark;
}

export function isClosed(mark: Buffer | undefined): boolean {
  return mark?.length === 10 && mark[0] === VERSION && mark[1] === MarkKind.CLOSED && Date.now() < mark.readBigUInt64LE(2);
}
