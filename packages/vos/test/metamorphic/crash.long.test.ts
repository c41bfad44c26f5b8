import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

import { byTier } from '@daos/gurt/testing';

import { newCoverage, type Coverage } from './crash_program.js';
import { PROGRAMS, sharedSeedsOf } from './settings.js';

const SOAK = fileURLToPath(new URL('./soak.js', import.meta.url));
const PROGRAM_MS = 5_000;
/** Each runs without and with I/O errors. */
const seeds = sharedSeedsOf('metamorphic/crash', byTier({ quick: 25, long: PROGRAMS / 2 }));
const programs = seeds.length;
const timeoutMs = 180_000 + programs * PROGRAM_MS;
/** So many of them run once more, about arrays with a long past. */
const PAST_PROGRAMS_MAX = byTier({ quick: 3, long: 20 });
/** A run with fewer programs need not come across everything. */
const PROGRAMS_TELLING = 200;

/** What the programs come across. */
const MET = [
  'crashes',
  'reopenings',
  'interruptedRecoveries',
  'checkpoints',
  'changesKept',
  'changesLost',
  'cutOperations',
  'aggregations',
  'aggregationsCut',
  'discards',
] as const;

const children = new Set<ChildProcess>();

describe('random programs on a shard whose power fails at any step', () => {
  // a test that took too long has left one
  afterEach(() => {
    for (const child of children) child.kill('SIGKILL');
  });

  it(
    `lose no acknowledged operation and leave none half there in ${programs} programs`,
    async () => {
      const coverage = await runAll(seeds, '0');
      if (programs < PROGRAMS_TELLING) return;
      for (const name of MET) expect(`${name} ${coverage[name] > programs / 10}`).toBe(`${name} true`);
    },
    timeoutMs,
  );

  it(
    `keep what was acknowledged when log and data meet I/O errors in ${programs} programs`,
    async () => {
      const { faults, indexesDown } = await runAll(seeds, '1');
      if (programs < PROGRAMS_TELLING) return;
      expect(faults).toBeGreaterThan(programs / 2);
      expect(indexesDown).toBeGreaterThan(programs / 10);
    },
    timeoutMs,
  );

  it(
    'keep the long past of arrays through aggregation',
    async () => {
      const past = seeds.slice(0, PAST_PROGRAMS_MAX);
      expect((await runAll(past, '0', { VOS_PAST: '1' })).programs).toBe(past.length);
    },
    timeoutMs,
  );
});

/** The programs of all seeds; what they came across together. */
async function runAll(seeds: readonly number[], faults: '0' | '1', env: NodeJS.ProcessEnv = {}): Promise<Coverage> {
  const total = newCoverage();
  for (let at = 0; at < seeds.length;) {
    const first = seeds[at] as number;
    let count = 1;
    while (seeds[at + count] === first + count) count++;
    const coverage = await soak([String(count), String(first), faults], env);
    for (const name of Object.keys(total) as (keyof Coverage)[]) total[name] += coverage[name];
    at += count;
  }
  return total;
}

/** Programs in a process of their own: in the test runner each would cost twice as much. */
async function soak(args: readonly string[], env: NodeJS.ProcessEnv): Promise<Coverage> {
  const child = spawn(process.execPath, [SOAK, ...args], { stdio: ['ignore', 'pipe', 'inherit'], env: { ...process.env, ...env } });
  children.add(child);
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const [status] = (await once(child, 'close')) as [number | null];
  children.delete(child);
  if (status !== 0) throw new Error(`soak.js ${args.join(' ')}:\n${output}`);
  const last = output.trimEnd().split('\n').at(-1) ?? '';
  return JSON.parse(last.slice(last.indexOf('{'))) as Coverage;
}
