import { DaosError, IodType, type Epoch, type Recx, type Uuid } from '@daos/common';
import type { ShardPlace } from '@daos/placement';
import type { VosContainer } from '@daos/vos';

import type { Erasure } from '../../../dc/ec/erasure.js';
import { ripeStripe, type RipeStripe } from '../../../ec/ripe.js';
import type { Stripes } from '../../../ec/stripes.js';
import { Layers, withParity } from '../layers.js';
import { GroupShards, type GroupHost } from './group_shards.js';
import { pastCells } from './past_cells.js';
import type { ArrayPlace, Cell, WantedCell } from './read_cells.js';

/** A group whose shards are all in service. */
export interface ServingGroup {
  readonly erasure: Erasure;
  /** Of the pool map. */
  readonly version: number;
  /** By member. */
  readonly places: readonly ShardPlace[];
}

/** Who encodes, and in whose name. */
export interface Encoding {
  readonly host: GroupHost;
  readonly container: VosContainer;
  readonly client: Uuid;
  /** What is newer may still change soon: it is left alone. */
  readonly upTo: Epoch;
}

/**
 * Encodes those of some stripes of an array that are whole and old enough, in one transaction of all shards of the group. The result is how many those
 * were. What is written meanwhile lies over that, and stays as it is.
 */
export async function encodeStripes(
  { host, container, client, upTo }: Encoding,
  array: ArrayPlace,
  { erasure, version, places }: ServingGroup,
  firsts: readonly bigint[],
): Promise<number> {
  const { stripes, code, dataCells, parityCells } = erasure;
  const byCell = erasure.membersOf(array.dkey, [...dataCells, ...parityCells]).map((member) => places[member] as ShardPlace);
  const group = new GroupShards(host, container, array, byCell, client);
  const ripe = (await ripeAmong(group, container, array, stripes, firsts)).filter(({ epoch }) => epoch <= upTo);
  if (ripe.length === 0) return 0;
  const data = await Promise.all(dataCells.map((cell) => readCell(group, stripes, cell, ripe)));
  const size = (data[0]?.[0]?.bytes.length ?? 0) / stripes.shape.cellRecords;
  await group.write(version, size, pastCells(stripes, code, ripe, size, data));
  return ripe.length;
}

async function ripeAmong(
  { reader }: GroupShards,
  container: VosContainer,
  { oid, flavours, dkey, akey }: ArrayPlace,
  stripes: Stripes,
  firsts: readonly bigint[],
): Promise<RipeStripe[]> {
  const recxs = firsts.map((idx) => ({ idx, nr: stripes.stripeRecords }));
  const iods = [withParity(stripes, { akey, type: IodType.ARRAY, size: 0, recxs })];
  const { epoch } = reader;
  const [found] = await container.fetch({ oid, flavours, epoch, flags: 0, dkey, iods, sizeOnly: true, withHoles: true }, reader);
  const layers = new Layers(found?.pieces ?? []);
  return recxs.flatMap((recx) => ripeStripe(stripes, recx, layers.nextCopies(recx), layers.parityIn(stripes.parityOf(recx))) ?? []);
}

/** A data cell of each stripe: its copies, where there are any of all of it, else from where it belongs. DER_TX_RESTART when it has changed. */
async function readCell(group: GroupShards, stripes: Stripes, cell: number, ripe: readonly RipeStripe[]): Promise<Cell[]> {
  const cells = new Map<RipeStripe, Cell>();
  for (const isCopied of [true, false]) {
    const some = ripe.filter(({ copied }) => copied.includes(cell) === isCopied);
    if (some.length === 0) continue;
    const wanted = some.map(({ recx }): WantedCell => {
      const own = stripes.heldBy(cell, recx) as Recx;
      return { at: stripes.seenAs(cell, own).next().value as Recx, own };
    });
    const found = isCopied ? await group.readCopies(wanted) : await group.readData(cell, wanted);
    some.forEach((stripe, i) => {
      const one = found?.cells[i];
      if (!one || one.epoch > stripe.epoch)
        throw new DaosError('TX_RESTART', `cell ${cell} of a stripe does not match the state on its parity shard`);
      cells.set(stripe, one);
    });
  }
  return ripe.map((stripe) => cells.get(stripe) as Cell);
}
