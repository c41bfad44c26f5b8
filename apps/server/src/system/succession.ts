// The record of the last replacement of a rank, among the attributes of the system database.
import { DaosError } from '@daos/common';
import { z } from 'zod';

import { FaultDomain } from '../config/fault_domain.js';
import { SystemOp, type SystemChange, type SystemState } from './system_state.js';

const KEY = 'mgmt.succession';
const FORMAT = 1;

const rank = z.int().nonnegative();
const schema = z.object({
  /** The rank, and then the successors that failed before they had its place in every pool. */
  ranks: z.array(rank).min(1),
  successor: rank,
  force: z.boolean(),
  overcommit: z.boolean(),
  /** Absent while it runs. */
  result: z.object({ losses: z.array(z.string()), notes: z.array(z.string()) }).optional(),
});

export type Succession = z.infer<typeof schema>;

/** DER_DF_INCOMPT for a record of a later release. */
export function lastSuccession({ attributes }: SystemState): Succession | undefined {
  const text = attributes.get(KEY);
  if (text === undefined) return undefined;
  const { format, ...fields } = JSON.parse(text) as { readonly format: number };
  if (format !== FORMAT) throw new DaosError('DF_INCOMPT', `the record of a replacement has format ${format}: upgrade this server`);
  return schema.parse(fields);
}

export function runningSuccession(state: SystemState): Succession | undefined {
  const last = lastSuccession(state);
  return last?.result ? undefined : last;
}

/** Undefined removes the record. */
export function storeSuccession(succession: Succession | undefined): SystemChange {
  return { op: SystemOp.UPDATE_ATTRIBUTES, attributes: { [KEY]: succession ? JSON.stringify({ format: FORMAT, ...succession }) : '' } };
}

/** A pool that had both ranks could not give the place of one to the other. */
export function refuseSuccessor(state: SystemState, ranks: readonly number[]): void {
  const { successor = -1, ranks: [replaced] = [] } = runningSuccession(state) ?? {};
  if (ranks.includes(successor))
    throw new Error(`rank ${successor} is replacing rank ${replaced}: use that, or wait until the replacement is done`);
}

/** The other ranks in each fault domain of a rank, from its host upwards. */
export function neighborsOf({ members }: SystemState, of: number): number[][] {
  const paths = new Map(members.map((member) => [member.rank, FaultDomain.parse(member.faultDomain).levels]));
  const own = paths.get(of) ?? [];
  const within = (depth: number): number[] =>
    [...paths].flatMap(([other, path]) => (other !== of && own.slice(0, depth).every((name, i) => name === path[i]) ? other : []));
  return own.map((_, level) => within(own.length - level));
}
