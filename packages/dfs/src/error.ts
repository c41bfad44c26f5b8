import { constants } from 'node:os';

import { DaosError, isDaosError, type DerName } from '@daos/common';

import { S_IFDIR, S_IFLNK, S_IFMT, type Inode } from './layout.js';

/** The error numbers of Linux. */
export const ERRNO = { ...constants.errno, ERESTART: 85 } as const;

export type ErrnoName = keyof typeof ERRNO;

const ERRNO_BY_DER: Partial<Record<DerName, ErrnoName>> = {
  NO_PERM: 'EPERM',
  EP_RO: 'EPERM',
  CONT_DESTROYING: 'EPERM',
  NONEXIST: 'ENOENT',
  ENOENT: 'ENOENT',
  INVAL: 'EINVAL',
  NOTYPE: 'EINVAL',
  NOSCHEMA: 'EINVAL',
  NOLOCAL: 'EINVAL',
  NO_HDL: 'EINVAL',
  IO_INVAL: 'EINVAL',
  KEY2BIG: 'E2BIG',
  REC2BIG: 'E2BIG',
  EXIST: 'EEXIST',
  UNREACH: 'EHOSTUNREACH',
  DOMAIN: 'ENODEV',
  NOSPACE: 'ENOSPC',
  QUOTA_LIMIT: 'EDQUOT',
  ALREADY: 'EALREADY',
  NOMEM: 'ENOMEM',
  DOS: 'ENOMEM',
  TIMEDOUT: 'ETIMEDOUT',
  BUSY: 'EBUSY',
  EQ_BUSY: 'EBUSY',
  AGAIN: 'EAGAIN',
  PROTO: 'EPROTO',
  IO: 'EIO',
  CANCELED: 'ECANCELED',
  OVERFLOW: 'EOVERFLOW',
  BADPATH: 'ENOTDIR',
  NOTDIR: 'ENOTDIR',
  STALE: 'ESTALE',
  TX_RESTART: 'ERESTART',
  NOTSUPPORTED: 'ENOTSUP',
  NOSYS: 'ENOTSUP',
};

/** A failed file-system call. `code` is the errno's name, as Node's own file-system errors have it. */
export class DfsError extends Error {
  override readonly name = 'DfsError';
  readonly errno: number;
  /** What Linux reports for the same fault. It differs from `code` where DFS follows DAOS's libdfs. */
  readonly linuxCode: ErrnoName;

  constructor(
    readonly code: ErrnoName,
    readonly syscall: string,
    readonly path: string,
    readonly detail = '',
    options?: { cause?: unknown; linuxCode?: ErrnoName },
  ) {
    super(`${code}: ${syscall} '${path}'${detail ? `: ${detail}` : ''}`, options);
    this.errno = ERRNO[code];
    this.linuxCode = options?.linuxCode ?? code;
  }
}

/** Why a change of an earlier generation is not stored. */
export class RolledBack extends DfsError {
  constructor(syscall: string, path: string) {
    super('ESTALE', syscall, path, 'the container was rolled back or restored; open the file again');
  }
}

/** The error of a call that needs a regular file and has found `inode`. */
export function notRegularFile({ mode }: Pick<Inode, 'mode'>, syscall: string, path: string): DfsError {
  const type = mode & S_IFMT;
  const linuxCode = type === S_IFDIR ? 'EISDIR' : type === S_IFLNK ? 'ELOOP' : 'ENOTSUP';
  return new DfsError('EINVAL', syscall, path, 'not a regular file', { linuxCode });
}

/** errno of a DAOS error; EIO when there is no closer one. */
export function errnoOfDer(der: DaosError['der']): ErrnoName {
  return der === 'UNKNOWN' ? 'EIO' : (ERRNO_BY_DER[der] ?? 'EIO');
}

/** A DAOS error as the `DfsError` of a call; others as they are. */
export function errorOfCall(error: unknown, syscall: string, path: string): unknown {
  return error instanceof DaosError ? new DfsError(errnoOfDer(error.der), syscall, path, error.detail, { cause: error }) : error;
}

/** Runs a step of a call; a DAOS error becomes the `DfsError` of that call. */
export async function dfsCall<T>(syscall: string, path: string, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    throw errorOfCall(error, syscall, path);
  }
}

/** True when `error` is a `DfsError` with one of the codes. */
export function isDfsError(error: unknown, ...codes: ErrnoName[]): error is DfsError {
  return error instanceof DfsError && (codes.length === 0 || codes.includes(error.code));
}

/** The result of a call, or undefined when it fails with one of the codes, as Linux would report them. */
export async function unless<T>(codes: readonly ErrnoName[], call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (isDfsError(error) && codes.includes(error.linuxCode)) return undefined;
    throw error;
  }
}

/** The result of a request, or undefined when it fails with this DAOS error. */
export async function unlessDer<T>(der: DerName, request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (isDaosError(error, der)) return undefined;
    throw error;
  }
}
