import { S3Error } from '../errors.js';
import type { Call } from '../operations/call.js';

/** Version 2 signs only S3's own parameters, so the holder of a presigned URL could add that of an extension. */
export function requireSignatureV4({ chain, exchange }: Call): void {
  if (!chain) throw new S3Error('AccessDenied', `${exchange.operation} needs a request with signature version 4.`);
}
