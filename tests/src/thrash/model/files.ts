import { ABSENT, uniform, type Content, type Tree } from '../../simulation/workloads/history/ledger.js';

/** A file has two halves, which are written together or singly. Each word holds the stamp of its write, mixed with its position. */
export interface ModelFile {
  readonly path: string;
  readonly bytes: number;
}

export type Half = 0 | 1;

const WORD_BYTES = 4;
/** Stored in the index; within one chunk; across chunks and stripes. */
const SIZES = [2000, 100_000, 1_200_000];
const WRONG_SIZE = -3;
export const UNWRITTEN = 0;
export const HALVES: readonly Half[] = [0, 1];

/** Users meet on these. */
export const HOT_FILES: readonly ModelFile[] = SIZES.map((bytes, i) => ({ path: `hot/${i}`, bytes }));
/** A data set: small files in one directory. */
export const SAMPLES: readonly ModelFile[] = [2000, 2000, 2000, 8000, 8000, 8000].map((bytes, i) => ({ path: `set/${i}`, bytes }));
/** The others change rarely, so that a loss is not overwritten. Their directories spread them over the targets. */
export const FILES: readonly ModelFile[] = [
  ...HOT_FILES,
  ...[...SIZES, ...SIZES, ...SIZES].map((bytes, i) => ({ path: `cold${i}/file`, bytes })),
  ...SAMPLES,
];
/** Only S3 changes these, so all their versions are known. */
export const VERSIONED_FILES: readonly ModelFile[] = [2000, 2000, 400_000].map((bytes, i) => ({ path: `kept/${i}/file`, bytes }));
/** Of many chunks, and of two parts in an upload. */
export const LARGE_FILE: ModelFile = { path: 'large/file', bytes: 6_400_000 };
export const MOVED_DIRECTORY = 'site/current';
/** They appear and vanish together, when their directory is renamed. */
export const MOVED_FILES: readonly ModelFile[] = [
  { path: `${MOVED_DIRECTORY}/index`, bytes: 2000 },
  { path: `${MOVED_DIRECTORY}/below/file`, bytes: 100_000 },
];
/** At times they are hard links of one file. */
export const LINKED_FILES: readonly [ModelFile, ModelFile] = [
  { path: 'link0/file', bytes: 100_000 },
  { path: 'link1/file', bytes: 100_000 },
];
export const EXPIRING_PREFIX = 'expiring/';
/** A lifecycle rule removes them. */
export const EXPIRING_FILES: readonly ModelFile[] = [2000, 2000, 100_000].map((bytes, i) => ({ path: `${EXPIRING_PREFIX}${i}`, bytes }));
/** All that is compared in `home`, its snapshots and its copies. Only `FILES` exist from the start. */
export const HOME_FILES: readonly ModelFile[] = [...FILES, LARGE_FILE, ...MOVED_FILES, ...LINKED_FILES, ...EXPIRING_FILES];
/** The directories that exist from the start. */
export const HOME_DIRECTORIES: readonly string[] = [
  ...new Set(HOME_FILES.map(({ path }) => path.replace(/\/.*/, ''))),
  ...['staged', 'retired'],
];
export const LOCK_FILE = 'lock';

/** The files of a container of the second pool. */
export function filesIn(container: string): ModelFile[] {
  return SIZES.map((bytes, i) => ({ path: `${container}/${i}`, bytes }));
}

export function bytesOf({ bytes }: ModelFile, stamp: number): Buffer {
  const words = new Int32Array(bytes / WORD_BYTES);
  for (let i = 0; i < words.length; i++) words[i] = stamp ^ maskOf(i);
  return Buffer.from(words.buffer);
}

export function treeWith({ path }: ModelFile, stamp: number, halves = HALVES): Tree {
  return new Map(halves.map((half) => [`${path}#${half}`, uniform(stamp)]));
}

export function treeWithAll(files: readonly ModelFile[], stamp: number): Tree {
  return new Map(files.flatMap((file) => [...treeWith(file, stamp)]));
}

/** The least and the greatest stamp of each half: they differ where a write is under way, or was interrupted. */
export function treeOf(file: ModelFile, data: Uint8Array | undefined): Tree {
  if (!data || data.length > file.bytes) return treeWith(file, data ? WRONG_SIZE : ABSENT);
  const words = new Int32Array(file.bytes / WORD_BYTES);
  new Uint8Array(words.buffer).set(data);
  const rangeOf = (half: Half): Content => {
    let [least, greatest] = [Infinity, -Infinity];
    for (let i = (half * words.length) / 2; i < ((half + 1) * words.length) / 2; i++) {
      const word = words[i] ?? 0;
      const stamp = word === 0 ? UNWRITTEN : word ^ maskOf(i);
      if (stamp < least) least = stamp;
      if (stamp > greatest) greatest = stamp;
    }
    return [least, greatest];
  };
  return new Map(HALVES.map((half) => [`${file.path}#${half}`, rangeOf(half)]));
}

/** The writes that have left words in `data`. */
export function stampsIn(data: Uint8Array): number[] {
  const words = new Int32Array(new Uint8Array(data).buffer, 0, Math.floor(data.length / WORD_BYTES));
  return [...new Set(words.map((word, i) => (word === 0 ? UNWRITTEN : word ^ maskOf(i))))].filter((stamp) => stamp !== UNWRITTEN);
}

/** Its top bit is set, so no written word is zero. */
function maskOf(position: number): number {
  return Math.imul(position, 0x9e3779b1) | (1 << 31);
}
