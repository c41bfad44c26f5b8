import { join } from 'node:path';

import type { CommandLine } from '../measure/program.js';
import { thousands } from '../measure/table.js';

export const JOB_IDS = [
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
export type JobId = (typeof JOB_IDS)[number];

export interface JobSizes {
  /** Files in the source tree. */
  readonly files: number;
  readonly fileMib: number;
  /** Random reads, and as many random writes. */
  readonly reads: number;
}

export interface Job {
  readonly id: JobId;
  readonly name: string;
  /** The earlier job whose files this one uses. */
  readonly after?: JobId;
  /** Run once, in the directory of the source tree, to make the job's input. */
  readonly prepare?: readonly CommandLine[];
  /** Run before the job, and not timed. The job itself then runs on a second client, which has not seen these files. */
  readonly onFirstClient?: readonly CommandLine[];
  /** What is timed; run in a directory of the file system under test. */
  readonly commands: readonly CommandLine[];
}

/** Name of the source tree, in the directory of inputs and after extraction. */
export const TREE = 'tree';
const APPENDS = 2000;
const COMMITS = 300;
const BLOCKS_PER_MIB = 256;
/** Automatic maintenance would detach and run during the measurement. */
const GIT_SETTINGS = ['user.name=mount_perf', 'user.email=mount_perf@localhost', 'gc.auto=0', 'maintenance.auto=false'];

/** All jobs, in the order in which they run. `inputs` is a local directory that holds the source tree. */
export function mountJobs(inputs: string, sizes: JobSizes): Job[] {
  return [...treeJobs(inputs, sizes), ...gitJobs(inputs), ...smallWriteJobs(), ...largeFileJobs(sizes), ...secondClientJobs(inputs)];
}

function treeJobs(inputs: string, { files }: JobSizes): Job[] {
  const archive = join(inputs, 'tree.tar');
  return [
    {
      id: 'tar',
      name: `tar x, ${thousands(files)} files`,
      prepare: [['tar', '-cf', archive, TREE]],
      // FUSE does not forward syncfs(2) to the file system, but it does forward fsync(2) of a directory.
      commands: [
        ['tar', '-xf', archive],
        ['sync', '.'],
        ['sync', '--file-system', '.'],
      ],
    },
    { id: 'ls', name: 'ls -lR', after: 'tar', commands: [['ls', '-lR', TREE]] },
    { id: 'diff', name: 'diff -r', after: 'tar', commands: [['diff', '-r', join(inputs, TREE), TREE]] },
    { id: 'rm', name: 'rm -rf', after: 'tar', commands: [['rm', '-rf', TREE]] },
  ];
}

/** Each has a tree of its own, whose leases the first client still holds. */
function secondClientJobs(inputs: string): Job[] {
  const job = (id: JobId, name: string, command: CommandLine): Job => ({
    id,
    name: `second client: ${name}`,
    onFirstClient: [
      ['cp', '-r', join(inputs, TREE), id],
      ['sync', '.'],
      ['sync', '--file-system', '.'],
    ],
    commands: [[...command, id]],
  });
  return [
    job('ls2', 'ls -lR', ['ls', '-lR']),
    job('diff2', 'diff -r', ['diff', '-r', join(inputs, TREE)]),
    job('rm2', 'rm -r', ['rm', '-r']),
  ];
}

function gitJobs(inputs: string): Job[] {
  const origin = join(inputs, 'origin.git');
  const inOrigin = (...args: string[]): CommandLine => [
    'git',
    ...GIT_SETTINGS.flatMap((setting) => ['-c', setting]),
    `--git-dir=${origin}`,
    `--work-tree=${join(inputs, TREE)}`,
    ...args,
  ];
  const status: CommandLine = ['git', '-C', 'clone', 'status'];
  return [
    {
      id: 'clone',
      name: 'git clone',
      prepare: [['git', 'init', '--bare', origin], inOrigin('add', '--all'), inOrigin('commit', '-m', 'Add the tree'), inOrigin('gc')],
      commands: [['git', 'clone', '--quiet', '--no-hardlinks', origin, 'clone']],
    },
    { id: 'status', name: 'git status, 3 times', after: 'clone', commands: [status, status, status] },
  ];
}

function smallWriteJobs(): Job[] {
  const appends = `exec >>log; n=0; while [ $((n += 1)) -le ${APPENDS} ]; do echo "line $n"; done`;
  const inserts = Array.from({ length: COMMITS }, (_, row) => `INSERT INTO t VALUES (${row});`);
  return [
    {
      id: 'append',
      name: `${thousands(APPENDS)} appends`,
      commands: [
        ['sh', '-ec', appends],
        ['sync', 'log'],
      ],
    },
    { id: 'sqlite', name: `SQLite, ${COMMITS} commits`, commands: [['sqlite3', 'db', `CREATE TABLE t (a); ${inserts.join(' ')}`]] },
  ];
}

function largeFileJobs({ fileMib, reads }: JobSizes): Job[] {
  // With --thread, killing fio leaves no worker process behind.
  const fio = (...args: string[]): CommandLine[] => [['fio', '--thread', '--name=large', `--size=${fileMib}M`, ...args]];
  // fio visits each block at most once.
  const count = Math.min(reads, fileMib * BLOCKS_PER_MIB);
  const random = ['--bs=4k', `--number_ios=${count}`];
  return [
    {
      id: 'write',
      name: `write ${thousands(fileMib)} MiB, fsync`,
      commands: fio('--rw=write', '--bs=1M', '--fallocate=none', '--refill_buffers', '--end_fsync=1'),
    },
    { id: 'read', name: `read ${thousands(fileMib)} MiB`, after: 'write', commands: fio('--rw=read', '--bs=1M', '--invalidate=1') },
    {
      id: 'randread',
      name: `${thousands(count)} random 4 KiB reads`,
      after: 'write',
      commands: fio('--rw=randread', ...random, '--invalidate=1'),
    },
    {
      id: 'randwrite',
      name: `${thousands(count)} random 4 KiB writes`,
      after: 'write',
      commands: fio('--rw=randwrite', ...random, '--end_fsync=1'),
    },
  ];
}
