import type { CommandLine } from '../measure/program.js';

export const SERIAL_JOB_IDS = [
  'tar',
  'ls',
  'diff',
  'rm',
  'clone',
  'status',
  'append',
  'sqlite',
  'write',
  'read',
  'randread',
  'randwrite',
  'ls2',
  'diff2',
  'rm2',
] as const;
export const PARALLEL_JOB_IDS = ['pcopy', 'pcreate', 'pwrite', 'pfsync', 'pshuffle2', 'prandread2', 'pread2', 'pcreate2', 'prm'] as const;
export const JOB_IDS = [...SERIAL_JOB_IDS, ...PARALLEL_JOB_IDS] as const;
export type JobId = (typeof JOB_IDS)[number];

export interface JobSizes {
  /** Files in the source tree. */
  readonly files: number;
  readonly fileMib: number;
  /** Random reads, and as many random writes. */
  readonly reads: number;
  /** SQLite's transactions. */
  readonly commits: number;
}

export const JOB_SIZES: JobSizes = { files: 3000, fileMib: 512, reads: 5000, commits: 300 };
export const BLOCKS_PER_MIB = 256;
/** FUSE does not forward syncfs(2) to the file system, but it does forward fsync(2) of a directory. */
export const SYNC: readonly CommandLine[] = [
  ['sync', '.'],
  ['sync', '--file-system', '.'],
];

/** Programs that run in a directory of the file system under test. `together` and then `commands` are timed. */
export interface Job {
  readonly id: JobId;
  readonly name: string;
  /** The earlier job whose files this one uses. */
  readonly after?: JobId;
  /** Present if the job needs the source tree. Run once, beside that tree, to make further input. */
  readonly prepare?: readonly CommandLine[];
  /** Run on the first client before the job. */
  readonly setUp?: readonly CommandLine[];
  /** Default: the first. */
  readonly clients?: 'second' | 'both';
  /** Run all at once, and spread over the clients. */
  readonly together?: readonly CommandLine[];
  /** Run in order, on each client. */
  readonly commands: readonly CommandLine[];
}
