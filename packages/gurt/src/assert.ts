/**
 * A broken invariant: a bug in this program, never an expected failure. Nothing catches it on purpose; the process
 * that hits one stops rather than go on with a state nobody understands.
 */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

let onFailure: ((error: AssertionError) => void) | undefined;

/**
 * Sets what this thread calls when an assertion fails, before the error is thrown, so that no `catch` can hide it. If the handler
 * returns, the error is thrown as usual.
 */
export function setAssertionHandler(handler: typeof onFailure): void {
  onFailure = handler;
}

/** States an invariant. Stays on in production. Throws `AssertionError` when it does not hold. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) fail(message);
}

/** Guards the asserts that cost too much for production. The tests and the simulation set `DAOS_COSTLY_ASSERTS=1`. */
export const COSTLY_ASSERTS: boolean = process.env['DAOS_COSTLY_ASSERTS'] === '1';

/** Closes a switch over a union: the compiler rejects it when a case is missing. */
export function assertNever(value: never, message = 'unexpected value'): never {
  fail(`${message}: ${String(value)}`);
}

/** Marks a place that cannot be reached. */
export function unreachable(message: string): never {
  fail(`unreachable: ${message}`);
}

function fail(message: string): never {
  const error = new AssertionError(message);
  onFailure?.(error);
  throw error;
}
