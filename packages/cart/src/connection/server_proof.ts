import { DaosError } from '@daos/common';

import type { Endpoint } from '../types.js';
import { NO_RANK } from '../wire/frame.js';
import { newNonce, NONCE_BYTES, type Greeting, type SystemSecret } from './proof.js';

/** An engine's side of the proofs on a connection that it has opened to another engine. */
export class ServerProof {
  readonly nonce = newNonce();
  private greeting: Greeting | undefined;

  constructor(
    private readonly secret: SystemSecret,
    private readonly self: Endpoint,
    private readonly to: Endpoint,
    /** The peer may have no secret yet. */
    private readonly isOptional = false,
  ) {}

  /** The proof that the peer asks for with its nonce. When it asks for none, undefined if that may be, else DER_UNREACH. */
  answer(serverNonce: Uint8Array, serverRank = NO_RANK): Uint8Array | undefined {
    if (serverNonce.length === 0 && this.isOptional) return undefined;
    if (serverNonce.length !== NONCE_BYTES) throw this.notProven();
    // A proof names both ends, so an engine that has taken over the address would report the caller as an impostor.
    if (serverRank !== NO_RANK && serverRank !== this.to.rank) {
      throw new DaosError('UNREACH', `the address of rank ${this.to.rank} now belongs to rank ${serverRank}`);
    }
    this.greeting = { caller: this.self, server: this.to, callerNonce: this.nonce, serverNonce: Buffer.from(serverNonce) };
    return this.secret.prove('caller', this.greeting);
  }

  /**
   * True when the peer has proven that it is the engine that is meant, false when it has no secret and need not have one. Else throws
   * DER_UNREACH: that engine cannot be reached.
   */
  check(proof: Uint8Array): boolean {
    if (proof.length === 0 && this.isOptional) return false;
    if (!this.greeting || !this.secret.isProof('server', this.greeting, proof)) throw this.notProven();
    return true;
  }

  private notProven(): DaosError {
    const { rank } = this.to;
    return new DaosError(
      'UNREACH',
      `the peer at the address of rank ${rank} failed to authenticate (it may run an older version or belong to another system)`,
    );
  }
}
