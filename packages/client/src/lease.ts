import { DaosError } from '@daos/common';
import { DcTx, type DcLease } from '@daos/object/dc';

import type { Lease, Tx } from './types.js';

/** A lease as applications hold it. */
export class ClientLease implements Lease {
  constructor(readonly dc: DcLease) {}

  covers(tx: Tx): boolean {
    const { dc } = tx as { readonly dc?: unknown };
    return dc instanceof DcTx && dc.isCoveredBy(this.dc);
  }
}

/** A lease as the object service takes it. DER_INVAL for anything else. */
export function leaseOf(lease: Lease): DcLease {
  if (!(lease instanceof ClientLease)) throw new DaosError('INVAL', 'the lease was not created by this library');
  return lease.dc;
}
