// npm run explore: runs the suites with random programs for seeds that nobody ran yet. `--root DIR` is for tests of this command:
// another workspace, built already.
import { randomInt } from 'node:crypto';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { explore } from './lib/explorer.mjs';
import { SuiteRunner } from './lib/suite_runner.mjs';
import { chosenFrom, suitesIn } from './lib/suites.mjs';
import { ROOT, checkNode, ensureBuilt, ensureInstalled, fail } from './lib/workspace.mjs';

const USAGE = `usage: npm run explore -- [--minutes N] [--seed FIRST] [SUITE...]
       npm run explore -- --list

Runs the suites with random programs for new seeds, for 10 minutes or N. Each seed that fails is printed with the command that
replays it. That of a package joins those that its tests run every time (test/seeds.json). SUITE is a name that --list prints, or
its beginning: vos, vos/aggregate.`;
const MINUTES = 10;
/** Leaves room for the seeds of long explorations below 2^32. */
const SEED_MAX = 2 ** 31 - 1;

checkNode();
const { minutes, seed, suites, root, isList } = options();
if (isList) {
  for (const { name } of suites) console.log(name);
  process.exit(0);
}
if (!root) {
  await ensureInstalled();
  await ensureBuilt();
}

const runner = new SuiteRunner(root ?? ROOT);
const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => {
    interruption.abort();
    runner.close();
  });
}
const began = Date.now();
console.log(`${suites.length} suites from seed ${seed} on, for ${minutes} minutes`);
try {
  const { rounds, seeds, failures } = await explore({
    root: root ?? ROOT,
    suites,
    firstSeed: seed,
    endsAt: began + minutes * 60_000,
    signal: interruption.signal,
    run: (...what) => runner.run(...what),
    print: (line) => console.log(line),
  });
  const seconds = Math.round((Date.now() - began) / 1000);
  console.log(`${seeds} seeds in ${rounds} rounds, ${seconds} s: ${failures.length || 'none'} failed`);
  for (const replay of failures) console.log(`  ${replay}`);
  process.exitCode = failures.length > 0 ? 1 : interruption.signal.aborted ? 130 : 0;
} finally {
  runner.close();
}

/** What the command line asks for; ends with one clear line when it cannot be read. */
function options() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        minutes: { type: 'string' },
        seed: { type: 'string' },
        root: { type: 'string' },
        list: { type: 'boolean' },
        help: { type: 'boolean', short: 'h' },
      },
    });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    const root = values.root === undefined ? undefined : resolve(values.root);
    const minutes = Number(values.minutes ?? MINUTES);
    if (values.minutes?.trim() === '' || !(minutes > 0 && minutes < Infinity)) {
      throw new Error(`--minutes "${values.minutes}" is no number above 0`);
    }
    const seed = Number(values.seed ?? randomInt(1000, 1e9));
    if (values.seed?.trim() === '' || !Number.isInteger(seed) || seed < 0 || seed > SEED_MAX) {
      throw new Error(`--seed "${values.seed}" is no whole number from 0 to ${SEED_MAX}`);
    }
    const suites = chosenFrom(suitesIn(root ?? ROOT), positionals);
    if (suites.length === 0) throw new Error(`${root ?? ROOT} has no suites with random programs`);
    return { minutes, seed, suites, root, isList: values.list === true };
  } catch (error) {
    return fail(`${error.message.split(/\.\s/)[0]}; npm run explore -- --help tells what can be asked for`);
  }
}
