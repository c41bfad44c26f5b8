import { DaosError, type Recx } from '@daos/common';
import { TX_OPS_MAX, dcObjDkeysFrom, dcTxRun, forEachBounded, type DcObject, type ObjOptions } from '@daos/object/dc';

import { punchCells, removeChunk, writeZero } from './array_cells.js';
import { chunkIos, type ArrayShape, type ChunkIo } from './array_chunks.js';
import { UNDISTURBED_TRIES } from './array_resize.js';
import { statArray } from './array_stored.js';

/** A range of more chunks takes the time of those that are stored: they are listed first. */
const BLIND_CHUNKS_MAX = 64n;
/** Of those that are listed, so many are held in memory, and cleared in one transaction. */
const BATCH_CHUNKS = 1024;

/** Punches cells. The array ends behind the last cell that is left. */
export async function punchRanges(dc: DcObject, { chunkSize }: ArrayShape, ranges: readonly Recx[], options: ObjOptions): Promise<void> {
  const shape = { cellSize: 1, chunkSize };
  const punch = (parts: readonly Recx[]): Promise<void> => {
    const ios = chunkIos(parts, shape);
    return forEachBounded(ios.length, (i) => punchCells(dc, (ios[i] as ChunkIo).dkey, (ios[i] as ChunkIo).recxs, options));
  };
  // a listing does not show what its own transaction has written
  if (options.tx) return punch(ranges.map((range) => fittingTransaction(range, shape)));
  await punch(ranges.filter((range) => spanOf(range, shape) <= BLIND_CHUNKS_MAX));
  for (const range of ranges.filter((one) => spanOf(one, shape) > BLIND_CHUNKS_MAX)) {
    for await (const parts of storedParts(dc, shape, range, options)) await punch(parts);
  }
}

/** Frees cells, and leaves the size as it is: where the last cell is among them, that becomes zero. */
export async function clearRange(dc: DcObject, shape: ArrayShape, range: Recx, options: ObjOptions): Promise<void> {
  for await (const parts of storedParts(dc, shape, range, options)) {
    let tries = 0;
    await dcTxRun(
      dc.cont,
      async (tx) => {
        const { size } = await statArray(dc, shape, tries++ < UNDISTURBED_TRIES ? { tx } : options);
        for (const part of parts) if (part.idx < size) await clearPart(dc, shape, part, size, { tx });
      },
      options,
    );
  }
}

/** `part` lies in one chunk, and begins below `size`. */
async function clearPart(dc: DcObject, shape: ArrayShape, { idx, nr }: Recx, size: bigint, options: ObjOptions): Promise<void> {
  const chunkSize = BigInt(shape.chunkSize);
  const [chunk, within] = [idx / chunkSize + 1n, idx % chunkSize];
  const holdsLast = idx + nr >= size;
  const freed = holdsLast ? size - 1n - idx : nr;
  if (freed === chunkSize) await removeChunk(dc, shape, chunk, options);
  else if (freed > 0n) await punchCells(dc, chunk, [{ idx: within, nr: freed }], options);
  if (holdsLast) await writeZero(dc, shape, chunk, within + freed, options);
}

/** What a range has of each chunk that may be stored, ascending, some at a time. */
async function* storedParts(dc: DcObject, shape: ArrayShape, range: Recx, options: ObjOptions): AsyncGenerator<readonly Recx[]> {
  const chunkSize = BigInt(shape.chunkSize);
  const [first, span, end] = [range.idx / chunkSize + 1n, spanOf(range, shape), range.idx + range.nr];
  const chunks =
    span > BLIND_CHUNKS_MAX ? dcObjDkeysFrom(dc, first, options) : Array.from({ length: Number(span) }, (_, i) => first + BigInt(i));
  const parts: Recx[] = [];
  for await (const chunk of chunks) {
    if (chunk >= first + span) break;
    const idx = chunk === first ? range.idx : (chunk - 1n) * chunkSize;
    parts.push({ idx, nr: (chunk * chunkSize < end ? chunk * chunkSize : end) - idx });
    if (parts.length === BATCH_CHUNKS) yield parts.splice(0);
  }
  if (parts.length > 0) yield parts;
}

/** Chunks that a range touches. */
function spanOf({ idx, nr }: Recx, { chunkSize }: ArrayShape): bigint {
  return nr === 0n ? 0n : (idx + nr - 1n) / BigInt(chunkSize) - idx / BigInt(chunkSize) + 1n;
}

function fittingTransaction(range: Recx, shape: ArrayShape): Recx {
  const span = spanOf(range, shape);
  if (span <= TX_OPS_MAX) return range;
  throw new DaosError('OVERFLOW', `cannot punch ${span} chunks in a transaction (maximum ${TX_OPS_MAX}); punch them outside a transaction`);
}
