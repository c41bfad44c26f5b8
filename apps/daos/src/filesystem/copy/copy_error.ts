import { DaosError, Retry, type DerName } from '@daos/common';
import { statusText } from '@daos/control';
import { errorMessage } from '@daos/gurt';

import { explanationOf } from '../explanation.js';

const DER_BY_ERRNO: Readonly<Record<string, DerName>> = {
  EPERM: 'NO_PERM',
  EACCES: 'NO_PERM',
  ENOENT: 'NONEXIST',
  EEXIST: 'EXIST',
  EINVAL: 'INVAL',
  ENOTDIR: 'NOTDIR',
  EISDIR: 'INVAL',
  ENOSPC: 'NOSPACE',
  EDQUOT: 'QUOTA_LIMIT',
  EROFS: 'NO_PERM',
  ENOMEM: 'NOMEM',
  EMFILE: 'NOMEM',
  ENFILE: 'NOMEM',
  EBUSY: 'BUSY',
  ELOOP: 'INVAL',
  ENAMETOOLONG: 'OVERFLOW',
  EFBIG: 'OVERFLOW',
  ENOTSUP: 'NOTSUPPORTED',
  ETIMEDOUT: 'TIMEDOUT',
};

/** One step of a copy that failed: what was done to which file. */
export class CopyError extends Error {
  override readonly name = 'CopyError';
  readonly status: DaosError;

  constructor(
    what: string,
    readonly path: string | undefined,
    cause: unknown,
  ) {
    const status = daosErrorOf(cause);
    const where = path === undefined ? '' : ` '${path}'`;
    super(`${what}${where}: ${reasonText(status)}${detailOf(cause)}`, { cause });
    this.status = status;
  }
}

/** What the DAOS status of some errors does not say. */
const ERRNO_DETAIL: Readonly<Record<string, string>> = {
  EDQUOT: 'the quota on the file system of this path is exceeded',
  ENOSPC: 'the file system of this path is full',
  EMFILE: 'too many open files (see ulimit -n)',
  EISDIR: 'a directory of this name exists',
  ELOOP: 'too many levels of symbolic links',
  ENXIO: 'a FIFO without a reader',
  EROFS: 'Read-only file system (EROFS)',
};

function detailOf(cause: unknown): string {
  const detail = explanationOf(cause) ?? ERRNO_DETAIL[(cause as { code?: string } | undefined)?.code ?? ''];
  return detail === undefined ? '' : `: ${detail}`;
}

/** A failure in the form that the file systems of both ends report it. */
export function errnoError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/** An entry of the source was removed or replaced since it was listed. */
export class SourceGone extends Error {
  override readonly name = 'SourceGone';
  constructor(path: string) {
    super(`'${path}' is gone`);
  }
}

/** Runs a step; its failure names the step and the file. */
export async function attempt<T>(what: string, path: string, step: () => Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (error) {
    throw error instanceof CopyError || error instanceof SourceGone ? error : new CopyError(what, path, error);
  }
}

export function isHopeless(status: DaosError): boolean {
  return Retry.isSystemLost(status);
}

/** `No space on storage target (-1007)`. */
export function reasonText(status: DaosError): string {
  return `${statusText(status)} (${status.status})`;
}

/** The DAOS status behind a failure of either side. */
export function daosErrorOf(error: unknown): DaosError {
  for (let depth = 0, at = error; depth < 8 && at instanceof Error; depth++, at = at.cause) {
    if (at instanceof DaosError) return at;
    if (at instanceof CopyError) return at.status;
  }
  const code = (error as { code?: unknown } | undefined)?.code;
  const der = typeof code === 'string' ? DER_BY_ERRNO[code] : undefined;
  const message = errorMessage(error);
  return new DaosError(der ?? (typeof code === 'string' ? 'IO' : 'MISC'), message, { cause: error });
}
