import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';

import { DaosError } from '@daos/common';

import { NO_RANK } from '../wire/frame.js';
import type { Endpoint } from '../types.js';

export const SECRET_BYTES = 32;
export const NONCE_BYTES = 32;
export const PROOF_BYTES = 32;

/** Which end of a connection proves itself: one's proof is worth nothing as the other's. */
export type ConnectionEnd = 'caller' | 'server';

/** What makes a connection unlike any other: who talks to whom, and a number that each of them has just thrown. */
export interface Greeting {
  readonly caller: Endpoint;
  readonly server: Endpoint;
  readonly callerNonce: Uint8Array;
  readonly serverNonce: Uint8Array;
}

/**
 * What all engines of a system know, and nobody else. It never travels between them: each shows that it has it, once per
 * connection, by a keyed hash of the greeting.
 */
export class SystemSecret {
  /** Not a property, so that no log line or error shows it. */
  readonly #key: Buffer;

  /** Throws DER_INVAL unless there are SECRET_BYTES of it. */
  constructor(key: Uint8Array) {
    if (key.length !== SECRET_BYTES) {
      throw new DaosError('INVAL', `the system's shared secret is ${key.length} bytes, expected ${SECRET_BYTES}`);
    }
    this.#key = Buffer.from(key);
  }

  prove(end: ConnectionEnd, greeting: Greeting): Buffer {
    return createHmac('sha256', this.#key).update(transcript(end, greeting)).digest();
  }

  /** Takes the same time for every wrong proof. */
  isProof(end: ConnectionEnd, greeting: Greeting, proof: Uint8Array): boolean {
    return proof.length === PROOF_BYTES && timingSafeEqual(this.prove(end, greeting), proof);
  }
}

export function newNonce(): Buffer {
  return randomBytes(NONCE_BYTES);
}

/** True when a greeting came with a nonce of a peer that speaks for a rank. */
export function offersProof(rank: number, data: Uint8Array): boolean {
  return rank !== NO_RANK && data.length === NONCE_BYTES;
}

/** Every part has a fixed length, so that no two greetings read alike. */
function transcript(end: ConnectionEnd, { caller, server, callerNonce, serverNonce }: Greeting): Buffer {
  const ends = Buffer.alloc(16);
  for (const [i, value] of [caller.rank, caller.tag, server.rank, server.tag].entries()) ends.writeUInt32LE(value >>> 0, i * 4);
  return Buffer.concat([Buffer.from(`daos/cart/1 ${end}\0`), ends, callerNonce, serverNonce]);
}
