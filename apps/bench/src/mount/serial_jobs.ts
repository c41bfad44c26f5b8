import { join } from 'node:path';

import type { CommandLine } from '../measure/program.js';
import { thousands } from '../measure/table.js';
import { BLOCKS_PER_MIB, SYNC, type Job, type JobSizes } from './job.js';
import { TREE } from './source_tree.js';

const APPENDS = 2000;
/** Automatic maintenance would detach and run during the measurement. */
const GIT_SETTINGS = ['user.name=mount_perf', 'user.email=mount_perf@localhost', 'gc.auto=0', 'maintenance.auto=false'];

/** The jobs that run one program at a time. */
export function serialJobs(inputs: string, sizes: JobSizes): Job[] {
  return [...treeJobs(inputs, sizes), ...gitJobs(inputs), ...smallWriteJobs(sizes), ...largeFileJobs(sizes), ...secondClientJobs(inputs)];
}

function treeJobs(inputs: string, { files }: JobSizes): Job[] {
  const archive = join(inputs, 'tree.tar');
  return [
    {
      id: 'tar',
      name: `tar x, ${thousands(files)} files`,
      prepare: [['tar', '-cf', archive, TREE]],
      commands: [['tar', '-xf', archive], ...SYNC],
    },
    { id: 'ls', name: 'ls -lR', after: 'tar', commands: [['ls', '-lR', TREE]] },
    { id: 'diff', name: 'diff -r', after: 'tar', commands: [['diff', '-r', join(inputs, TREE), TREE]] },
    { id: 'rm', name: 'rm -rf', after: 'tar', commands: [['rm', '-rf', TREE]] },
  ];
}

/** Each reader has a tree of its own, whose leases the first client still holds. */
function secondClientJobs(inputs: string): Job[] {
  const source = join(inputs, TREE);
  const onCopy = (copy: string): Partial<Job> => ({ clients: 'second', prepare: [], setUp: [['cp', '-r', source, copy], ...SYNC] });
  return [
    { ...onCopy('listed'), id: 'ls2', name: 'second client: ls -lR', commands: [['ls', '-lR', 'listed']] },
    { ...onCopy('compared'), id: 'diff2', name: 'second client: diff -r', commands: [['diff', '-r', source, 'compared']] },
    { id: 'rm2', name: 'second client: rm -r', after: 'ls2', clients: 'second', commands: [['rm', '-r', 'listed']] },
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

function smallWriteJobs({ commits }: JobSizes): Job[] {
  const appends = `exec >>log; n=0; while [ $((n += 1)) -le ${APPENDS} ]; do echo "line $n"; done`;
  const inserts = Array.from({ length: commits }, (_, row) => `INSERT INTO t VALUES (${row});`);
  return [
    {
      id: 'append',
      name: `${thousands(APPENDS)} appends`,
      commands: [
        ['sh', '-ec', appends],
        ['sync', 'log'],
      ],
    },
    { id: 'sqlite', name: `SQLite, ${commits} commits`, commands: [['sqlite3', 'db', `CREATE TABLE t (a); ${inserts.join(' ')}`]] },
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
