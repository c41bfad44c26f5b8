import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { seededRandom, type Random } from '@daos/gurt';

const SEED = 1;
const FILES_PER_DIRECTORY = 10;
const DIRECTORIES_PER_PARENT = 15;
/** File sizes are log-normal, like those of source code: the median is 3 KB and the mean 6 KB. */
const MEDIAN_BYTES = 2960;
const SIGMA = 1.2;

/** Writes a tree of small text files, three levels deep. The same number of files gives the same tree. */
export function writeSourceTree(root: string, files: number): void {
  const random = seededRandom(SEED);
  for (let file = 0; file < files; file++) {
    const leaf = Math.floor(file / FILES_PER_DIRECTORY);
    const directory = join(root, `p${Math.floor(leaf / DIRECTORIES_PER_PARENT)}`, `d${leaf}`);
    const bytes = MEDIAN_BYTES * Math.exp(SIGMA * standardNormal(random));
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, `f${file % FILES_PER_DIRECTORY}.txt`), random.bytes(Math.floor(bytes / 2)).toString('hex'));
  }
}

/** The Box-Muller transform. */
function standardNormal(random: Random): number {
  return Math.sqrt(-2 * Math.log(1 - random.next())) * Math.cos(2 * Math.PI * random.next());
}
