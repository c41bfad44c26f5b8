import { dcObjDkeysFrom, dcTxRun, type DcObject, type ObjOptions } from '@daos/object/dc';
import { ObjFlag } from '@daos/object/rpc';

import { hasCell, punchCells, removeChunk, writeZero } from './array_cells.js';
import type { ArrayShape } from './array_chunks.js';

/** Chunks that one transaction of `setArraySize` cuts off. */
const CHUNKS_MAX = 4096;
/** So often it begins anew when somebody writes to the array meanwhile, no matter where. */
export const UNDISTURBED_TRIES = 8;
const PAGE_CHUNKS = 256;

/**
 * Gives an array its new size, at once. More chunks than one transaction may remove go in several, from the end: until it is
 * over, the array looks as if it had been shortened less. Others that write without pause cannot hold it up for long: then it cuts off what
 * was there when it looked, and chunks that came later stay.
 */
export async function setArraySize(dc: DcObject, shape: ArrayShape, size: bigint, options: ObjOptions): Promise<void> {
  let surplus: readonly bigint[];
  let tries = 0;
  do {
    surplus = await dcTxRun(
      dc.cont,
      async (tx) => {
        const chunks = await chunksBehind(dc, shape, size, tries++ < UNDISTURBED_TRIES ? { tx } : options);
        if (chunks.length > CHUNKS_MAX) {
          tx.abort();
          return chunks.slice(CHUNKS_MAX);
        }
        // The new last cell may have to be written.
        if ((chunks.at(-1) ?? 0n) > lastChunk(size, shape)) tx.intentFlag = ObjFlag.FREES;
        if (chunks.length === 0 && size === 0n) tx.abort();
        else await cutArray(dc, shape, size, chunks, { tx });
        return [];
      },
      options,
    );
    for (let end = surplus.length; end > 0; end -= CHUNKS_MAX)
      await removeAtOnce(dc, shape, surplus.slice(Math.max(0, end - CHUNKS_MAX), end), options);
  } while (surplus.length > 0);
}

async function removeAtOnce(dc: DcObject, shape: ArrayShape, chunks: readonly bigint[], options: ObjOptions): Promise<void> {
  await dcTxRun(
    dc.cont,
    async (tx) => {
      tx.intentFlag = ObjFlag.FREES;
      for (const chunk of chunks) await removeChunk(dc, shape, chunk, { tx });
    },
    options,
  );
}

/** Gives an array its new size as a part of a transaction. */
export async function resizeArray(dc: DcObject, shape: ArrayShape, size: bigint, options: ObjOptions): Promise<void> {
  await cutArray(dc, shape, size, await chunksBehind(dc, shape, size, options), options);
}

/** Makes an array at least so long. No cell changes, whatever others write meanwhile. */
export async function growArray(dc: DcObject, shape: ArrayShape, size: bigint, options: ObjOptions): Promise<void> {
  const [chunk, record] = [lastChunk(size, shape), (size - 1n) % BigInt(shape.chunkSize)];
  await dcTxRun(
    dc.cont,
    async (tx) => {
      if (await hasCell(dc, shape, chunk, record, { tx })) tx.abort();
      else await writeZero(dc, shape, chunk, record, { tx });
    },
    options,
  );
}

/** The chunk of the last cell that an array of this size has; 0: it has none. */
function lastChunk(size: bigint, { chunkSize }: ArrayShape): bigint {
  return size === 0n ? 0n : (size - 1n) / BigInt(chunkSize) + 1n;
}

/** Chunks from that of the new last cell on, ascending. */
async function chunksBehind(dc: DcObject, shape: ArrayShape, size: bigint, options: ObjOptions): Promise<bigint[]> {
  const last = lastChunk(size, shape);
  const found: bigint[] = [];
  for await (const chunk of dcObjDkeysFrom(dc, last > 0n ? last : 1n, options, PAGE_CHUNKS)) found.push(chunk);
  return found;
}

async function cutArray(dc: DcObject, shape: ArrayShape, size: bigint, chunks: readonly bigint[], options: ObjOptions): Promise<void> {
  const last = lastChunk(size, shape);
  for (const chunk of chunks) if (chunk !== last) await removeChunk(dc, shape, chunk, options);
  if (size > 0n) await endAt(dc, shape, last, (size - 1n) % BigInt(shape.chunkSize), chunks[0] === last, options);
}

/** Makes a record the last one of its chunk. */
async function endAt(dc: DcObject, shape: ArrayShape, chunk: bigint, record: bigint, exists: boolean, options: ObjOptions): Promise<void> {
  const behind = BigInt(shape.chunkSize) - record - 1n;
  if (exists && behind > 0n) await punchCells(dc, chunk, [{ idx: record + 1n, nr: behind }], options);
  if (!exists || !(await hasCell(dc, shape, chunk, record, options))) await writeZero(dc, shape, chunk, record, options);
}
