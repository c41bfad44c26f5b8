import { basename, join } from 'node:path';

import { seededRandom } from '@daos/gurt';

import type { CommandLine } from '../measure/program.js';
import { thousands } from '../measure/table.js';
import { BLOCKS_PER_MIB, SYNC, type Job, type JobSizes } from './job.js';
import { TREE, sourceFileOf } from './source_tree.js';

const PROGRAMS = 8;
const SHUFFLE_SEED = 1;
/** The calls of each program, as a share of the random reads of the serial job. */
const CALL_SHARE = { fsyncs: 0.06, reads: 0.3 };

/** The jobs in which eight programs, or eight threads of fio, work at once. */
export function parallelJobs(inputs: string, { files, fileMib, reads }: JobSizes): Job[] {
  const sources = Array.from({ length: files }, (_, file) => sourceFileOf(file));
  const directories = dealt([...new Set(sources.map(({ directory }) => directory))]);
  const copyOf = (program: number): string => `copy${program}`;
  const copies = sources.map(({ leaf, directory, name }) => join(copyOf(leaf % PROGRAMS), basename(directory), name));
  const mib = Math.ceil(fileMib / PROGRAMS);
  const calls = (share: number): number => Math.min(Math.ceil(reads * share), mib * BLOCKS_PER_MIB);
  const fio = (...args: string[]): CommandLine[] => [
    ['fio', '--thread', '--name=part', `--numjobs=${PROGRAMS}`, `--size=${mib}M`, ...args],
  ];
  return [
    {
      id: 'pcopy',
      name: `${PROGRAMS} × cp -r, ${thousands(files)} files`,
      prepare: [],
      setUp: [['mkdir', ...directories.map((_, i) => copyOf(i))]],
      together: directories.map((own, i) => ['cp', '-r', ...own.map((path) => join(inputs, TREE, path)), copyOf(i)]),
      commands: SYNC,
    },
    { id: 'pcreate', name: `${PROGRAMS} × create, one directory`, ...creates('crowded', files) },
    {
      id: 'pwrite',
      name: `${PROGRAMS} × write ${thousands(mib)} MiB, fsync`,
      commands: fio('--rw=write', '--bs=1M', '--fallocate=none', '--end_fsync=1'),
    },
    {
      id: 'pfsync',
      name: `${PROGRAMS} × ${thousands(calls(CALL_SHARE.fsyncs))} writes with fsync`,
      after: 'pwrite',
      commands: fio('--rw=randwrite', '--bs=4k', `--number_ios=${calls(CALL_SHARE.fsyncs)}`, '--fsync=1'),
    },
    {
      id: 'pshuffle2',
      name: `${PROGRAMS} × read shuffled files`,
      after: 'pcopy',
      clients: 'second',
      together: dealt(shuffled(copies)).map((own) => ['cat', ...own]),
      commands: [],
    },
    {
      id: 'prandread2',
      name: `${PROGRAMS} × ${thousands(calls(CALL_SHARE.reads))} random reads`,
      after: 'pwrite',
      clients: 'second',
      commands: fio('--rw=randread', '--bs=4k', `--number_ios=${calls(CALL_SHARE.reads)}`),
    },
    {
      id: 'pread2',
      name: `${PROGRAMS} × read ${thousands(mib)} MiB`,
      after: 'pwrite',
      clients: 'second',
      commands: fio('--rw=read', '--bs=1M'),
    },
    { id: 'pcreate2', name: `2 mounts × ${PROGRAMS / 2} create, one directory`, clients: 'both', ...creates('common', files / 2) },
    {
      id: 'prm',
      name: `${PROGRAMS} × rm -r`,
      after: 'pcopy',
      together: directories.map((_, i) => ['rm', '-r', copyOf(i)]),
      commands: [['sync', '.']],
    },
  ];
}

function creates(directory: string, files: number): Pick<Job, 'setUp' | 'together' | 'commands'> {
  const script = `n=0; while [ $((n += 1)) -le ${Math.ceil(files / PROGRAMS)} ]; do echo $n >${directory}/$0-$n; done`;
  return {
    setUp: [['mkdir', directory], ...SYNC],
    together: Array.from({ length: PROGRAMS }, (_, i) => ['sh', '-ec', script, `${i}`]),
    commands: [['sync', directory]],
  };
}

/** Each program's share, round-robin. None is empty. */
function dealt(items: readonly string[]): string[][] {
  return Array.from({ length: Math.min(PROGRAMS, items.length) }, (_, program) => items.filter((_, i) => i % PROGRAMS === program));
}

function shuffled(items: readonly string[]): string[] {
  const random = seededRandom(SHUFFLE_SEED);
  const keyed = items.map((item) => ({ item, key: random.next() }));
  return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
}
