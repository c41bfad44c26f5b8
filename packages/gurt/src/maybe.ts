/** A result that is returned directly when it is known at once: a promise would cost more than most such calls. */
export type Maybe<T> = T | Promise<T>;

/** Continues with a value, at once or when it has arrived. A module that exported this as `then` could not be awaited. */
export function andThen<T, U>(value: Maybe<T>, next: (value: T) => Maybe<U>): Maybe<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/** For a function that has to return a promise, and has nothing to wait for. */
export const DONE: Promise<void> = Promise.resolve();
