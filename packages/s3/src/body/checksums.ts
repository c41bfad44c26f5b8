import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';

import { crc32c, fastCrc32 } from '@daos/native';
import { createCRC64, type IHasher } from 'hash-wasm';

import { S3Error, notImplemented } from '../errors.js';

/** Polynomials are bit-reversed. */
const ALGORITHMS = {
  CRC32: { bytes: 4, polynomial: 0xedb8_8320n },
  CRC32C: { bytes: 4, polynomial: 0x82f6_3b78n },
  CRC64NVME: { bytes: 8, polynomial: 0x9a6c_9329_ac4b_c9b5n },
  SHA1: { bytes: 20, polynomial: undefined },
  SHA256: { bytes: 32, polynomial: undefined },
} as const;

export type Algorithm = keyof typeof ALGORITHMS;
export type HashName = Algorithm | 'MD5';
export const ALGORITHM_NAMES = Object.keys(ALGORITHMS) as readonly Algorithm[];

export interface Checksum {
  readonly algorithm: Algorithm;
  /** Base64, big-endian. A composite checksum ends in `-PARTS`. */
  readonly value: string;
}

export interface Hasher {
  update(data: Uint8Array): unknown;
  digest(): Buffer;
}

export function parseAlgorithm(text: string): Algorithm {
  const algorithm = ALGORITHM_NAMES.find((name) => name === text.toUpperCase());
  if (!algorithm) throw notImplemented(`The checksum algorithm "${text}"`);
  return algorithm;
}

export function headerOf(algorithm: Algorithm): string {
  return `x-amz-checksum-${algorithm.toLowerCase()}`;
}

export function typeOf({ value }: Checksum): 'COMPOSITE' | 'FULL_OBJECT' {
  return value.includes('-') ? 'COMPOSITE' : 'FULL_OBJECT';
}

export function isCrc(algorithm: Algorithm): boolean {
  return ALGORITHMS[algorithm].polynomial !== undefined;
}

export function checkChecksum(computed: Checksum, given: string): void {
  if (given !== computed.value) throw new S3Error('BadDigest', `The ${computed.algorithm} of the data is ${computed.value}, not ${given}.`);
}

let crc64: Promise<IHasher> | undefined;

export async function createHasher(algorithm: HashName): Promise<Hasher> {
  if (algorithm === 'MD5' || algorithm === 'SHA1' || algorithm === 'SHA256') return createHash(algorithm);
  if (algorithm === 'CRC64NVME') {
    // A WebAssembly instance is too large to create per request, so all share one and keep only its state.
    const shared = await (crc64 ??= createCRC64(ALGORITHMS.CRC64NVME.polynomial.toString(16)));
    let state = shared.init().save();
    return {
      update: (data) => (state = shared.load(state).update(data).save()),
      digest: () => Buffer.from(shared.load(state).digest('binary')),
    };
  }
  const update = algorithm === 'CRC32C' ? crc32c : (fastCrc32() ?? crc32);
  let crc = 0;
  return { update: (data) => data.length > 0 && (crc = update(data, crc)), digest: () => toBytes(BigInt(crc >>> 0), 4) };
}

/** The checksum of the checksums of parts. */
export function compositeOf(hasher: Hasher, algorithm: Algorithm, values: readonly string[]): Checksum {
  for (const value of values) hasher.update(Buffer.from(value, 'base64'));
  return { algorithm, value: `${hasher.digest().toString('base64')}-${values.length}` };
}

/** The CRC of concatenated parts, from theirs: crc(A B) = crc(A) x^(8 |B|) + crc(B) modulo the polynomial, as in zlib's `crc32_combine`. */
export function combineCrcs(algorithm: Algorithm, parts: readonly { readonly value: string; readonly size: number }[]): Checksum {
  const { bytes, polynomial = 0n } = ALGORITHMS[algorithm];
  const one = 1n << BigInt(8 * bytes - 1);
  const multiply = (a: bigint, b: bigint): bigint => {
    let product = 0n;
    for (let bit = one, term = b; bit > 0n; bit >>= 1n, term = term & 1n ? (term >> 1n) ^ polynomial : term >> 1n)
      if (a & bit) product ^= term;
    return product;
  };
  const squares = [one >> 8n];
  const shiftBy = (size: number): bigint => {
    let power = one;
    for (let i = 0, rest = size; rest > 0; i++, rest = Math.floor(rest / 2)) {
      const square = (squares[i] ??= multiply(squares[i - 1] ?? 0n, squares[i - 1] ?? 0n));
      if (rest % 2 === 1) power = multiply(power, square);
    }
    return power;
  };
  let [crc, shift, shiftSize] = [0n, one, 0];
  for (const { value, size } of parts) {
    if (size !== shiftSize) [shift, shiftSize] = [shiftBy(size), size];
    crc = multiply(crc, shift) ^ BigInt(`0x${Buffer.from(value, 'base64').toString('hex')}`);
  }
  return { algorithm, value: toBytes(crc, bytes).toString('base64') };
}

function toBytes(value: bigint, bytes: number): Buffer {
  return Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex');
}
