import { describeError, findFault } from '@daos/control';

/** A fault's description, without the domain and code that the command line prints for scripts. */
export function errorText(error: unknown): string {
  return findFault(error)?.description ?? describeError(error);
}
