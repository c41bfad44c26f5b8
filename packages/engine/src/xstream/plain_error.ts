import { DaosError, toldError, type DerName } from '@daos/common';
import { errnoNameOf } from '@daos/common/internal';

/** An error in a form that passes between threads. */
export interface PlainError {
  readonly der: DerName | 'UNKNOWN' | undefined;
  readonly message: string;
  readonly stack: string | undefined;
  /** The system's error behind it, such as EIO. */
  readonly errnoName?: string | undefined;
}

export function plainError(failure: unknown): PlainError {
  const error = toldError(failure);
  const errnoName = errnoNameOf(error);
  if (error instanceof DaosError) return { der: error.der, message: error.detail, stack: error.stack, errnoName };
  if (error instanceof Error) return { der: undefined, message: `${error.name}: ${error.message}`, stack: error.stack, errnoName };
  return { der: undefined, message: String(error), stack: undefined };
}

/** The same error again: a DaosError where it was one, else an Error with the text and stack of the first. */
export function rebuildError(plain: PlainError): Error {
  const options = plain.errnoName === undefined ? undefined : { cause: { code: plain.errnoName } };
  if (plain.der !== undefined) return new DaosError(plain.der, plain.message, options);
  const error = new Error(plain.message, options);
  if (plain.stack !== undefined) error.stack = plain.stack;
  return error;
}
