import { DaosError, type Iod } from '@daos/common';

import { partBytes, partFrom } from '../../ec/parts.js';
import type { ObjFetched } from '../shard_fetch.js';
import type { CellReader } from './reader.js';
import { allEnded } from './scratch.js';

/** Single values as their users know them, of what one cell has told: those that are split come together from k cells. */
export async function wholeValues(
  reader: CellReader,
  holder: number,
  iods: readonly Iod[],
  told: readonly ObjFetched[],
  isSizeOnly: boolean,
): Promise<readonly ObjFetched[]> {
  const split = told.flatMap(({ wholeSize }, i) => (wholeSize === undefined ? [] : [i]));
  if (split.length === 0) return told;
  const whole = [...told];
  if (isSizeOnly) {
    for (const i of split) whole[i] = { ...(told[i] as ObjFetched), size: told[i]?.wholeSize ?? 0, wholeSize: undefined };
    return whole;
  }
  const { code, dataCells } = reader.erasure;
  const cells = reader.cellsToRead();
  const asked = split.map((i) => iods[i] as Iod);
  const found = await allEnded(
    cells.map(async (cell) => (cell === holder ? split.map((i) => told[i] as ObjFetched) : reader.read(cell, asked))),
  );
  split.forEach((i, at) => {
    const size = told[i]?.wholeSize as number;
    const parts = new Map(cells.map((cell, c) => [cell, partOf(reader, cell, size, found[c]?.[at])]));
    const data = Buffer.concat(dataCells.map((cell) => parts.get(cell) ?? partFrom(code, size, cell, parts)));
    whole[i] = { size, data, present: [] };
  });
  return whole;
}

/** All cells tell of one moment, so they have parts of one value. */
function partOf({ erasure }: CellReader, cell: number, wholeSize: number, found: ObjFetched | undefined): Uint8Array {
  const length = partBytes(erasure.dataCells.length, wholeSize, cell);
  if (found?.wholeSize === wholeSize && found.data.length === length) return found.data;
  throw new DaosError('DATA_LOSS', `EC cell ${cell} is missing its fragment of a single value of ${wholeSize} bytes`);
}
