// A system that listens on loopback can be offered to other hosts by a relay with the same port numbers, as `daos_local --listen` does. The
// relay connects from the address at which it was reached, and its callers are told that address in place of loopback.
import { NotLeaderError, NotReplicaError } from '@daos/control';

import { hostOfPeer } from './server_hosts.js';

const LOOPBACK = '127.0.0.1';

/** The address of the relay that a call has come through, if any. */
export function relayOf(listenHost: string | undefined, peer: string): string | undefined {
  if (listenHost !== LOOPBACK) return undefined;
  const host = hostOfPeer(peer);
  return host === '' || host.startsWith('127.') ? undefined : host;
}

/** A control address or a fabric URI as the caller reaches it. */
export function relayedAddress(address: string, relay: string | undefined): string {
  return relay === undefined ? address : address.replace(`${LOOPBACK}:`, `${relay}:`);
}

/** The same for the addresses of a redirection. */
export function relayedError(error: unknown, relay: string | undefined): unknown {
  if (relay === undefined) return error;
  const relayed = (address: string): string => relayedAddress(address, relay);
  if (error instanceof NotLeaderError) return new NotLeaderError(relayed(error.leaderHint), error.replicas.map(relayed));
  return error instanceof NotReplicaError ? new NotReplicaError(error.replicas.map(relayed)) : error;
}
