import { S3Error } from '../errors.js';

export const SKEW_MS_MAX = 15 * 60_000;

/** A well-formed and timely signature that has not been verified yet. */
export interface Claim<Proof = unknown> {
  readonly keyId: string;
  /** Throws SignatureDoesNotMatch. */
  verify(secret: string): Proof;
}

export function checkSkew(timeMs: number): void {
  if (!(timeMs >= 0)) throw new S3Error('AccessDenied', 'A signed request needs a valid Date or x-amz-date header.');
  if (Math.abs(Date.now() - timeMs) <= SKEW_MS_MAX) return;
  throw new S3Error(
    'RequestTimeTooSkewed',
    `The time of the request differs from the gateway's by more than ${SKEW_MS_MAX / 60_000} minutes.`,
  );
}

export function expired(): S3Error {
  return new S3Error('AccessDenied', 'Request has expired');
}

export function mismatch(): S3Error {
  return new S3Error('SignatureDoesNotMatch', 'The signature does not match. Check the secret key, and that no proxy changes Host.');
}
