// Exports that DAOS itself does not use. They remain for the programs that import them.
import { AssertionError } from '@daos/gurt';

import { terminate } from './broken_invariant.js';

/**
 * Ends this process when `error` is an `AssertionError`.
 * @deprecated Use `assert`: in an engine, it ends the process before anything can catch the error.
 */
export function endIfBroken(error: unknown): void {
  if (error instanceof AssertionError) terminate(error);
}
