import { CLASS_ID_RP_XSF, DaosError, objectIdClassId, type PoolMap } from '@daos/common';

import { ObjFlag, type ObjHead } from '../rpc.js';

/**
 * Clients before 0.8.0 count the targets of a hidden rank, and do not send their writes to a successor. They also count surplus domains,
 * and so look for a replica of an RP_XSF object that does not exist.
 */
export function checkKnowsLayouts(
  novelty: PoolMap['novelty'],
  { flags, pool, oid }: Pick<ObjHead, 'flags' | 'pool' | 'oid'>,
  isWrite: boolean,
): void {
  if ((flags & ObjFlag.KNOWS_LAYOUTS) !== 0) return;
  const refusal = (der: 'BUSY' | 'NOTSUPPORTED', what: string): DaosError =>
    new DaosError(der, `clients before 0.8.0 cannot ${what} pool ${pool}: ${der === 'BUSY' ? 'wait, or ' : ''}upgrade this client`);
  if (novelty === 'hiddenRank') throw refusal('BUSY', 'place objects while a target is out and an extension is incomplete in');
  if (objectIdClassId(oid) === CLASS_ID_RP_XSF) throw refusal('NOTSUPPORTED', 'use objects of class RP_XSF since a rank was replaced in');
  if (isWrite && novelty === 'replacing') throw refusal('BUSY', 'write while a rank is being replaced in');
}
