import { LruMap } from '@daos/gurt';

import { S3Error, notImplemented } from '../errors.js';
import { Expiring } from '../expiring.js';
import type { Exchange } from '../http/exchange.js';
import type { Claim } from './claim.js';
import { isHostGroup, isPrincipal, lookUpUser, type Identity, type Principal } from './identity.js';
import type { KeyLimits } from './key_limits.js';
import type { AccessKey, AccessKeys } from './keys.js';
import { headerClaimV2, queryClaimV2 } from './signature_v2.js';
import { ALGORITHM_V4, headerClaimV4, queryClaimV4, type SignatureChain } from './signature_v4.js';

const CACHED_MAX = 4096;
/** A lookup starts two processes. */
const USER_TTL_MS = 30_000;

export interface Caller {
  /** Undefined for a request that is not signed, as is `identity`. */
  readonly keyId: string | undefined;
  readonly identity: Identity | undefined;
  readonly limits: KeyLimits;
  /** Only for signature version 4. */
  readonly chain: SignatureChain | undefined;
}

/** Undefined for a user who has never had one. */
type Account = Identity | 'deleted' | undefined;

const ANONYMOUS: Caller = { keyId: undefined, identity: undefined, limits: {}, chain: undefined };

/** Finds the user behind a request. */
export class Authenticator {
  private readonly keys = new LruMap<string, Expiring<AccessKey | undefined>>(CACHED_MAX);
  private readonly users = new LruMap<string, Expiring<Account>>(CACHED_MAX);

  constructor(readonly store: AccessKeys) {}

  async authenticate(claim: Claim<SignatureChain | undefined> | undefined): Promise<Caller> {
    if (!claim) return ANONYMOUS;
    const key = await cached(this.keys, claim.keyId, () => new Expiring(() => this.store.find(claim.keyId)));
    if (!key) throw new S3Error('InvalidAccessKeyId', 'The access key does not exist, or was revoked.');
    const chain = claim.verify(key.secret);
    const { limits = {} } = key;
    if (limits.expiresMs !== undefined && Date.now() >= limits.expiresMs) {
      throw new S3Error('InvalidAccessKeyId', `The access key expired at ${new Date(limits.expiresMs).toISOString()}.`);
    }
    const identity = await this.current(key.identity);
    if (!identity) throw new S3Error('InvalidAccessKeyId', `The gateway's host no longer has the account of user ${key.identity.user}.`);
    return { keyId: key.id, identity, limits, chain };
  }

  /** Group memberships change, so this host's view of a user has precedence over the recorded one. Undefined for a deleted account. */
  async current(recorded: Identity): Promise<Identity | undefined> {
    const account = await cached(
      this.users,
      `${recorded.uid}:${recorded.user}`,
      () => new Expiring(() => this.accountOf(recorded), USER_TTL_MS),
    );
    return account === 'deleted' ? undefined : (account ?? recorded);
  }

  /** Keys of earlier releases do not record whether their users have accounts, and some may not be used again before one is deleted. */
  async recordAccounts(): Promise<void> {
    for (const { identity } of await this.store.list()) await this.current(identity);
  }

  /** The first of these that no request can have: neither a key nor this host knows it. */
  async firstUnknown(principals: readonly Principal[]): Promise<Principal | undefined> {
    const known = principals.length > 0 ? (await this.store.list()).map(({ identity }) => identity) : [];
    for (const principal of principals) {
      const { kind, name } = principal;
      if (known.some((identity) => isPrincipal(identity, principal))) continue;
      if (!(kind === 'user' ? (await lookUpUser(name))?.user === name : await isHostGroup(name))) return principal;
    }
    return undefined;
  }

  private async accountOf(recorded: Identity): Promise<Account> {
    const account = await lookUpUser(recorded.user);
    if (account?.uid !== recorded.uid) return (await this.store.hadAccount(recorded)) ? 'deleted' : undefined;
    // A full pool must not hold up reads. The next lookup tries again.
    this.store.recordAccount(recorded).catch(() => undefined);
    return account;
  }
}

function cached<T>(cache: LruMap<string, Expiring<T>>, name: string, make: () => Expiring<T>): Promise<T> {
  let value = cache.get(name);
  if (!value) cache.set(name, (value = make()));
  return value.get();
}

/** Undefined for a request that is not signed. */
export function claimOf(exchange: Exchange): Claim<SignatureChain | undefined> | undefined {
  const authorization = exchange.header('authorization');
  const [isV4, isV2] = [exchange.query.has('X-Amz-Algorithm'), exchange.query.has('AWSAccessKeyId')];
  if (!authorization) return isV4 ? queryClaimV4(exchange) : isV2 ? queryClaimV2(exchange) : undefined;
  if (isV4 || isV2) throw new S3Error('InvalidArgument', 'Sign either the Authorization header or the query, not both.');
  if (authorization.startsWith(`${ALGORITHM_V4} `)) return headerClaimV4(exchange, authorization);
  if (authorization.startsWith('AWS4-ECDSA')) throw notImplemented('Signature version 4A');
  return headerClaimV2(exchange, authorization);
}
