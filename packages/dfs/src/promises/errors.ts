import { getSystemErrorMap, inspect } from 'node:util';

import { DaosError } from '@daos/common';

import { DfsError, ERRNO, errorOfCall, isDfsError, type ErrnoName } from '../error.js';
import { pathText, type PathLike } from '../name.js';

/** A system call as Node's errors describe it. Calls on a file handle have no path. */
export interface Call {
  readonly syscall: string;
  readonly path?: PathLike;
  readonly dest?: PathLike;
}

/** Faults that a local file system would not have. Their message keeps the explanation. */
const EXPLAINED_CODES: readonly ErrnoName[] = ['ENOTSUP', 'ESTALE'];

/** A `DfsError` with the fields and the message of Node's system errors, including the negative `errno`. */
class FsError extends DfsError {
  constructor(cause: DfsError, { syscall, path, dest }: Call) {
    super(cause.linuxCode, syscall, '', cause.detail, { cause });
    const errno = -ERRNO[this.code];
    const paths = [path, dest].filter((given) => given !== undefined).map((given) => ` '${pathText(given)}'`);
    const isExplained = cause.detail !== '' && (EXPLAINED_CODES.includes(this.code) || cause.cause instanceof DaosError);
    const description = getSystemErrorMap().get(errno)?.[1] ?? 'file system error';
    this.message = `${this.code}: ${description}, ${syscall}${paths.join(' ->')}${isExplained ? `: ${cause.detail}` : ''}`;
    Object.assign(this, { errno, path: path === undefined ? path : pathText(path) }, dest !== undefined && { dest: pathText(dest) });
  }
}

/** Runs the steps of one system call, and reports their failure as that call's. */
export async function systemCall<T>(call: Call, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (thrown) {
    const error = errorOfCall(thrown, call.syscall, '');
    throw isDfsError(error) ? new FsError(error, call) : error;
  }
}

/** An error to throw inside `systemCall`, which adds the call and its paths. */
export function failure(code: ErrnoName, detail?: string): DfsError {
  return new DfsError(code, '', '', detail);
}

/** An error of `cp` or `rm` that Node raises itself: `code` is an `ERR_FS_*` name and `errno` is positive. */
export function ruleError(code: string, errnoName: ErrnoName, syscall: string, at: PathLike, message: string): Error {
  const fields = { errno: ERRNO[errnoName], syscall, path: pathText(at) };
  const error = new Error(`${errnoName}: ${message}, ${syscall} '${fields.path}'`);
  return Object.assign(error, { name: 'SystemError', code, ...fields, info: { code: errnoName, message, ...fields } });
}

export function invalidType(name: string, expected: string, value: unknown): TypeError {
  return Object.assign(new TypeError(mustBe(name, expected, value)), { code: 'ERR_INVALID_ARG_TYPE' });
}

export function invalidValue(name: string, expected: string, value: unknown): TypeError {
  return Object.assign(new TypeError(mustBe(name, expected, value)), { code: 'ERR_INVALID_ARG_VALUE' });
}

export function outOfRange(name: string, expected: string, value: unknown): RangeError {
  return Object.assign(new RangeError(mustBe(name, expected, value)), { code: 'ERR_OUT_OF_RANGE' });
}

export function codedError(code: string, message: string, Type: ErrorConstructor = Error): Error {
  return Object.assign(new Type(message), { code });
}

export function checkAborted(signal: AbortSignal | undefined): void {
  if (!signal?.aborted) return;
  throw Object.assign(new Error('The operation was aborted', { cause: signal.reason }), { name: 'AbortError', code: 'ABORT_ERR' });
}

function mustBe(name: string, expected: string, value: unknown): string {
  return `"${name}" must be ${expected}. Received ${inspect(value, { depth: 0, maxArrayLength: 8, maxStringLength: 64 })}`;
}
