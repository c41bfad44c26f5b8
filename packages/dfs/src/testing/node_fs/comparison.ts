import { lstatSync, readFileSync, readdirSync, readlinkSync } from 'node:fs';
import nodeFs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect, isDeepStrictEqual } from 'node:util';

import { seededRandom } from '@daos/gurt';

import type { DfsPromises } from '../../promises/index.js';
import { CallGenerator, type Call } from './calls.js';
import { reasonToSkip } from './differences.js';
import { binaryPath, localStat, routeOf } from './local_tree.js';
import { Subject, type Fs, type Outcome, type Tree } from './subject.js';

const UMASKS = [0o022, 0o077, 0o002];
/** Copies double a tree; a larger one only makes the comparison slow. */
const ENTRIES_MAX = 40;
const CALLS_SHOWN = 5;
/** The trees are compared after every call but these. */
const QUERIES = ['stat', 'lstat', 'statfs', 'access', 'readlink', 'realpath', 'readdir', 'opendir', 'read', 'readv'];

/** How many of the compared calls succeeded and failed. */
export interface ComparisonCounts {
  succeeded: number;
  failed: number;
}

/**
 * Makes the same seeded random calls on `node:fs/promises`, in a temporary directory, and on a container, under the same absolute path.
 * Throws at the first call whose results, errors or resulting trees differ. Changes the process's umask while it runs.
 */
export async function compareWithNode(fs: DfsPromises, seed: number, calls: number): Promise<ComparisonCounts> {
  const directory = await nodeFs.realpath(await nodeFs.mkdtemp(join(tmpdir(), 'daos-node-fs-')));
  const umask = process.umask(UMASKS[seed % UMASKS.length] ?? 0);
  const comparison = new Comparison(fs, join(directory, 'guard', 'root'), seed);
  try {
    await comparison.reset();
    while (comparison.counts.succeeded + comparison.counts.failed < calls) await comparison.step();
    return comparison.counts;
  } finally {
    process.umask(umask);
    await comparison.reset();
    await nodeFs.rm(directory, { recursive: true });
    await fs.rm(directory, { recursive: true });
  }
}

class Comparison {
  readonly counts: ComparisonCounts = { succeeded: 0, failed: 0 };
  private readonly node: Subject;
  private readonly ours: Subject;
  private readonly generator: CallGenerator;
  private readonly history: Call[] = [];
  private tree: Tree = {};

  constructor(
    fs: DfsPromises,
    private readonly root: string,
    seed: number,
  ) {
    // Synchronous calls read the tree several times faster.
    this.node = new Subject(nodeFs, root, { lstat: lstatSync, readFile: readFileSync, readlink: readlinkSync, readdir: readdirSync });
    this.ours = new Subject(fs as unknown as Fs, root);
    this.generator = new CallGenerator(seededRandom(seed), root, () =>
      Object.entries(this.tree)
        .filter(([path]) => path !== '')
        .map(([path, { content }]) => ({ path: Buffer.from(path.slice(1), 'latin1').toString(), isFile: content !== undefined })),
    );
  }

  async reset(): Promise<void> {
    await this.node.reset();
    await this.ours.reset();
    this.tree = await this.node.tree();
  }

  async step(): Promise<void> {
    const call = this.generator.next();
    if (call.slot !== undefined && call.name !== 'open' && !this.node.hasHandle(call.slot)) return;
    if (reasonToSkip(call, this.root, this.tree)) return;
    this.history.push(call);
    const isTreeCopy = call.name === 'cp' && localStat(binaryPath(call.args[0]) ?? '', true)?.isDirectory() === true;
    const [expected, actual] = [await this.node.run(call), await this.ours.run(call)];
    this.counts['error' in expected ? 'failed' : 'succeeded']++;
    // Which entry of a tree fails first, and what has been copied by then, depends on the order of the listing.
    if (isTreeCopy && failedBelow(call, expected) && 'error' in actual) return this.reset();
    this.requireEqual(expected, actual);
    if (QUERIES.includes(call.name)) return;
    const [expectedTree, actualTree] = [await this.node.tree(), await this.ours.tree()];
    for (const path of Object.keys({ ...expectedTree, ...actualTree }))
      this.requireEqual({ [path]: expectedTree[path] }, { [path]: actualTree[path] });
    this.tree = expectedTree;
    const paths = Object.keys(this.tree);
    if (paths.length > ENTRIES_MAX || paths.some((path) => !routeOf(this.root, this.root + path))) await this.reset();
  }

  private requireEqual(expected: unknown, actual: unknown): void {
    if (isDeepStrictEqual(expected, actual)) return;
    const show = (value: unknown): string => inspect(value, { depth: 4, breakLength: Infinity, compact: true, sorted: true });
    const before = Object.entries(this.tree).map(([path, { mode, target }]) => `${path}(${String(target ?? mode)})`);
    const lines = [
      ...this.history.slice(-CALLS_SHOWN).map(show),
      `tree: ${before.join(' ')}`,
      `Node: ${show(expected)}`,
      `here: ${show(actual)}`,
    ];
    throw new Error(`call ${this.history.length} differs from Node ${process.version}\n${lines.join('\n').replaceAll(this.root, 'ROOT')}`);
  }
}

/** True when a call has failed at another path than its arguments. */
function failedBelow({ args }: Call, outcome: Outcome): boolean {
  const path = 'error' in outcome ? binaryPath(outcome.error.path) : undefined;
  return path !== undefined && !args.map(binaryPath).includes(path);
}
