// @ts-check
// The named suites of the long tests (`*.long.test.ts`). `.ci/run` runs the suite `gate`, and `.ci/release` the others.
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';

/**
 * @typedef {object} Rule
 * @property {string[]} prefixes of the names of its files: the package's directory name and the path below `test/`, as in `vos/umem/crash`
 * @property {string[]} [artifacts] the targets of packaging/project.json that its tests use
 *
 * @typedef {object} Suite
 * @property {string} name
 * @property {string[]} files the compiled tests, relative to the workspace
 * @property {string[]} projects the packages that have one of these files
 * @property {string[]} artifacts
 */

export const GATE = 'gate';

/**
 * A file belongs to the suite with the longest prefix of its name. Suites start in this order, so the slowest come first.
 * @type {Record<string, Rule>}
 */
export const RULES = {
  [GATE]: {
    prefixes: ['tests/simulation/smoke', 'vos/umem/crash', 'rdb/sim/raft', 'tests/failures/durability', 'tests/files/interfaces'],
    artifacts: ['sdk'],
  },
  order: { prefixes: ['object/histories/'] },
  failures: { prefixes: ['tests/failures/', 'container/'] },
  mount: { prefixes: ['tests/files/mount', 'tests/files/coreutils'] },
  simulation: { prefixes: ['tests/simulation/', 'cart/sim/', 'dfs/sim/', 'engine/sim/', 'object/lease/', 'pool/sim/', 'rebuild/sim/'] },
  packaging: {
    prefixes: ['tests/deploy', 'tests/download', 'tests/git_install', 'tests/library', 'tests/node_versions', 'tests/release'],
    artifacts: ['node-packages', 'client-package', 'local-package'],
  },
  disks: {
    prefixes: [
      'tests/failures/bit_rot',
      'tests/failures/device',
      'tests/failures/disk',
      'tests/failures/full',
      'tests/failures/missing_data',
      'pool/full_disk',
    ],
  },
  hardware: { prefixes: ['tests/hardware/', 'bio/kdev/'], artifacts: ['node-packages'] },
  thrash: { prefixes: ['tests/thrash/'], artifacts: ['sdk', 'wheel'] },
  upgrade: { prefixes: ['tests/upgrade'] },
  history: { prefixes: ['tests/history/'] },
  checker: { prefixes: ['tests/failures/checker', 'tests/backup'] },
  chaos: { prefixes: ['tests/failures/chaos/', 'tests/failures/network/'] },
  manual: { prefixes: ['tests/docs/', 'tests/bad_input', 'tests/diagnostics'], artifacts: ['sdk'] },
  rebuild: { prefixes: ['rebuild/'] },
  kubernetes: { prefixes: ['tests/kubernetes/'], artifacts: ['packages'] },
  files: { prefixes: ['tests/files/', 'dfs/'], artifacts: ['sdk'] },
  bindings: { prefixes: ['tests/bindings/'], artifacts: ['packages', 'sanitized-sdk'] },
  local: { prefixes: ['tests/local/'], artifacts: ['node-packages'] },
  s3: { prefixes: ['tests/s3/'] },
  storage: { prefixes: ['vos/', 'rdb/', 'ddb/'] },
  engine: { prefixes: ['engine/', 'cart/', 'security/', 'tests/secure_fabric', 'tests/hostile_bytes'] },
  management: { prefixes: ['server/', 'agent/', 'mgmt/', 'pool/'] },
  client: { prefixes: ['client/', 'object/', 'placement/', 'tests/transactions', 'tests/aggregation'] },
  tools: { prefixes: ['tests/tooling/', 'bench/', 'control/'], artifacts: ['sdk'] },
  monitoring: { prefixes: ['tests/monitoring/'] },
};

const TEST = /(\.long)?\.test\.ts$/;
/** A file with one of these calls does less in the gate. */
const TIER_CALL = /\b(byTier|isLongTier|itLong)[(<]/;

/**
 * Assigns every long test below `root` to one suite, and every test that the gate reduces to a suite that runs it in full. Throws for a
 * file that no suite takes, and for a prefix that takes no file.
 * @param {string} root
 * @param {Record<string, Rule>} [rules]
 * @returns {Suite[]}
 */
export function suitesOf(root, rules = RULES) {
  const prefixes = Object.entries(rules)
    .flatMap(([suite, rule]) => rule.prefixes.map((prefix) => ({ suite, prefix })))
    .sort((a, b) => b.prefix.length - a.prefix.length);
  const runs = testsIn(root).flatMap((test) => {
    const matches = prefixes.filter(({ prefix }) => test.name.startsWith(prefix));
    const chosen = new Set(test.isLong ? [matches[0]] : []);
    if (test.isReduced) chosen.add(matches.find(({ suite }) => suite !== GATE));
    return [...chosen].map((match) => {
      if (match === undefined) throw new Error(`the long test ${test.name} is in no suite: add it to scripts/lib/long/suites.mjs`);
      return { ...test, ...match };
    });
  });
  const unused = prefixes.find(({ prefix }) => !runs.some((run) => run.prefix === prefix));
  if (unused !== undefined) throw new Error(`no long test begins with ${unused.prefix}: correct scripts/lib/long/suites.mjs`);
  return Object.entries(rules).map(([name, rule]) => {
    const own = runs.filter(({ suite }) => suite === name);
    const projects = [...new Set(own.map(({ project }) => project))];
    return { name, files: own.map(({ file }) => file), projects, artifacts: rule.artifacts ?? [] };
  });
}

/** @type {(root: string) => { name: string, file: string, project: string, isLong: boolean, isReduced: boolean }[]} */
function testsIn(root) {
  /** @type {(directory: string, recursive?: boolean) => string[]} */
  const list = (directory, recursive = false) =>
    existsSync(join(root, directory)) ? readdirSync(join(root, directory), { recursive, encoding: 'utf8' }).sort() : [];
  const directories = [...['packages', 'apps', 'bindings'].flatMap((top) => list(top).map((name) => join(top, name))), 'tests'];
  return directories.flatMap((directory) =>
    list(join(directory, 'test'), true)
      .filter((path) => TEST.test(path))
      .map((path) => ({
        name: join(basename(directory), path.replace(TEST, '')),
        file: join(directory, 'dist/test', path.replace(/ts$/, 'js')),
        project: `@daos/${basename(directory)}`,
        isLong: path.endsWith('.long.test.ts'),
        isReduced: TIER_CALL.test(readFileSync(join(root, directory, 'test', path), 'utf8')),
      })),
  );
}
