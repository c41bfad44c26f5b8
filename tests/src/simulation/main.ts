// Runs seeds of the system simulation: see README.md in this directory.
import { parseArgs } from 'node:util';

import { SeedFailure, runSeeds } from '@daos/simulation';

import { CASES } from './cases.js';
import { nameOf } from './faults.js';
import { PLANTED_BUGS } from './planted_bugs.js';
import { buildProgram } from './program.js';
import { RareBranches } from './rare_branches.js';
import { runUndetectedRestore } from './restore/undetected.js';
import { restoreScenario, systemScenario, type RunReport, type SystemOptions } from './scenario.js';

const USAGE = `usage: node main.js [OPTION...] SEED|FIRST-LAST...
  --restore          restore servers from images, instead of the other faults
  --undetected       with --restore: so that they serve before they detect it
  --log              print the logs of all hosts
  --branches         report the error branches that few seeds or none have reached
  --shrink RUNS      spend up to this many runs on removing faults from a failing schedule (default 0)
  --fault-seconds N  let each fault last up to N s
  --case NAME        use fixed settings and faults: ${Object.keys(CASES).join(', ')}
  --plant BUG        undo a guarantee, and stop at the first seed that notices: ${Object.keys(PLANTED_BUGS).join(', ')}`;

const STACK_FRAMES = 12;

function refuse(why: string): never {
  console.error(`${why}\n${USAGE}`);
  process.exit(2);
}

function numberOf(text: string): number {
  return /^\d{1,9}$/.test(text) ? Number(text) : refuse(`"${text}" is not a whole number`);
}

function parse() {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  try {
    return parseArgs({
      allowPositionals: true,
      options: { restore: flag, undetected: flag, log: flag, branches: flag, shrink: text, 'fault-seconds': text, case: text, plant: text },
    });
  } catch (error) {
    return refuse((error as Error).message);
  }
}

function* seedsOf(words: readonly string[]): Iterable<number> {
  const ranges = words.map((word) => word.split('-', 2).map(numberOf));
  for (const [first = 0, last = first] of ranges) for (let seed = first; seed <= last; seed++) yield seed;
}

function summaryOf(reports: readonly RunReport[]): string {
  const sum = (field: 'virtualMs' | 'operations' | 'failed'): number => reports.reduce((total, report) => total + report[field], 0);
  const names = reports.flatMap(({ faults }) => faults.map(nameOf)).sort();
  const faults = [...new Set(names)].map((name) => `${names.lastIndexOf(name) - names.indexOf(name) + 1} ${name}`);
  return (
    `${reports.length} seeds passed: ${(sum('virtualMs') / 3_600_000).toFixed(2)} virtual hours, ${sum('operations')} operations of which ` +
    `${sum('failed')} failed, ${(process.cpuUsage().user / 1e6).toFixed(0)} s of CPU time\nfaults: ${faults.join(', ')}`
  );
}

const { values, positionals } = parse();
if (positionals.length === 0) refuse('no seed was given');
if (values.restore && values['fault-seconds'] !== undefined) refuse('--fault-seconds does not apply to --restore');
if (values.undetected && !values.restore) refuse('--undetected requires --restore');
if (values.case !== undefined && (values.restore || values['fault-seconds'] !== undefined)) refuse('--case has its own faults');
const directed = values.case === undefined ? undefined : (CASES[values.case] ?? refuse(`there is no case "${values.case}"`));
const bug = values.plant === undefined ? undefined : (PLANTED_BUGS[values.plant] ?? refuse(`there is no bug "${values.plant}"`));
const shrink = { runsMax: numberOf(values.shrink ?? '0') };
const reports = new Map<number, RunReport>();
let current = 0;
const branches = values.branches ? await RareBranches.start() : undefined;
const program = await buildProgram(bug);
const options: SystemOptions = {
  faultSecondsMax: values['fault-seconds'] === undefined ? undefined : numberOf(values['fault-seconds']),
  directed,
  onLog: (line) => values.log && console.log(line),
  onReport: (report) => reports.set(current, report),
};
const system = values.restore
  ? restoreScenario(program, options, values.undetected ? runUndetectedRestore : undefined)
  : systemScenario(program, options);
const scenario: typeof system = {
  ...system,
  run: (simulation) => {
    if (values.log) Error.stackTraceLimit = STACK_FRAMES;
    return system.run(simulation);
  },
};
for (current of seedsOf(positionals)) {
  const startMs = performance.now();
  try {
    const env = { DAOS_SIM_FAULTS: process.env['DAOS_SIM_FAULTS'] };
    const { hashes, events } = await runSeeds({ scenario, firstSeed: current, seeds: 1, shrink, env });
    const { inherited = 0 } = reports.get(current) ?? {};
    console.log(
      `seed ${current} passed: trace ${hashes.get(current)}, ${events} events, ${((performance.now() - startMs) / 1000).toFixed(1)} s` +
        (inherited > 0 ? `; ${inherited} reads showed damage by the previous release` : ''),
    );
  } catch (error) {
    if (!(error instanceof SeedFailure)) throw error;
    reports.delete(current);
    console.log(`seed ${current} failed: ${error.failure.stack}\n  DAOS_SIM_FAULTS='${JSON.stringify(error.faults)}'`);
    process.exitCode = 1;
    if (bug) break;
  }
  await branches?.collect(program, current);
}
if (branches) console.log(branches.report());
console.log(summaryOf([...reports.values()]));
