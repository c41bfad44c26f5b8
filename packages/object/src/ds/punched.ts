import { DaosError, objectIdToString } from '@daos/common';

import { ObjFlag, type ObjHead } from '../rpc.js';
import type { AdmittedRead } from './target.js';

/** Applies `ObjFlag.UNLESS_PUNCHED`. A punch that a write in the same transaction has followed is an overwrite, and does not count. */
export function refuseIfPunched({ handle, unit, epoch }: AdmittedRead, { flags, oid }: ObjHead): void {
  if ((flags & ObjFlag.UNLESS_PUNCHED) === 0) return;
  const { born, punched } = handle.container.objectLife(unit, epoch);
  if (punched !== 0n && punched !== born) throw new DaosError('EP_OLD', `object ${objectIdToString(oid)} was punched`);
}
