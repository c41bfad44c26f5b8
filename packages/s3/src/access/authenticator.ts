import { LruMap } from '@daos/gurt';

import { S3Error, notImplemented } from '../errors.js';
import { Expiring } from '../expiring.js';
import type { Exchange } from '../http/exchange.js';
import type { Claim } from './claim.js';
import { lookUpUser, type Identity } from './identity.js';
import type { AccessKey, AccessKeys } from './keys.js';
import { headerClaimV2, queryClaimV2 } from './signature_v2.js';
import { ALGORITHM_V4, headerClaimV4, queryClaimV4, type SignatureChain } from './signature_v4.js';

const CACHED_MAX = 4096;
/** A lookup starts two processes. */
const USER_TTL_MS = 30_000;

export interface Caller {
  readonly keyId: string;
  readonly identity: Identity;
  /** Undefined for signature version 2. */
  readonly chain: SignatureChain | undefined;
}

/** Finds the user behind a request. There is no anonymous access. */
export class Authenticator {
  private readonly keys = new LruMap<string, Expiring<AccessKey | undefined>>(CACHED_MAX);
  private readonly users = new LruMap<string, Expiring<Identity | undefined>>(CACHED_MAX);

  constructor(private readonly store: AccessKeys) {}

  async authenticate(exchange: Exchange): Promise<Caller> {
    const claim = claimOf(exchange);
    const key = await cached(this.keys, claim.keyId, () => new Expiring(() => this.store.find(claim.keyId)));
    if (!key) throw new S3Error('InvalidAccessKeyId', 'The access key does not exist, or was revoked.');
    const chain = claim.verify(key.secret);
    // Group memberships change, so this host's view of the user has precedence over the recorded one.
    const { user, uid } = key.identity;
    const current = await cached(this.users, user, () => new Expiring(() => lookUpUser(user), USER_TTL_MS));
    return { keyId: key.id, identity: current?.uid === uid ? current : key.identity, chain };
  }
}

function cached<T>(cache: LruMap<string, Expiring<T>>, name: string, make: () => Expiring<T>): Promise<T> {
  let value = cache.get(name);
  if (!value) cache.set(name, (value = make()));
  return value.get();
}

function claimOf(exchange: Exchange): Claim<SignatureChain | undefined> {
  const authorization = exchange.header('authorization');
  const [isV4, isV2] = [exchange.query.has('X-Amz-Algorithm'), exchange.query.has('AWSAccessKeyId')];
  if (!authorization) {
    if (isV4 || isV2) return isV4 ? queryClaimV4(exchange) : queryClaimV2(exchange);
    throw new S3Error('AccessDenied', 'The request is not signed, and anonymous access is not allowed.');
  }
  if (isV4 || isV2) throw new S3Error('InvalidArgument', 'Sign either the Authorization header or the query, not both.');
  if (authorization.startsWith(`${ALGORITHM_V4} `)) return headerClaimV4(exchange, authorization);
  if (authorization.startsWith('AWS4-ECDSA')) throw notImplemented('Signature version 4A');
  return headerClaimV2(exchange, authorization);
}
