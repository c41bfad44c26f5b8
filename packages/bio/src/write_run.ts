import { assert } from '@daos/gurt';

import type { WriteRun } from './block_io.js';
import type { ByteRange } from './byte_ranges.js';

/** Distributes the bytes of a run over places that are as long together. */
export function splitRun(run: WriteRun, places: readonly ByteRange[]): WriteRun[] {
  let [index, taken, left] = [0, 0, run.length];
  const parts = places.map(({ start, end }) => {
    const buffers: Uint8Array[] = [];
    for (let missing = end - start; missing > 0;) {
      const buffer = run.buffers[index] as Uint8Array;
      const piece = buffer.subarray(taken, taken + missing);
      buffers.push(piece);
      missing -= piece.length;
      taken += piece.length;
      if (taken === buffer.length) [index, taken] = [index + 1, 0];
    }
    left -= end - start;
    return { offset: start, buffers, length: end - start };
  });
  assert(left === 0, 'every byte of a run has a place');
  return parts;
}
