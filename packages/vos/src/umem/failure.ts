import { DaosError } from '@daos/common';
import { AssertionError } from '@daos/gurt';

/** What stops an index for good. An `AssertionError` gets this far only outside an engine, which it would have ended. */
export type IndexFailure = DaosError | AssertionError;

/** Any other error counts as an I/O error. A failed assertion does not: it says nothing about the device. */
export function asIndexFailure(error: unknown): IndexFailure {
  if (error instanceof DaosError || error instanceof AssertionError) return error;
  return new DaosError('NVME_IO', `index: ${String(error)}`, { cause: error });
}
