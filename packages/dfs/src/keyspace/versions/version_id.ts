// Version IDs. A version has an *address* of 32 hexadecimal digits: a time in nanoseconds, which proposes its place in the key's history,
// and a nonce. Its ID is that address, or `null`.
import { hash, randomBytes } from 'node:crypto';

import { nowNs } from '../../file_system.js';
import { timeOfEpoch } from '../../stat.js';
import type { ContentVersion } from '../annotation.js';

export const NULL_VERSION = 'null';
export const ADDRESS_BYTES = 16;
const HALF = ADDRESS_BYTES;
/** An address, and after it a digest if the file was written in the history. */
const ID = /^[0-9a-f]{32}([0-9a-f]{16})?$/;
/** Leaves room above any time that a stamp claims. */
const TIME_END = 2n ** 62n;

const MAGIC = Buffer.from('\0stamp\0\x01', 'latin1');
const Flag = { NULL: 1, STALE_PAYLOAD: 2 } as const;
const STAMP_BYTES = MAGIC.length + 1 + ADDRESS_BYTES;

/** The identity of a version. It is stored in the annotation, and so holds only for the content that this is bound to. */
export interface Stamp {
  readonly address: string;
  readonly isNull: boolean;
}

export function isVersionId(text: string): boolean {
  return text === NULL_VERSION || ID.test(text);
}

export function idOf({ address, isNull }: Stamp): string {
  return isNull ? NULL_VERSION : address;
}

export function addressOf(id: string): string {
  return id.slice(0, 2 * HALF);
}

export function timeOf(address: string): bigint {
  return BigInt(`0x${address.slice(0, HALF)}`) % TIME_END;
}

/** An ID that no version has, and from which a listing continues below this position. */
export function cursorAt(position: bigint): string {
  return addressAt(position, '0'.repeat(HALF));
}

/** For a version that follows the one at the position `after`. */
export function newStamp(key: string, isNull: boolean, after = 0n): Stamp {
  const now = nowNs();
  const time = now > after ? now : after + 1n;
  return isNull ? nullStamp(key, time) : { address: addressAt(time, randomBytes(HALF / 2).toString('hex')), isNull };
}

/** For a caller that has to announce the ID of a version before it is stored. `name` identifies the write. */
export function proposeVersionId(timeMs: number, name: string): string {
  return addressAt(BigInt(timeMs) * 1_000_000n, digestOf(name));
}

/** It names its key, because a file that is renamed must not become the null version of another. */
export function nullStamp(key: string, timeNs: bigint): Stamp {
  return { address: addressAt(timeNs, digestOf(`null ${key}`)), isNull: true };
}

export function isStampOf(key: string, { address, isNull }: Stamp): boolean {
  return !isNull || address === nullStamp(key, timeOf(address)).address;
}

/** For content that was not written as a version. Every write changes it. */
export function derivedStamp(content: ContentVersion): Stamp {
  return { address: addressAt(content.size === 0 ? 0n : timeOfEpoch(content.epoch), contentDigest(content)), isNull: false };
}

/** Of a file that a client had open when it entered the history, and has written since. */
export function modifiedId(address: string, content: ContentVersion): string {
  return address + contentDigest(content);
}

/** Of the delete marker that stands for a removal through a mount, after the version at a position. */
export function impliedMarkerId(key: string, after?: bigint): string {
  return addressAt(0n, digestOf(after === undefined ? `removed ${key}` : `removed after ${after} ${key}`));
}

/** False for an ID that no implied marker has. */
export function mayBeImplied(id: string): boolean {
  return id !== NULL_VERSION && timeOf(id) === 0n;
}

/** The payload of an annotation with a stamp before it. `isStale`: the payload describes earlier content. */
export function withStamp(stamp: Stamp | undefined, payload: Uint8Array, isStale = false): Uint8Array {
  if (!stamp) return payload;
  const flags = (stamp.isNull ? Flag.NULL : 0) | (isStale ? Flag.STALE_PAYLOAD : 0);
  return Buffer.concat([MAGIC, Buffer.of(flags), Buffer.from(stamp.address, 'hex'), payload]);
}

export function splitStamp(bytes: Buffer): { stamp: Stamp | undefined; payload: Buffer; isStale: boolean } {
  if (bytes[0] !== 0 || bytes.length < STAMP_BYTES || !MAGIC.equals(bytes.subarray(0, MAGIC.length))) {
    return { stamp: undefined, payload: bytes, isStale: false };
  }
  const flags = bytes.readUInt8(MAGIC.length);
  const stamp = { address: bytes.toString('hex', MAGIC.length + 1, STAMP_BYTES), isNull: (flags & Flag.NULL) !== 0 };
  return { stamp, payload: bytes.subarray(STAMP_BYTES), isStale: (flags & Flag.STALE_PAYLOAD) !== 0 };
}

function addressAt(timeNs: bigint, nonce: string): string {
  return (timeNs > 0n ? timeNs % TIME_END : 0n).toString(16).padStart(HALF, '0') + nonce;
}

/** An empty file keeps no epoch. */
function contentDigest({ oid, size, epoch }: ContentVersion): string {
  return digestOf(`${oid.hi}.${oid.lo} ${size} ${size === 0 ? 0n : epoch}`);
}

function digestOf(text: string): string {
  return hash('sha256', text).slice(0, HALF);
}
