import { DaosError, checksumAlgorithm, type IodChecksums } from '@daos/common';
import type { DtxHandle, VosContainer } from '@daos/vos';

import { makeInOrder } from '../../make_in_order.js';
import type { PastCell } from './past_cells.js';
import type { ArrayPlace } from './read_cells.js';

/** A cell, and the shard of the group that it belongs to. */
export interface ShardCell extends PastCell {
  readonly shard: number;
}

/** Shards among which cells are divided. */
export function shardsOf(cells: readonly ShardCell[]): number[] {
  return [...new Set(cells.map(({ shard }) => shard))];
}

/** Adds cells to the past of the shards that this target has: one modification each. */
export function restateCells(
  container: Pick<VosContainer, 'arrayRestate'>,
  array: ArrayPlace,
  size: number,
  cells: readonly ShardCell[],
  dtx: DtxHandle,
): Promise<void> {
  return makeInOrder(dtx, shardsOf(cells), (shard) => {
    const extents = cells
      .filter((cell) => cell.shard === shard)
      .map(({ recx, epoch, bytes: value, checksums }) => ({ recx, epoch, value, ...(checksums && { checksums }) }));
    return container.arrayRestate({ ...array, oid: { ...array.oid, shard }, size, extents }, dtx);
  });
}

/** Checksums as they travel; none for a type of 0. DER_PROTO for a type that nobody knows. */
export function sumsOf(type: number, chunkBytes: number, bytes: Uint8Array | undefined): IodChecksums | undefined {
  if (type === 0 || !bytes) return undefined;
  const algorithm = checksumAlgorithm(type);
  if (!algorithm) throw new DaosError('PROTO', `unknown checksum type ${type}`);
  return { type, chunkBytes, length: algorithm.length, bytes };
}
