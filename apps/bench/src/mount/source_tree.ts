import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { seededRandom, type Random } from '@daos/gurt';

/** Name of the source tree, in the directory of inputs and after extraction. */
export const TREE = 'tree';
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
    const { directory, name } = sourceFileOf(file);
    const bytes = MEDIAN_BYTES * Math.exp(SIGMA * standardNormal(random));
    mkdirSync(join(root, directory), { recursive: true });
    writeFileSync(join(root, directory, name), random.bytes(Math.floor(bytes / 2)).toString('hex'));
  }
}

/** Where a file is in the tree. `leaf` is the number of its directory. */
export function sourceFileOf(file: number): { leaf: number; directory: string; name: string } {
  const leaf = Math.floor(file / FILES_PER_DIRECTORY);
  return { leaf, directory: `p${Math.floor(leaf / DIRECTORIES_PER_PARENT)}/d${leaf}`, name: `f${file % FILES_PER_DIRECTORY}.txt` };
}

/** The Box-Muller transform. */
function standardNormal(random: Random): number {
  return Math.sqrt(-2 * Math.log(1 - random.next())) * Math.cos(2 * Math.PI * random.next());
}
