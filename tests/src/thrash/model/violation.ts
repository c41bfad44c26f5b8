export type Property =
  | 'wrong data'
  | 'damage'
  | 'unexplained error'
  | 'refusal'
  | 'no recovery'
  | 'wrong health'
  | 'lost space'
  | 'unexplained log line'
  | 'hang';

/** A broken property. No fault excuses it. */
export class Violation extends Error {
  readonly foundAt = Date.now();

  constructor(
    readonly property: Property,
    message: string,
  ) {
    super(message);
  }
}

/** Violations are of one kind if their messages differ only in words with digits, such as paths, stamps and IDs. */
export function firstOfEachKind(violations: readonly Violation[]): Violation[] {
  const kinds = violations.map(({ message }) =>
    message
      .split(' ')
      .filter((word) => !/\d/.test(word))
      .join(),
  );
  return violations.filter((_, i) => kinds.indexOf(kinds[i] ?? '') === i);
}
