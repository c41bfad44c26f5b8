import { DaosError } from '@daos/common';

/**
 * Shape of the tree over which a collective RPC spreads. `flat`: the root reaches all. `kary`: each reaches up to
 * `ratio` others. `knomial`: positions are numbers to the base `ratio`, and a node's children differ from it in one of
 * the digits below its lowest one that is not zero; early nodes have more children, so all are busy for equally long.
 */
export type TreeTopology = { readonly type: 'flat' } | { readonly type: 'kary' | 'knomial'; readonly ratio: number };

export const TREE_RATIO_MIN = 2;
export const TREE_RATIO_MAX = 64;
export const TREE_TOPOLOGY_DEFAULT: TreeTopology = { type: 'knomial', ratio: 32 };

/** Numbers of the types on the wire. */
const TYPES = { flat: 1, kary: 2, knomial: 3 } as const;

/** Throws DER_INVAL for an unknown type and for a ratio out of range. */
export function checkTopology(topology: TreeTopology): void {
  const type: string = topology.type;
  if (!(type in TYPES)) throw new DaosError('INVAL', `unknown tree topology "${type}"`);
  if (topology.type !== 'flat') checkRatio(topology.ratio);
}

/** A topology as it travels: type << 16 | ratio. Throws DER_INVAL for one that is none. */
export function topologyToWire(topology: TreeTopology): number {
  checkTopology(topology);
  return (TYPES[topology.type] << 16) | (topology.type === 'flat' ? 0 : topology.ratio);
}

/** Throws DER_INVAL for anything but a topology. */
export function topologyFromWire(value: number): TreeTopology {
  const ratio = value & 0xffff;
  switch (value >>> 16) {
    case TYPES.flat:
      return { type: 'flat' };
    case TYPES.kary:
      return { type: 'kary', ratio: checkRatio(ratio) };
    case TYPES.knomial:
      return { type: 'knomial', ratio: checkRatio(ratio) };
    default:
      throw new DaosError('INVAL', `unknown tree topology 0x${value.toString(16)}`);
  }
}

/** Children of the node at `position` of a tree of `size` nodes; the root is at 0. */
export function treeChildren(topology: TreeTopology, position: number, size: number): number[] {
  switch (topology.type) {
    case 'flat':
      return position === 0 ? range(1, size) : [];
    case 'kary': {
      const first = position * topology.ratio + 1;
      return range(first, Math.min(first + topology.ratio, size));
    }
    case 'knomial':
      return knomialChildren(position, topology.ratio, size);
  }
}

/** Parent of a node; undefined for the root. */
export function treeParent(topology: TreeTopology, position: number): number | undefined {
  if (position === 0) return undefined;
  switch (topology.type) {
    case 'flat':
      return 0;
    case 'kary':
      return Math.floor((position - 1) / topology.ratio);
    case 'knomial': {
      const step = lowestStep(position, topology.ratio);
      return position - (Math.floor(position / step) % topology.ratio) * step;
    }
  }
}

function knomialChildren(position: number, ratio: number, size: number): number[] {
  const children: number[] = [];
  const end = position === 0 ? size : lowestStep(position, ratio);
  for (let step = 1; step < end; step *= ratio) {
    for (let i = 1; i < ratio && position + i * step < size; i++) children.push(position + i * step);
  }
  return children;
}

/** Weight of the lowest digit of `position` to the base `ratio` that is not zero. */
function lowestStep(position: number, ratio: number): number {
  let step = 1;
  while (Math.floor(position / step) % ratio === 0) step *= ratio;
  return step;
}

function range(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from) }, (_, i) => from + i);
}

function checkRatio(ratio: number): number {
  if (Number.isInteger(ratio) && ratio >= TREE_RATIO_MIN && ratio <= TREE_RATIO_MAX) return ratio;
  throw new DaosError('INVAL', `the tree branching ratio must be ${TREE_RATIO_MIN} to ${TREE_RATIO_MAX}, not ${ratio}`);
}
