import { randomBytes } from 'node:crypto';

import { SECRET_BYTES } from '@daos/cart';

import { SystemOp, type SystemChange, type SystemState } from './system_state.js';

/** Users neither see nor set it. */
const ATTR_FABRIC_SECRET = 'mgmt.fabric_secret';

/** What engines prove to each other that they have; empty before the first leader has made it. */
export function fabricSecretOf({ attributes }: SystemState): Uint8Array {
  return Buffer.from(attributes.get(ATTR_FABRIC_SECRET) ?? '', 'base64');
}

/** Gives a system its secret, once: engines that have joined keep what they were told. */
export function makeFabricSecret({ attributes }: SystemState): SystemChange | undefined {
  if (attributes.has(ATTR_FABRIC_SECRET)) return undefined;
  return { op: SystemOp.UPDATE_ATTRIBUTES, attributes: { [ATTR_FABRIC_SECRET]: newSecret() } };
}

/** Replaces the secret, if there is one. Only for a system in which no engine runs. */
export function renewFabricSecret({ attributes }: SystemState): SystemChange | undefined {
  if (!attributes.has(ATTR_FABRIC_SECRET)) return undefined;
  return { op: SystemOp.UPDATE_ATTRIBUTES, attributes: { [ATTR_FABRIC_SECRET]: newSecret() } };
}

function newSecret(): string {
  return randomBytes(SECRET_BYTES).toString('base64');
}
