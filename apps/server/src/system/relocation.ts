import { isIPv4 } from 'node:net';

import { UNKNOWN_HOST } from '@daos/common/internal';

import { renewFabricSecret } from './fabric_secret.js';
import type { Member } from './member.js';
import { hostOfAddress, isLocalAddress } from './own_address.js';
import type { SystemDb } from './system_db.js';
import { SystemOp, type SystemChange, type SystemState } from './system_state.js';

/** `mgmt_svc_replicas` of the last leader. */
const ATTR_REPLICAS = 'mgmt.replicas';
/** Of a control address or a fabric URI. */
const HOST_RE = /[^/]+(?=:\d+$)/;

/** Where a replica of the management service runs, by its configuration. */
export interface Location {
  readonly replicas: readonly string[];
  readonly ownAddress: string;
}

/**
 * Whether the database comes from a system that has no server in common with this one. It was moved, or it is a copy: the addresses in it may
 * lead to its original.
 */
export function isRelocated({ attributes, members }: SystemState, { replicas, ownAddress }: Location): boolean {
  const recorded = attributes.get(ATTR_REPLICAS)?.split(',');
  // Older versions recorded only IP addresses, and those behind a name may change at any restart.
  if (!recorded && !replicas.every((replica) => isIPv4(hostOfAddress(replica)))) return false;
  const isKnown = (address: string): boolean => recorded?.includes(address) || members.some((member) => member.address === address);
  return members.length > 0 && ![...replicas, ownAddress].some(isKnown);
}

/**
 * Records the location of a new leader, and returns whether the system was relocated. It then forgets the addresses of its members, so that no
 * server, engine or client calls the original, and gets a secret of its own, so that engines of the two refuse each other.
 */
export async function settleLocation(db: SystemDb, location: Location): Promise<boolean> {
  const wasRelocated = isRelocated(db.state, location);
  if (wasRelocated) {
    for (const { rank } of db.state.members) await db.updateMember(rank, withoutAddresses);
    await db.commit(renewFabricSecret);
  }
  // Last, so that the next leader repeats an interrupted relocation.
  await db.commit((state) => recordReplicas(state, location));
  return wasRelocated;
}

/** True for the control address or fabric URI of a member that has not joined since a relocation. */
export function isForgotten(address: string): boolean {
  return HOST_RE.exec(address)?.[0] === UNKNOWN_HOST;
}

/** The URI to keep for an engine of this host. That of a cloned host leads to the original. */
export function localFabricUri(uri: string): string {
  return isLocalAddress(HOST_RE.exec(uri)?.[0] ?? '') ? uri : forgetHost(uri);
}

function withoutAddresses({ address, fabricUri, state }: Member): Partial<Member> {
  const isExcluded = state === 'Excluded' || state === 'AdminExcluded';
  return {
    address: forgetHost(address),
    fabricUri: forgetHost(fabricUri),
    ...(!isExcluded && { state: 'Stopped', info: 'has not joined since the system was moved or copied' }),
  };
}

/** A rank without any address would count as excluded. The port tells the engines of a host apart when their storage is replaced. */
function forgetHost(address: string): string {
  return address.replace(HOST_RE, UNKNOWN_HOST);
}

function recordReplicas({ attributes }: SystemState, { replicas }: Location): SystemChange | undefined {
  const text = replicas.join(',');
  return attributes.get(ATTR_REPLICAS) === text ? undefined : { op: SystemOp.UPDATE_ATTRIBUTES, attributes: { [ATTR_REPLICAS]: text } };
}
