import type { Epoch, ObjectId } from '@daos/common';
import type { Dfs } from '@daos/dfs';
import { hostMounts, mountedObject, resolveHostPath } from '@daos/dfs/links';

/** Identifies a file or directory, whichever path, hard link or mount leads to it. */
export interface Identity {
  /** A container, one of its snapshots, or a device of this host. */
  readonly volume: string;
  /** Unique in the volume. */
  readonly serial: bigint;
  /** Only the low 32 bits of `serial` are known. */
  readonly isPartial?: true;
}

export function isSameFile(a: Identity | undefined, b: Identity | undefined): boolean {
  if (!a || a.volume !== b?.volume) return false;
  return a.isPartial || b.isPartial ? BigInt.asUintN(32, a.serial ^ b.serial) === 0n : a.serial === b.serial;
}

/** A file in a snapshot is not the live file: restoring one over the other is an ordinary copy. */
export function objectIdentity(container: string, { hi, lo }: ObjectId, snapshot?: Epoch): Identity {
  return { volume: volumeOf(container, snapshot), serial: (lo << 32n) | BigInt.asUintN(32, hi) };
}

export function volumeOfMount({ container, fs }: Dfs): string {
  return volumeOf(container.uuid, fs.snapshot?.epoch);
}

function volumeOf(container: string, snapshot: Epoch | undefined): string {
  return snapshot === undefined ? container : `${container}@${snapshot}`;
}

/** The identity of a file of this host, given its `lstat`. A file in a dfuse mount has that of its object. */
export function hostIdentity(path: string, { dev, ino }: { readonly dev: bigint; readonly ino: bigint }): Identity {
  const object = orUndefined(() => mountedObject(path));
  if (object) return objectIdentity(object.container, object.oid, object.snapshot);
  // Symlinks, special files, unreadable files and an older dfuse report no object, but an inode number starts with part of the object ID.
  const place = isDfuseDevice(dev) ? orUndefined(() => resolveHostPath(path, { follow: false })) : undefined;
  if (!place) return { volume: `device ${dev}`, serial: ino };
  const snapshot = place.snapshot === 'unknown' ? undefined : place.snapshot;
  return { ...objectIdentity(place.container, { hi: ino, lo: 0n }, snapshot), isPartial: true };
}

/** Reading the mount table costs more than copying a small file. */
const MOUNT_TABLE_VALID_MS = 100;
let dfuseDevices = { devices: new Set<bigint>(), untilMs: 0 };

function isDfuseDevice(device: bigint): boolean {
  const nowMs = performance.now();
  if (nowMs >= dfuseDevices.untilMs) {
    dfuseDevices = { devices: new Set(hostMounts().map((mount) => mount.device)), untilMs: nowMs + MOUNT_TABLE_VALID_MS };
  }
  return dfuseDevices.devices.has(device);
}

/** Errors that mean "this file does not say"; any other must not pass for "a different file". */
const UNANSWERED = new Set(['EACCES', 'EPERM', 'ENODATA', 'ENOENT', 'ENOTSUP', 'EOPNOTSUPP']);

function orUndefined<T>(ask: () => T): T | undefined {
  try {
    return ask();
  } catch (error) {
    if (UNANSWERED.has((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}
