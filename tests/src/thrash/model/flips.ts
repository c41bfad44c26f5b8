import type { Random } from '@daos/gurt';

import type { Tree } from '../../simulation/workloads/history/ledger.js';
import { UNWRITTEN, bytesOf, type ModelFile } from './files.js';

/** No stripe or checksum chunk crosses a multiple of this. */
const REGION_BYTES = 1 << 20;
/** Smaller files are stored in the index. */
const FILE_BYTES_MIN = 8000;
const PATTERN_BYTES = 64;

/** Bytes that only one write has stored, at one place of one file. */
export interface Spot {
  readonly file: ModelFile;
  readonly offset: number;
  readonly stamp: number;
  readonly pattern: Buffer;
}

/** At most one in each region of a file, so that damage at different spots never adds up in a stripe. */
export function spotsIn(tree: Tree, files: readonly ModelFile[], random: Random): Spot[] {
  const spots: Spot[] = [];
  for (const file of files.filter(({ bytes }) => bytes >= FILE_BYTES_MIN)) {
    for (let start = 0; start < file.bytes; start += REGION_BYTES) {
      const offset = start + PATTERN_BYTES * random.below(Math.floor(Math.min(REGION_BYTES, file.bytes - start) / PATTERN_BYTES));
      const [stamp = UNWRITTEN] = tree.get(`${file.path}#${offset < file.bytes / 2 ? 0 : 1}`) ?? [];
      if (stamp > UNWRITTEN)
        spots.push({ file, offset, stamp, pattern: Buffer.from(bytesOf(file, stamp).subarray(offset, offset + PATTERN_BYTES)) });
    }
  }
  return spots;
}
