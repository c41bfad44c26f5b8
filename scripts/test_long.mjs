// @ts-check
// npm run test:long: installs, builds, and runs suites of the long tests.
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { runSuites, summaryOf } from './lib/long/runner.mjs';
import { GATE, suitesOf } from './lib/long/suites.mjs';
import { ROOT, checkNode, ensureArtifacts, ensureBuilt, ensureInstalled, fail } from './lib/workspace.mjs';

const USAGE = `usage: npm run test:long -- [--list] [--without-gate] [SUITE...]

Runs the named suites of the long tests, or all. It continues after a failure, and ends with a summary.
  --list          print the suites with their files, and run nothing
  --without-gate  when no suite is named, leave out "${GATE}", which .ci/run runs
`;

/** @type {<T>(read: () => T) => T} */
function orFail(read) {
  try {
    return read();
  } catch (error) {
    return fail(/** @type {Error} */ (error).message);
  }
}

const flag = /** @type {const} */ ({ type: 'boolean' });
const { values: options, positionals: names } = orFail(() =>
  parseArgs({ allowPositionals: true, options: { list: flag, 'without-gate': flag, help: { ...flag, short: 'h' } } }),
);
const all = orFail(() => suitesOf(ROOT));
const unknown = names.find((name) => !all.some((suite) => suite.name === name));
if (unknown !== undefined) fail(`there is no suite "${unknown}": choose among ${all.map(({ name }) => name).join(', ')}`);
const suites = all.filter(({ name }) => (names.length > 0 ? names.includes(name) : name !== GATE || !options['without-gate']));

if (options.help) {
  process.stdout.write(USAGE);
} else if (options.list) {
  for (const { name, files } of suites) process.stdout.write(`${name}\n${files.map((file) => `  ${file}\n`).join('')}`);
} else {
  checkNode();
  await ensureInstalled();
  // Everything is built first, so that no test competes with a compiler for CPU time.
  await ensureBuilt();
  const artifacts = [...new Set(suites.flatMap((suite) => suite.artifacts))];
  if (artifacts.length > 0) await ensureArtifacts(artifacts);

  const interruption = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => interruption.abort());
  const print = (/** @type {string} */ text) => void process.stdout.write(text);
  const outcomes = await runSuites(suites, { root: ROOT, logs: join(ROOT, 'build/test-logs'), signal: interruption.signal, print });
  print(summaryOf(outcomes));
  if (outcomes.some(({ result }) => result !== 'passed')) process.exitCode = interruption.signal.aborted ? 130 : 1;
}
