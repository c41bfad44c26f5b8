// @ts-check
// Runs suites of long tests, each in a jest process of its own, so that no failure or hang of one ends another.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { GATE } from './suites.mjs';

/**
 * @typedef {import('./suites.mjs').Suite} Suite
 *
 * @typedef {object} Outcome
 * @property {string} name
 * @property {'passed' | 'FAILED' | 'interrupted'} result
 * @property {number} passed tests
 * @property {number} failed tests, and at least one if the suite has failed
 * @property {number} seconds
 * @property {string} failures the first lines of each
 *
 * @typedef {object} Run
 * @property {string} root the workspace, built
 * @property {string} logs a directory for the output of each suite
 * @property {AbortSignal} signal
 * @property {(text: string) => void} print
 */

/** Test files at a time. Most start a system of several engines, and two cores carry three of those. */
const FILES_AT_ONCE = 3;

/**
 * @param {readonly Suite[]} suites
 * @param {Run} run
 * @returns {Promise<Outcome[]>} in the order of `suites`
 */
export async function runSuites(suites, run) {
  mkdirSync(run.logs, { recursive: true });
  const lanes = Math.min(FILES_AT_ONCE, suites.length);
  const waiting = suites.entries();
  /** @type {Outcome[]} */
  const outcomes = [];
  const lane = async () => {
    for (const [index, suite] of waiting) outcomes[index] = await runSuite(suite, Math.floor(FILES_AT_ONCE / lanes), run);
  };
  await Promise.all(Array.from({ length: lanes }, lane));
  return outcomes;
}

/** @type {(suite: Suite, workers: number, run: Run) => Promise<Outcome>} */
async function runSuite({ name, files, projects }, workers, { root, logs, signal, print }) {
  if (signal.aborted) return { name, result: 'interrupted', passed: 0, failed: 0, seconds: 0, failures: '' };
  const [log, failures, report] = [join(logs, `${name}.log`), join(logs, `${name}.failures`), join(logs, `${name}.json`)];
  for (const path of [failures, report]) rmSync(path, { force: true });
  print(`suite ${name}: started, with its output in ${log}\n`);
  const started = performance.now();
  const output = openSync(log, 'w');
  const options = [`--maxWorkers=${workers}`, '--json', `--outputFile=${report}`, '--runTestsByPath'];
  const jest = spawn(process.execPath, [join(root, 'node_modules/.bin/jest'), ...options, ...files], {
    cwd: root,
    stdio: ['ignore', output, output],
    env: {
      ...process.env,
      NODE_OPTIONS: `--experimental-vm-modules --disable-warning=ExperimentalWarning ${process.env['NODE_OPTIONS'] ?? ''}`,
      DAOS_BUILT: '1',
      DAOS_TEST_TIER: name === GATE ? 'quick' : 'long',
      DAOS_TEST_PROJECTS: projects.join(),
      DAOS_TEST_FAILURES: failures,
    },
  });
  closeSync(output);
  const interrupt = () => jest.kill('SIGINT');
  signal.addEventListener('abort', interrupt);
  const [status] = await once(jest, 'close');
  signal.removeEventListener('abort', interrupt);

  const result = status === 0 ? 'passed' : signal.aborted ? 'interrupted' : 'FAILED';
  print(`\nsuite ${name}: ${result}\n${readFileSync(log, 'utf8')}\n`);
  /** @type {(path: string) => string} */
  const textOf = (path) => (existsSync(path) ? readFileSync(path, 'utf8') : '');
  // A run that the watchdog has ended writes no report.
  const { numPassedTests = 0, numFailedTests = 0 } = JSON.parse(textOf(report) || '{}');
  return {
    name,
    result,
    passed: numPassedTests,
    failed: Math.max(numFailedTests, Number(result === 'FAILED')),
    seconds: (performance.now() - started) / 1000,
    failures: textOf(failures) || (result === 'FAILED' ? `FAIL suite ${name}: see ${log}\n` : ''),
  };
}

/**
 * The failures, a line for each suite, and the totals.
 * @param {readonly Outcome[]} outcomes
 * @returns {string}
 */
export function summaryOf(outcomes) {
  /** @type {(name: string, result: string, ...numbers: (string | number)[]) => string} */
  const row = (name, result, ...numbers) => name.padEnd(12) + result.padEnd(12) + numbers.map((each) => `${each}`.padStart(8)).join('');
  /** @type {(field: 'passed' | 'failed') => number} */
  const total = (field) => outcomes.reduce((sum, outcome) => sum + outcome[field], 0);
  return [
    outcomes.map(({ failures }) => failures).join(''),
    row('suite', 'result', 'passed', 'failed', 'seconds'),
    ...outcomes.map(({ name, result, passed, failed, seconds }) => row(name, result, passed, failed, Math.round(seconds))),
    `\n${total('passed')} passed, ${total('failed')} failed\n`,
  ].join('\n');
}
