import type { S3Version } from '../../src/s3_versions.js';
import { Coverage } from '../../src/thrash/coverage.js';
import { hasFsspec } from '../../src/open_files/program_user.js';
import { generatePlan } from '../../src/thrash/generator.js';
import { SERVER_FAULT, UNREADABLE_MAPPING, Conditions } from '../../src/thrash/model/conditions.js';
import { Contents } from '../../src/thrash/model/contents.js';
import { Discards } from '../../src/thrash/model/discards.js';
import { HOT_FILES, bytesOf, treeOf, treeWith } from '../../src/thrash/model/files.js';
import { Versions } from '../../src/thrash/model/versions.js';
import { OPERATIONS, operationNamed } from '../../src/thrash/operations/index.js';
import { parseOptions } from '../../src/thrash/options.js';
import { PLAN, shorten } from '../../src/thrash/plan.js';

const file = HOT_FILES[0]!;
const planOf = (seed: number, coverage = new Coverage()) => generatePlan(seed, { coverage, providers: ['ofi+tcp'] });

describe('the model of contents', () => {
  const torn = Buffer.concat([bytesOf(file, 2).subarray(0, 400), bytesOf(file, 1).subarray(400)]);
  const shifted = Buffer.concat([bytesOf(file, 2).subarray(4), bytesOf(file, 2).subarray(0, 4)]);

  it.each([
    ['the new bytes', 'stored', true, bytesOf(file, 2)],
    ['the old bytes', 'stored', false, bytesOf(file, 1)],
    ['a mixture', 'stored', false, torn],
    ['misplaced bytes', 'stored', false, shifted],
    ['an empty file', 'stored', false, Buffer.alloc(0)],
    ['no file', 'stored', false, undefined],
    ['the old bytes', 'buffered', true, bytesOf(file, 1)],
    ['a mixture', 'failed', true, torn],
    ['an empty file', 'failed', true, Buffer.alloc(0)],
  ] as const)('allows %s after a truncating write is %s: %s', (_, outcome, isAllowed, data) => {
    let now = 0;
    const contents = new Contents(treeWith(file, 1), () => ++now);
    contents.begin('a write', treeWith(file, 2), { truncates: true })(outcome);
    contents.observe({ what: 'a read', files: treeOf(file, data), startMs: ++now, endMs: ++now });
    if (isAllowed) expect(() => contents.verify()).not.toThrow();
    else expect(() => contents.verify()).toThrow(/instead of/);
  });
});

it('a condition explains its own errors until the system has healed, and never a bug', () => {
  const conditions = new Conditions(() => 10);
  conditions.begin(/EBUSY/);
  expect(['EBUSY', 'EIO'].map((error) => conditions.explain(error, 20, 30))).toEqual([true, false]);
  conditions.begin(SERVER_FAULT);
  expect([conditions.explain('AssertionError', 20, 30), conditions.explain('ETIMEDOUT', 1, 9)]).toEqual([false, false]);
  expect(['ETIMEDOUT', 'EINVAL', 'ENOENT'].map((code) => conditions.explain(`mount replace hot/1: ${code}`, 20, 30))).toEqual([
    true,
    false,
    false,
  ]);
  conditions.healed();
  expect([conditions.explain('ETIMEDOUT', 5, 30), conditions.explain('ETIMEDOUT', 20, 30)]).toEqual([true, false]);
});

it('only a dead file system explains a crash, and only SIGBUS', () => {
  const conditions = new Conditions(() => 10);
  const explained = () => ['SIGBUS', 'SIGSEGV', 'SIGILL'].filter((signal) => conditions.explain(`daos_server.log: ${signal}`, 20, 30));
  conditions.begin(SERVER_FAULT);
  expect(explained()).toEqual([]);
  conditions.begin(UNREADABLE_MAPPING);
  expect(explained()).toEqual(['SIGBUS']);
});

it('a discarded write explains one failed fsync of its file on its mount', () => {
  const line =
    "ERR dfuse a buffered change in container home was discarded: DfsError: EIO: write '/hot/2': the container was rolled back\n";
  const discards = new Discards((mount) => (mount === 'asyncMount' ? line : ''));
  const errors = ['mount overwrite hot/2', 'asyncMount overwrite hot/1', 'asyncMount overwrite hot/2', 'asyncMount overwrite hot/2'];
  expect(discards.explain('asyncMount read hot/2: Error: Error: EIO: i/o error, read')).toBe(false);
  expect(errors.map((call) => discards.explain(`${call}: Error: Error: EIO: i/o error, fsync`))).toEqual([false, false, true, false]);
});

