import { isDaosError } from '@daos/common';
import { ERRNO, errnoOfDer, isDfsError, type ErrnoName } from '@daos/dfs';
import { RateLimit, getLogger } from '@daos/gurt';

const log = getLogger('dfuse');
const refusals = new RateLimit(60_000);
const disconnections = new RateLimit(60_000);

/** An answer to the kernel that is no failure of ours. */
export class ErrnoError extends Error {
  readonly errno: number;

  constructor(
    readonly code: ErrnoName,
    what: string,
    options?: ErrorOptions,
  ) {
    super(`${code}: ${what}`, options);
    this.errno = ERRNO[code];
  }
}

/** A failure to open or enter a container, as the kernel is told. */
export function asErrno(error: unknown): unknown {
  if (isDaosError(error)) return new ErrnoError(errnoOfDer(error.der), error.message, { cause: error });
  return isDfsError(error) ? new ErrnoError(error.code, error.message, { cause: error }) : error;
}

/** The kernel asks for absent attributes at each write. A new error each time would take longer than a small write. */
export const NO_ATTRIBUTE = new ErrnoError('ENODATA', 'no such extended attribute');

/** The errno that a caller gets for an error; undefined for one that is a defect. */
export function errnoOf(error: unknown): number | undefined {
  const cause = isDfsError(error) ? error.cause : error;
  if (isDaosError(cause, 'NO_HDL')) {
    disconnections.run('', () => log.error(`the mount is disconnected: ${cause.detail}`));
    return ERRNO.ENOTCONN;
  }
  // The errno does not say whether the pool or a disk is full, which quota is reached, that a rollback is running, or what a class needs.
  if (isDaosError(cause, 'NOSPACE', 'QUOTA_LIMIT', 'BUSY', 'DOMAIN'))
    refusals.run(cause.der, () => log.error(`a request was refused: ${cause.message}`));
  const { errno } = (isDaosError(error) ? asErrno(error) : error) as { errno?: unknown };
  return typeof errno === 'number' ? Math.abs(errno) : undefined;
}
