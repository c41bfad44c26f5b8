/** Failures that this package reports; the names are DAOS's, without `DER_`. */
export type GurtErrorName =
  | 'INVAL'
  | 'EXIST'
  | 'NONEXIST'
  | 'NOSYS'
  | 'BUSY'
  | 'MISC'
  | 'NO_SHMEM'
  | 'DURATION_MISMATCH'
  | 'OP_NOT_PERMITTED'
  | 'EXCEEDS_PATH_LEN'
  | 'METRIC_NOT_FOUND';

/**
 * An expected failure below the layer that has error numbers. `daosErrorFrom` of `@daos/common` turns it into the
 * `DaosError` of the same name.
 */
export class GurtError extends Error {
  override readonly name = 'GurtError';

  /** `detail` names the subject that failed; it is the message without the leading error name. */
  constructor(
    readonly der: GurtErrorName,
    readonly detail: string,
    options?: { cause?: unknown },
  ) {
    super(`DER_${der}: ${detail}`, options);
  }
}

/** What was thrown, as a text for people. */
export function errorMessage(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
