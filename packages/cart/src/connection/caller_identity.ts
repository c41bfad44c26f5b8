import { DaosError } from '@daos/common';

import { NO_RANK } from '../wire/frame.js';
import type { Endpoint } from '../types.js';
import { newNonce, offersProof, type Greeting, type SystemSecret } from './proof.js';
import { isEngine } from './tls_identity.js';

const NOTHING = new Uint8Array(0);

/** What a server knows of itself when it judges a caller. */
export interface Judge {
  /** Undefined before this engine has joined a system, and in systems that have none: ranks are believed then. */
  secret: SystemSecret | undefined;
  /** Engines that prove nothing are believed, too: some of the system do not have its secret yet. */
  isProofOptional: boolean;
  /** Knows its rank. */
  readonly group: { readonly selfRankOnWire: number };
  readonly tag: number;
}

/** Who is at the other end of a connection: a client, or the engine whose rank its requests name. */
export class CallerIdentity {
  private saidRank = NO_RANK;
  private provenRank = NO_RANK;
  private greeting: Omit<Greeting, 'server'> | undefined;

  /** `component`: whom its certificate names; undefined when none is asked for. */
  constructor(
    readonly component: string | undefined,
    private readonly judge: Judge,
  ) {}

  /** It has greeted as an engine, and neither proven it nor been asked to. */
  get isUnproven(): boolean {
    return this.saidRank !== this.provenRank && this.greeting === undefined;
  }

  /** Takes what came with a caller's greeting. Returns the nonce that it has to answer, undefined for a client. */
  greeted(caller: Endpoint, data: Uint8Array): Uint8Array | undefined {
    this.saidRank = caller.rank;
    if (!offersProof(caller.rank, data)) return undefined;
    const serverNonce = newNonce();
    this.greeting = { caller, callerNonce: Buffer.from(data), serverNonce };
    return serverNonce;
  }

  /**
   * Judges a caller's proof and returns that of this engine, which is empty as long as it has no secret. Throws DER_NO_PERM when it is none,
   * DER_PROTO when none is due.
   */
  prove(proof: Uint8Array): Uint8Array {
    const { secret, group, tag } = this.judge;
    const self = { rank: group.selfRankOnWire, tag };
    if (!this.greeting) throw new DaosError('PROTO', 'unsolicited authentication proof');
    const greeting = { ...this.greeting, server: self };
    this.greeting = undefined;
    const { rank } = greeting.caller;
    if (!secret) return NOTHING;
    if (!isEngine(this.component) || !secret.isProof('caller', greeting, proof)) throw notProven(rank);
    this.provenRank = rank;
    return secret.prove('server', greeting);
  }

  /** True when requests in the name of this rank, which is not NO_RANK, are its own. */
  isRank(rank: number): boolean {
    const { secret, isProofOptional } = this.judge;
    return rank === this.provenRank || ((secret === undefined || isProofOptional) && isEngine(this.component));
  }

  /** DER_NO_PERM for a request in the name of a rank that it is not. */
  refusalOf(rank: number): DaosError {
    if (isEngine(this.component)) return notProven(rank);
    return new DaosError('NO_PERM', `a peer with the certificate of "${String(this.component)}" claims to be rank ${rank}`);
  }
}

function notProven(rank: number): DaosError {
  return new DaosError(
    'NO_PERM',
    `the caller claims to be rank ${rank} but failed to authenticate (it may run an older version or belong to another system)`,
  );
}
