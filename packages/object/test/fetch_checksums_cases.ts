/** An extent from a record on: its text, or how many records are punched. */
export type Write = readonly [at: number, textOrHole: string | number];
/** First and last record. */
export type Range = readonly [number, number];

/** What is stored, what is fetched of it, and where the checksums of the answer come from. */
export interface Case {
  readonly name: string;
  /** Default 4. */
  readonly chunkBytes?: number;
  /** Default 1. */
  readonly recordSize?: number;
  /** In the order of their epochs. */
  readonly stored: readonly Write[];
  readonly request: readonly Range[];
  /** Per chunk with data: S the stored checksum, N a new one. */
  readonly kinds: string;
  /** Texts of the stored chunks that are verified. */
  readonly verified: readonly string[];
}

export const CASES: readonly Case[] = [
  {
    name: 'a chunk that the request cuts',
    chunkBytes: 8,
    stored: [[0, 'ZYXWVUTS']],
    request: [[0, 3]],
    kinds: 'N',
    verified: ['ZYXWVUTS'],
  },
  {
    name: 'a request cut at both ends: only these chunks are verified',
    stored: [[0, 'ABCDEFGHIJKLMNOP']],
    request: [[2, 13]],
    kinds: 'NSSN',
    verified: ['ABCD', 'MNOP'],
  },
  {
    name: 'two extents side by side, each a chunk',
    stored: [
      [0, 'ABCD'],
      [4, 'EFGH'],
    ],
    request: [[0, 7]],
    kinds: 'SS',
    verified: [],
  },
  {
    name: 'a chunk put together from the ends of two extents',
    chunkBytes: 3,
    stored: [
      [0, 'ABCD'],
      [4, 'EFGHI'],
    ],
    request: [[0, 8]],
    kinds: 'SNS',
    verified: ['D', 'EF'],
  },
  { name: 'a request beyond the end of the extent', stored: [[0, 'ABCDEF']], request: [[0, 7]], kinds: 'SS', verified: [] },
  {
    name: 'a chunk of two extents with a hole between',
    chunkBytes: 8,
    stored: [
      [0, 'ABC'],
      [6, 'GH'],
    ],
    request: [[0, 7]],
    kinds: 'N',
    verified: ['ABC', 'GH'],
  },
  {
    name: 'a hole that ends at a chunk border',
    chunkBytes: 3,
    stored: [
      [0, 'ABCD'],
      [6, 'GHI'],
    ],
    request: [[0, 8]],
    kinds: 'SSS',
    verified: [],
  },
  { name: 'an extent shorter than a chunk', stored: [[0, 'AB']], request: [[0, 1]], kinds: 'S', verified: [] },
  { name: 'an unaligned extent that is fetched whole', stored: [[2, 'CDEFGHIJ']], request: [[2, 9]], kinds: 'SSS', verified: [] },
  {
    name: 'extents that were written in falling order',
    stored: [
      [4, 'EFGH'],
      [0, 'ABCD'],
    ],
    request: [[0, 7]],
    kinds: 'SS',
    verified: [],
  },
  {
    name: 'an extent that overlaps an older one',
    chunkBytes: 2,
    stored: [
      [0, '12'],
      [1, 'ABC'],
    ],
    request: [[0, 3]],
    kinds: 'NS',
    verified: ['12', 'A'],
  },
  {
    name: 'a request that does not touch the last chunk of an extent',
    stored: [[0, 'ABCDEFGHIJ']],
    request: [[1, 5]],
    kinds: 'NN',
    verified: ['ABCD', 'EFGH'],
  },
  {
    name: 'a first chunk that is unaligned but comes from one extent',
    stored: [[1, 'BCDEFGH']],
    request: [[1, 7]],
    kinds: 'SS',
    verified: [],
  },
  {
    name: 'six extents of one record',
    chunkBytes: 3,
    stored: [
      [0, 'A'],
      [1, 'B'],
      [2, 'C'],
      [3, 'D'],
      [4, 'E'],
      [5, 'F'],
    ],
    request: [[0, 5]],
    kinds: 'NN',
    verified: ['A', 'B', 'C', 'D', 'E', 'F'],
  },
  { name: 'a request that starts with a hole of some records', stored: [[2, 'CDEFGH']], request: [[0, 7]], kinds: 'SS', verified: [] },
  { name: 'a request that starts with a hole of a chunk', stored: [[4, 'EFGH']], request: [[0, 7]], kinds: 'S', verified: [] },
  {
    name: 'several holes in one chunk',
    chunkBytes: 8,
    stored: [
      [0, 'A'],
      [2, 'C'],
      [4, 'E'],
    ],
    request: [[0, 7]],
    kinds: 'N',
    verified: ['A', 'C', 'E'],
  },
  {
    name: 'a hole of a chunk, then a chunk that starts with a hole',
    stored: [
      [0, 'ABCD'],
      [10, 'KL'],
    ],
    request: [[0, 11]],
    kinds: 'SS',
    verified: [],
  },
  {
    name: 'a mixed chunk whose hole goes on in the next chunk',
    stored: [
      [0, 'A'],
      [2, 'C'],
      [6, 'GH'],
    ],
    request: [[0, 7]],
    kinds: 'NS',
    verified: ['A', 'C'],
  },
  {
    name: 'a hole of a chunk, then a chunk that the request cuts',
    stored: [[4, 'EFGH']],
    request: [[0, 5]],
    kinds: 'N',
    verified: ['EFGH'],
  },
  {
    name: 'an extent split by a punch',
    chunkBytes: 2,
    stored: [
      [0, 'ABCDEFGHIJ'],
      [3, 4],
    ],
    request: [[0, 9]],
    kinds: 'SNNS',
    verified: ['CD', 'GH'],
  },
  {
    name: 'an extent split by a punch at chunk borders',
    chunkBytes: 2,
    stored: [
      [0, 'ABCDEFGH'],
      [2, 4],
    ],
    request: [[0, 7]],
    kinds: 'SS',
    verified: [],
  },
  {
    name: 'an extent whose middle was written again',
    stored: [
      [0, 'ABCDEFGHIJKL'],
      [5, 'fg'],
    ],
    request: [[0, 11]],
    kinds: 'SNS',
    verified: ['EFGH', 'fg'],
  },
  {
    name: 'the same extent twice in one chunk, around a newer one',
    stored: [
      [0, 'ABCD'],
      [1, 'bc'],
    ],
    request: [[0, 3]],
    kinds: 'N',
    verified: ['ABCD', 'bc'],
  },
  { name: 'records of two bytes', recordSize: 2, stored: [[0, 'AaBbCcDd']], request: [[0, 3]], kinds: 'SS', verified: [] },
  {
    name: 'records of two bytes, cut',
    recordSize: 2,
    stored: [[0, 'AaBbCcDd']],
    request: [[1, 2]],
    kinds: 'NN',
    verified: ['AaBb', 'CcDd'],
  },
  {
    name: 'records that do not fill the chunk',
    recordSize: 3,
    chunkBytes: 8,
    stored: [[1, 'BBBCCCDDD']],
    request: [[1, 2]],
    kinds: 'SN',
    verified: ['CCCDDD'],
  },
  { name: 'records larger than the chunk', recordSize: 8, stored: [[0, 'AAAAAAAABBBBBBBB']], request: [[1, 1]], kinds: 'S', verified: [] },
  {
    name: 'several extents of one request',
    stored: [[0, 'ABCDEFGH']],
    request: [
      [4, 7],
      [0, 1],
    ],
    kinds: 'SN',
    verified: ['ABCD'],
  },
  {
    name: 'requested extents that meet in a chunk',
    stored: [[0, 'ABCD']],
    request: [
      [0, 1],
      [2, 3],
    ],
    kinds: 'NN',
    verified: ['ABCD'],
  },
  {
    name: 'requested extents that overlap',
    stored: [
      [0, 'AB'],
      [4, 'EFGH'],
    ],
    request: [
      [0, 7],
      [4, 7],
    ],
    kinds: 'SSS',
    verified: [],
  },
];
