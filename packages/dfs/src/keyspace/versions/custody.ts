// Which directory guards the old versions below a path. Mounts rename and remove directories without reading the history, so a version
// cannot rely on whatever has its path now. Each directory of the key tree therefore records its *custodian* in its mark. Only a keyspace
// passes that role on. Once it is found interrupted, the versions up to then count as being in a closed directory.
import { objectIdEquals, type ObjectId } from '@daos/common';

import { S_IFDIR, decodeOid, encodeOid, littleEndian } from '../../layout.js';
import type { Permissions } from '../../rules/access.js';
import type { Entry } from '../entries.js';
import { barrierOf, permissionsOf, type Barrier } from '../exposure.js';
import { laterFormat } from './status.js';

const VERSION = 1;
/** They continue the kinds of marks in `annotation.ts`. */
export const CustodyKind = { HELD: 3, VACANT: 4 } as const;
export const CustodyOffset = { KIND: 1, SINCE: 2, HOLDER: 10 } as const;

export interface Custody {
  /** Versions that entered the history earlier have lost their directory. */
  readonly sinceMs: number;
  /** Undefined while the path is vacant. Any directory that is made there then takes over. */
  readonly holder?: ObjectId | undefined;
  /** Of a vacant path: the permissions of the directory that a keyspace has removed. */
  readonly last?: Permissions | undefined;
}

/** The directories of a key from the root down: those that exist, and the custody of each path below the root. */
export interface Guarded {
  readonly above: readonly Entry[];
  readonly custodies: readonly (Custody | undefined)[];
}

/** The record after a keyspace has found `from` at the path, and leaves `to` there. */
export function passCustody(custody: Custody | undefined, from: Entry | undefined, to: ObjectId | undefined, timeMs: number): Custody {
  const sinceMs = isKept(custody, from) ? (custody?.sinceMs ?? 0) : timeMs;
  return to ? { sinceMs, holder: to } : { sinceMs, last: from ?? custody?.last };
}

/** The permissions that apply to a version: those of its directories as they are or were last, and as they were at `retiredMs`. */
export function guardsOf(
  { above, custodies }: Guarded,
  former: readonly Permissions[],
  retiredMs: number,
): { above: Permissions[]; formerAbove: Permissions[] } {
  const isGuarded = (depth: number): boolean =>
    isKept(custodies[depth - 1], above[depth]) && retiredMs >= (custodies[depth - 1]?.sinceMs ?? 0);
  const formerAbove = former.map((directory, depth) => (depth === 0 || isGuarded(depth) ? directory : closed(directory, above[0])));
  const latest: Permissions[] = [...above];
  for (let depth = above.length; depth < former.length && isGuarded(depth); depth++) {
    const last = custodies[depth - 1]?.last;
    if (!last) break;
    latest.push(last);
  }
  return { above: latest, formerAbove };
}

export function encodeCustody({ sinceMs, holder, last }: Custody): Buffer {
  const rest = holder ? encodeOid(holder) : Buffer.from(last ? JSON.stringify(barrierOf(last)) : '');
  return Buffer.concat([Buffer.of(VERSION, holder ? CustodyKind.HELD : CustodyKind.VACANT), littleEndian(sinceMs, 8), rest]);
}

export function decodeCustody(mark: Buffer | undefined): Custody | undefined {
  if (!mark) return undefined;
  const kind = mark[0] === VERSION && mark.length >= CustodyOffset.HOLDER ? mark[CustodyOffset.KIND] : undefined;
  if (kind !== CustodyKind.HELD && kind !== CustodyKind.VACANT) throw laterFormat('custodian of a history');
  const [sinceMs, rest] = [Number(mark.readBigUInt64LE(CustodyOffset.SINCE)), mark.subarray(CustodyOffset.HOLDER)];
  if (kind === CustodyKind.HELD) return { sinceMs, holder: decodeOid(rest, 0) };
  return { sinceMs, last: rest.length > 0 ? permissionsOf(JSON.parse(rest.toString()) as Barrier) : undefined };
}

/** A history of 0.7.0 has no record, so any directory passes for its own. */
function isKept(custody: Custody | undefined, directory: Entry | undefined): boolean {
  if (!custody) return directory !== undefined;
  return !custody.holder || (directory !== undefined && objectIdEquals(custody.holder, directory.inode.oid));
}

/** Stands for a directory that was lost. It admits a user who owned it and owns the root, such as the only user of a system. */
function closed({ inode }: Permissions, root: Permissions | undefined): Permissions {
  const owner = inode.uid === root?.inode.uid ? { uid: inode.uid, gid: inode.gid } : { uid: 0, gid: 0 };
  return { inode: { mode: S_IFDIR | 0o700, ...owner }, acl: undefined };
}