describe('plans', () => {
  it('survive their file, break one device at a time, and reach every operation and variant', () => {
    const plans = Array.from({ length: 400 }, (_, seed) => planOf(seed));
    for (const plan of plans) expect(PLAN.parse(JSON.parse(JSON.stringify(plan)))).toEqual(planOf(plan.seed));
    const rounds = plans.flatMap((plan) => plan.rounds);
    const breaking = rounds.map((steps) => steps.filter((one) => one.variant !== 'refused' && operationNamed(one.operation).breaksDevice));
    expect(Math.max(...breaking.map(({ length }) => length))).toBe(1);
    const reached = new Set(rounds.flat().map(({ operation, variant }) => `${operation} ${variant}`));
    // The Python reader needs fsspec.
    expect(reached.size).toBe(OPERATIONS.length - Number(!hasFsspec()) + 2 * OPERATIONS.filter(({ refused }) => refused).length);
  });

  it('cover more pairs if they know the earlier ones', async () => {
    const pairsOf = async (remembers: boolean) => {
      const coverage = new Coverage();
      for (let seed = 0; seed < 10; seed++)
        for (const steps of planOf(seed, remembers ? coverage : undefined).rounds)
          await Promise.all(steps.map(({ operation }) => coverage.during(operation, async () => undefined)));
      return coverage.pairCount;
    };
    expect(await pairsOf(true)).toBeGreaterThan(await pairsOf(false));
  });

  it('have the operations and settings of --with', () => {
    const planWith = (words: string) =>
      generatePlan(1, { ...parseOptions(['--with', words]), coverage: new Coverage(), providers: ['ofi+tcp'] });
    const { configuration, rounds } = planWith('ranks=4,clone,isPoolOld');
    expect(configuration).toMatchObject({ ranks: 4, isPoolOld: true });
    for (const steps of rounds) expect(steps.map(({ operation }) => operation)).toContain('clone');
    expect(() => planWith('ranks=1,extend')).toThrow('no configuration supports extend, ranks=1');
  });

  it('with hasDisks reach each layout, and do something to the disks in every round', () => {
    const options = { ...parseOptions(['--with', 'hasDisks']), coverage: new Coverage(), providers: ['ofi+tcp'] };
    const plans = Array.from({ length: 80 }, (_, seed) => generatePlan(seed, options));
    const layouts = new Set(plans.map(({ configuration }) => `${configuration.ranks} ${configuration.redundancy}`));
    expect([...layouts].sort()).toEqual(['2 replicas', '3 replicas', '4 parity', '4 replicas', '5 parity', '5 replicas']);
    for (const steps of plans.flatMap(({ rounds }) => rounds))
      expect(steps.some(({ operation }) => operationNamed(operation).breaksDevice)).toBe(true);
  });

  it('are shortened to the steps that a failure needs', async () => {
    const plan = planOf(1);
    const needed = [plan.rounds[1]![0]!, plan.rounds[3]![2]!];
    const { rounds } = await shorten(plan, async (candidate) => needed.every((step) => candidate.rounds.flat().includes(step)));
    expect(rounds).toEqual(needed.map((step) => [step]));
  });
});

it.each([
  ['--seed x', /whole number/],
  ['--minutes 1h', /must be a number/],
  ['--with nothing', /choose from mount/],
  ['--with staleDisk,missingDisk', /only one/],
  ['--checkout /nonexistent', /not a built checkout/],
  ['--replay /dev/null', /not the plan.json/],
  ['--replay plan.json --seed 1', /does not apply/],
])('the options %s are refused', (line, message) => {
  expect(() => parseOptions(line.split(' '))).toThrow(message);
});

describe('the model of versions', () => {
  const listing = (...ids: string[]) => ids.map((id) => ({ key: 'k', id }) as S3Version);
  let [versions, nowMs] = [new Versions(() => 0), 0];
  beforeEach(() => {
    versions = new Versions(() => ++nowMs);
    for (const id of ['a', 'b']) versions.added('k', id);
  });

  it('refuses other bytes under an ID, a lost version, and one that has returned', () => {
    versions.saw('k', 'a', Buffer.from('one'));
    expect(() => versions.saw('k', 'a', Buffer.from('two'))).toThrow('other bytes');
    expect(() => versions.settle(listing('a'))).toThrow('lost the version b');
    versions.deleting('b')();
    expect(() => versions.settle(listing('a', 'b'))).toThrow('has returned');
  });

  it('lets a rollback undo only what has followed its snapshot, and only in its round', () => {
    const snapshotMs = ++nowMs;
    versions.deleting('b')();
    versions.added('k', 'c');
    versions.rollingBack(snapshotMs);
    expect(() => versions.settle(listing('b'))).toThrow('lost the version a');
    versions.settle(listing('a', 'b'));
    expect(() => versions.settle(listing('a'))).toThrow('lost the version b');
    expect(() => versions.settle(listing('a', 'b', 'c'))).toThrow('has returned');
  });
});
