import { DaosError } from '@daos/common';

export function listenError(address: string, isInUse: boolean, cause: Error): DaosError {
  return isInUse
    ? new DaosError('BUSY', `${address} is in use by another process`, { cause })
    : new DaosError('INVAL', `cannot listen on ${address}: ${cause.message}`, { cause });
}
