/**
 * A result that is returned directly when it is known at once. Only for the cached results of `Vfs`, dfuse's replies from them, and the
 * engine's fetch; everything else is `async`.
 */
export type Maybe<T> = T | Promise<T>;

/** Continues with a value, at once or when it has arrived. A module that exported this as `then` could not be awaited. */
export function andThen<T, U>(value: Maybe<T>, next: (value: T) => Maybe<U>): Maybe<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}
