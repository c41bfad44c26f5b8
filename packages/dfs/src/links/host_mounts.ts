import { readFileSync } from 'node:fs';

import { objectIdParse, objectIdToString, type Epoch, type ObjectId } from '@daos/common';
import { decodeByteText, encodeByteText } from '@daos/gurt';
import { fileXattr } from '@daos/native';

/** A file or directory in a dfuse mount reports its `MountedObject` as this attribute. It is neither listed nor stored. */
export const MOUNT_OBJECT_XATTR = 'user.dfuse.object';

/** The object behind a file or directory of a dfuse mount. */
export interface MountedObject {
  readonly container: string;
  readonly oid: ObjectId;
  /** Undefined for the live container. */
  readonly snapshot: Epoch | undefined;
}

/** A dfuse mount of this host, or a bind mount of a part of one. */
export interface HostMount {
  /** `st_dev` of its files. */
  readonly device: bigint;
  readonly mountPoint: string;
  readonly isReadOnly: boolean;
}

export function encodeMountedObject({ container, oid, snapshot }: MountedObject): Buffer {
  return Buffer.from(JSON.stringify({ container, oid: objectIdToString(oid), snapshot: snapshot?.toString() }));
}

/** Asks dfuse about a path. Undefined for a symlink or special file, and from a dfuse that predates the attribute. */
export function mountedObject(path: string): MountedObject | undefined {
  const value = fileXattr(encodeByteText(path), MOUNT_OBJECT_XATTR);
  if (!value) return undefined;
  const { container, oid, snapshot } = JSON.parse(Buffer.from(value).toString()) as { container: string; oid: string; snapshot?: string };
  return { container, oid: objectIdParse(oid), snapshot: snapshot === undefined ? undefined : BigInt(snapshot) };
}

/** The dfuse mounts that this process sees, in the format of proc_pid_mountinfo(5). */
export function hostMounts(): HostMount[] {
  return mountTable().flatMap((line) => {
    const [own = '', shared = ''] = line.split(' - ');
    const [, , device = '', , mountPoint = '', options = ''] = own.split(' ');
    const [type, , superOptions = ''] = shared.split(' ');
    if (type !== 'fuse.daos' && type !== 'fuseblk.daos') return [];
    return {
      device: deviceNumber(device),
      mountPoint: mountPoint.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))),
      isReadOnly: `${options},${superOptions}`.split(',').includes('ro'),
    };
  });
}

function mountTable(): string[] {
  try {
    return decodeByteText(readFileSync('/proc/self/mountinfo')).split('\n');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** `major:minor` as `makedev` encodes it. The major number is 0, or that of loop devices. */
function deviceNumber(text: string): bigint {
  const [major = 0n, minor = 0n] = text.split(':').map(BigInt);
  return (minor & 0xffn) | (major << 8n) | ((minor >> 8n) << 20n);
}
