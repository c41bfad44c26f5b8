import { constants } from 'node:os';

import type { DaosError } from '@daos/common';
import { ERRNO, errnoOfDer } from '@daos/dfs';

/** The errno that libdfs and libduns report for a DER code. Two codes arise only in the C API. */
export function errnoOf(der: DaosError['der']): number {
  if (der === 'TRUNC') return constants.errno.ENOBUFS;
  return der === 'UNINIT' ? ERRNO.EACCES : ERRNO[errnoOfDer(der)];
}
