import { randomBytes } from 'node:crypto';

import { SECRET_BYTES } from '@daos/cart';

import { SystemOp, type SystemChange, type SystemState } from './system_state.js';

/** Attributes that users neither see nor set. */
const ATTR_FABRIC_SECRET = 'mgmt.fabric_secret';
const ATTR_UNPROVEN_RANKS = 'mgmt.fabric_unproven_ranks';

/** What engines prove to each other that they have; empty before the first leader has made it. */
export function fabricSecretOf({ attributes }: SystemState): Uint8Array {
  return Buffer.from(attributes.get(ATTR_FABRIC_SECRET) ?? '', 'base64');
}

/**
 * Gives a system its secret, once: engines that have joined keep what they were told. In a system that was made without one, by an older
 * version, the members go on without until their server has asked for it.
 */
export function makeFabricSecret({ attributes, members }: SystemState): SystemChange | undefined {
  if (attributes.has(ATTR_FABRIC_SECRET)) return undefined;
  return {
    op: SystemOp.UPDATE_ATTRIBUTES,
    attributes: {
      [ATTR_FABRIC_SECRET]: newSecret(),
      [ATTR_UNPROVEN_RANKS]: members.map(({ rank }) => rank).join(','),
    },
  };
}

/** Replaces the secret, if there is one. Only for a system in which no engine runs. */
export function renewFabricSecret({ attributes }: SystemState): SystemChange | undefined {
  if (!attributes.has(ATTR_FABRIC_SECRET)) return undefined;
  return { op: SystemOp.UPDATE_ATTRIBUTES, attributes: { [ATTR_FABRIC_SECRET]: newSecret() } };
}

function newSecret(): string {
  return randomBytes(SECRET_BYTES).toString('base64');
}

/** Members that cannot prove yet that they are of the system. As long as there are any, engines believe each other without. */
export function unprovenRanks(state: SystemState): number[] {
  return listedRanks(state).filter((rank) => {
    const member = state.memberByRank(rank);
    return member !== undefined && member.state !== 'AdminExcluded';
  });
}

/** The engine of a rank has the secret from now on. */
export function noteProven(state: SystemState, rank: number): SystemChange | undefined {
  const ranks = listedRanks(state);
  return ranks.includes(rank) ? listRanks(ranks.filter((other) => other !== rank)) : undefined;
}

/** An engine has started: while others have no secret, its server may be one that takes none. */
export function noteStarted(state: SystemState, rank: number): SystemChange | undefined {
  const ranks = listedRanks(state);
  return unprovenRanks(state).length > 0 && !ranks.includes(rank) ? listRanks([...ranks, rank]) : undefined;
}

function listedRanks({ attributes }: SystemState): number[] {
  const text = attributes.get(ATTR_UNPROVEN_RANKS) ?? '';
  return text === '' ? [] : text.split(',').map(Number);
}

function listRanks(ranks: readonly number[]): SystemChange {
  return { op: SystemOp.UPDATE_ATTRIBUTES, attributes: { [ATTR_UNPROVEN_RANKS]: ranks.join(',') } };
}
