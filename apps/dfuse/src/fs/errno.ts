import { constants } from 'node:os';

import { isDaosError } from '@daos/common';
import { ERRNO, errnoOfDer, isDfsError } from '@daos/dfs';

type Code = keyof typeof constants.errno | keyof typeof ERRNO;

/** An answer to the kernel that is no failure of ours. */
export class ErrnoError extends Error {
  readonly errno: number;

  constructor(
    readonly code: Code,
    what: string,
    options?: ErrorOptions,
  ) {
    super(`${code}: ${what}`, options);
    this.errno = code in ERRNO ? ERRNO[code as keyof typeof ERRNO] : constants.errno[code as keyof typeof constants.errno];
  }
}

/** A failure to open or enter a container, as the kernel is told. */
export function asErrno(error: unknown): unknown {
  if (isDaosError(error)) return new ErrnoError(errnoOfDer(error.der), error.message, { cause: error });
  return isDfsError(error) ? new ErrnoError(error.code, error.message, { cause: error }) : error;
}
