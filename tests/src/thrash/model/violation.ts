export type Property =
  'wrong data' | 'unexplained error' | 'refusal' | 'no recovery' | 'wrong health' | 'lost space' | 'unexplained log line' | 'hang';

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
