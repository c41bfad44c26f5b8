import { X509Certificate } from 'node:crypto';

import { readLimited } from './read_limited.js';

/** A distribution's bundle of all public authorities has a quarter of this. */
const PEM_BYTES_MAX = 1024 * 1024;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Reads a file of certificates, or a key. Throws the file system's error, or one for a file that is too large to be either. */
export function readPem(path: string): Buffer {
  const pem = readLimited(path, PEM_BYTES_MAX);
  if (!pem) throw new Error(`${path} has more than ${PEM_BYTES_MAX} bytes: it is not a certificate or a key`);
  return pem;
}

/** All certificates of a PEM file, in order. Throws for a damaged one. */
export function pemCertificates(pem: Buffer): X509Certificate[] {
  return (pem.toString().match(CERTIFICATE) ?? []).map((text) => new X509Certificate(text));
}
