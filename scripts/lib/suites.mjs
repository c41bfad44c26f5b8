// The suites with random programs: test files that take their seeds from `seedsOf`, by their own name, or from `runSeeds`.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';

const TEST_FILE = /(\.long)?\.test\.ts$/;

/** All suites below `root`: `{ name: 'vos/aggregate/model', folder: 'packages/vos', file: 'aggregate/model' }`. */
export function suitesIn(root) {
  const folders = ['packages', 'apps'].flatMap((group) => namesIn(join(root, group)).map((name) => [name, join(group, name)]));
  return [...folders, ['tests', 'tests']].flatMap(([name, folder]) => {
    const tests = join(root, folder, 'test');
    const suites = namesIn(tests, { recursive: true })
      .filter((path) => TEST_FILE.test(path))
      .flatMap((path) => {
        const file = path.replace(TEST_FILE, '').split(sep).join('/');
        return takesSeeds(readFileSync(join(tests, path), 'utf8'), file) ? [{ name: `${name}/${file}`, folder, file }] : [];
      });
    // A suite may have a file in each tier.
    return [...new Map(suites.map((suite) => [suite.name, suite])).values()];
  });
}

function takesSeeds(text, file) {
  return text.includes(`eedsOf('${file}'`) || (text.includes('runSeeds(') && text.includes("from '@daos/simulation'"));
}

/** The suites that words name: a whole name, or its beginning (`vos`, `vos/aggregate`). Throws when a word names none. */
export function chosenFrom(suites, words) {
  if (words.length === 0) return suites;
  const chosen = new Set();
  for (const word of words) {
    const named = suites.filter(({ name }) => name === word || name.startsWith(`${word.replace(/\/$/, '')}/`));
    if (named.length === 0) throw new Error(`no suite is called "${word}", --list names them all`);
    for (const suite of named) chosen.add(suite);
  }
  return [...chosen];
}

/** How to see a seed of a suite again; `seeds` of them where one alone does not fail. */
export function replayOf(suite, seed, seeds = 1) {
  return `DAOS_SEED=${seed} DAOS_SEEDS=${seeds} npx jest '${patternOf(suite)}'`;
}

/** What jest finds a suite by, in either tier. */
export function patternOf({ folder, file }) {
  return `${folder}/dist/test/${file}(.long)?.test.js`;
}

/** Adds a seed to those that the suite runs every time, in `test/seeds.json` of its package. Returns the file. */
export function keepSeed(root, { folder, file }, seed) {
  const path = join(root, folder, 'test', 'seeds.json');
  const kept = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : {};
  kept[file] = [...new Set([...(kept[file] ?? []), seed])];
  const lines = Object.keys(kept)
    .sort()
    .map((name) => `  ${JSON.stringify(name)}: [${kept[name].join(', ')}]`);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `{\n${lines.join(',\n')}\n}\n`);
  return relative(root, path);
}

function namesIn(folder, options) {
  return existsSync(folder) ? readdirSync(folder, options).sort() : [];
}
