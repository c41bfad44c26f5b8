import { DaosError, Retry, isDaosError } from '@daos/common';
import { status } from '@grpc/grpc-js';

type StatusName = keyof typeof status;

const STATUS_BY_DER: Partial<Record<DaosError['der'], StatusName>> = {
  NONEXIST: 'NOT_FOUND',
  INVAL: 'INVALID_ARGUMENT',
  NOSYS: 'INVALID_ARGUMENT',
  NO_PERM: 'PERMISSION_DENIED',
  NOSPACE: 'RESOURCE_EXHAUSTED',
  QUOTA_LIMIT: 'RESOURCE_EXHAUSTED',
  NOTSUPPORTED: 'FAILED_PRECONDITION',
  RF: 'FAILED_PRECONDITION',
};

/** A failure with the gRPC status that the specification prescribes for it. */
export class CsiError extends Error {
  readonly code: status;

  constructor(name: StatusName, message: string) {
    super(message);
    this.code = status[name];
  }
}

/** The status of any failure. That of DAOS may be the cause of another error. */
export function statusOf(error: unknown): status {
  if (error instanceof CsiError) return error.code;
  if (!(error instanceof DaosError)) return error instanceof Error && error.cause ? statusOf(error.cause) : status.INTERNAL;
  return status[STATUS_BY_DER[error.der] ?? (Retry.isTransient(error) || Retry.isSystemLost(error) ? 'UNAVAILABLE' : 'INTERNAL')];
}

/** A field that the caller must set. */
export function required<T>(value: T | undefined, field: string): T {
  if (value === undefined || value === '' || (Array.isArray(value) && value.length === 0)) {
    throw new CsiError('INVALID_ARGUMENT', `${field} is required`);
  }
  return value;
}

/** The result, or undefined after DER_NONEXIST. */
export function unlessMissing<T>(work: Promise<T>): Promise<T | undefined> {
  return work.catch((error: unknown) => (isDaosError(error, 'NONEXIST') ? undefined : Promise.reject(error as Error)));
}
