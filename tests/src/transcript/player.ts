import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { shellWord } from '@daos/gurt/internal';

import { WORKSPACE, hasStackTrace, type CommandResult } from '../commands.js';
import type { Machines } from '../machines.js';
import type { Step } from './transcript.js';

export const HOSTS = ['storage1', 'storage2', 'storage3', 'desk', 'laptop'] as const;

const SHELL = join(WORKSPACE, 'tests/src/transcript/shell.sh');
/** `daos pool autotest` alone can take 30 s for each of its steps. */
const STEP_SECONDS_MAX = 600;
const REPEAT_MS = 1000;
const OUTPUT_CHARS_MAX = 2000;
/** What JavaScript prints in place of a missing value. */
const LEAKED_VALUE = /\b(undefined|NaN|TypeError|Invalid Date)\b|\[object /;

/** Runs all steps, also after a failure, and returns a description of each failure. */
export async function play(machines: Pick<Machines, 'run'>, steps: readonly Step[]): Promise<string[]> {
  const failures: string[] = [];
  for (const step of steps.flatMap((each) => [...refusalsOf(each), each])) {
    const deadline = performance.now() + STEP_SECONDS_MAX * 1000;
    let result = await machines.run(...callOf(step));
    while (step.outcome === 'eventually' && faultOf(step, result) !== undefined && performance.now() < deadline) {
      await sleep(REPEAT_MS);
      result = await machines.run(...callOf(step));
    }
    const fault = faultOf(step, result);
    if (fault !== undefined) failures.push(`${step.place}: ${step.script}\n${fault}:\n${result.stdout.slice(-OUTPUT_CHARS_MAX)}`);
  }
  return failures;
}

function refusalsOf({ place, host, shortened = [] }: Step): Step[] {
  return shortened.map((script) => ({ place, host, script, outcome: 'fails', output: /\w/ }));
}

function callOf({ host = HOSTS[0], script, outcome, output }: Step): Parameters<Machines['run']> {
  const path = [join(WORKSPACE, 'node_modules/.bin'), dirname(process.execPath), process.env['PATH']].join(':');
  const line = outcome === 'serves' ? `start ${shellWord(script)} ${shellWord(output.source)}` : script;
  const words = [
    'env',
    `PATH=/usr/local/bin:${path}`,
    `workspace=${WORKSPACE}`,
    'timeout',
    '-sKILL',
    `${STEP_SECONDS_MAX}`,
    'bash',
    SHELL,
    line,
  ];
  return [host, `${words.map(shellWord).join(' ')} 2>&1`, { timeoutMs: 2 * STEP_SECONDS_MAX * 1000 }];
}

function faultOf({ outcome, output }: Step, result: CommandResult): string | undefined {
  const { code, stdout } = result;
  if (outcome === 'fails' ? code !== 1 && code !== 2 : code !== 0) return `has the unexpected exit status ${code}`;
  if (hasStackTrace(result) || LEAKED_VALUE.test(stdout)) return 'prints a stack trace or a missing value';
  return output.test(stdout.trim()) ? undefined : `does not print ${output}`;
}
