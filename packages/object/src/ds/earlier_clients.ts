import { CLASS_ID_RP_XSF, DaosError, objectIdClassId } from '@daos/common';

import { ObjFlag, type ObjHead } from '../rpc.js';

/**
 * Clients before 0.8.0 do not send their writes to a successor. They also count surplus domains, and so look for a replica of an
 * RP_XSF object that does not exist.
 */
export function checkKnowsSuccessor(
  replacement: 'running' | 'past',
  { flags, pool, oid }: Pick<ObjHead, 'flags' | 'pool' | 'oid'>,
  isWrite: boolean,
): void {
  if ((flags & ObjFlag.KNOWS_SUCCESSOR) !== 0) return;
  if (objectIdClassId(oid) === CLASS_ID_RP_XSF)
    throw new DaosError(
      'NOTSUPPORTED',
      `pool ${pool} has replaced a rank, so clients before 0.8.0 cannot use its objects of class RP_XSF: upgrade this client`,
    );
  if (isWrite && replacement === 'running')
    throw new DaosError(
      'BUSY',
      `pool ${pool} is read-only for clients before 0.8.0 while a rank is being replaced: wait, or upgrade this client`,
    );
}
