import { Layers } from '../../src/umem/layers.js';
import { LiveSpace } from '../../src/value/extent/live_space.js';
import { MIB } from '../fixture.js';
import { overlaySteps } from '../umem/overlay_steps.js';
import { AKEY, DKEY, Rig } from './rig.js';

/** First index and length of write `i` of `count`. */
type Pattern = (i: number, count: number) => readonly [number, number];

const PATTERNS: Readonly<Record<string, Pattern>> = {
  'one extent': () => [0, 8],
  'two fields of an inode': (i) => (i === 0 ? [0, 88] : i % 2 === 0 ? [0, 4] : [36, 16]),
  'ever shorter extents': (i, count) => [0, count - i],
  'ever longer extents': (i) => [0, i + 1],
  'a sliding window': (i, count) => [i, count],
  'nested extents': (i, count) => [i, 2 * (count - i)],
  'small extents over wide ones': (i, count) => (i < count / 2 ? [0, count] : [2 * i - count, 2]),
};
const [FEW, MANY] = [200, 800];

/** Lookups, and rows that scans return from the index or from the cache of LIVE rows. */
let rows = 0;
const { peek, range } = Layers.prototype;
const { overlapping } = LiveSpace.prototype;
let unwatch: () => void;

beforeAll(() => {
  unwatch = overlaySteps.watch();
  Layers.prototype.peek = function (key) {
    rows++;
    return peek.call(this, key);
  };
  Layers.prototype.range = function* (wanted) {
    for (const entry of range.call(this, wanted)) {
      rows++;
      yield entry;
    }
  };
  LiveSpace.prototype.overlapping = function (...args) {
    const found = overlapping.apply(this, args);
    rows += found.length;
    return found;
  };
});

afterAll(() => {
  unwatch();
  Object.assign(Layers.prototype, { peek, range });
  Object.assign(LiveSpace.prototype, { overlapping });
});

async function visited(work: () => Promise<unknown>): Promise<number> {
  rows = overlaySteps.count = 0;
  await work();
  return rows + overlaySteps.count;
}

/** Rows visited by one more update and fetch, and by aggregation for each version. */
async function costs(name: string, count: number, upTo: 'all' | 'half' | 'a punch'): Promise<{ request: number; version: number }> {
  const rig = await Rig.create({ scmBytes: 256 * MIB, nvmeBytes: 0 });
  try {
    const expected = Buffer.alloc(2 * count, '.');
    const write = (i: number, [idx, length] = (PATTERNS[name] as Pattern)(i, count)): Promise<void> => {
      const text = String.fromCharCode(97 + (i % 26)).repeat(length);
      expected.write(text, idx);
      return rig.object.updateArray(BigInt(i + 1), DKEY, AKEY, idx, text);
    };
    await Promise.all(Array.from({ length: count - 1 }, (_, i) => write(i)));
    const request = await visited(() => Promise.all([write(count - 1), rig.object.fetchArray(BigInt(count), DKEY, AKEY, 0, 8)]));
    if (upTo === 'a punch') {
      await rig.object.punch(BigInt(count + 1), DKEY);
      expected.fill('.');
      await write(count + 1, [0, 1]);
    }
    const version = (await visited(() => rig.container.aggregate({ lo: 0n, hi: BigInt(upTo === 'half' ? count / 2 : count + 2) }))) / count;
    expect(await rig.object.fetchArray(BigInt(count + 2), DKEY, AKEY, 0, expected.length)).toBe(expected.toString());
    return { request, version };
  } finally {
    await rig.destroy();
  }
}

const cases = [
  ...Object.keys(PATTERNS).flatMap((name) => (['all', 'half'] as const).map((upTo) => [name, upTo] as const)),
  ...['one extent', 'two fields of an inode', 'ever longer extents'].map((name) => [name, 'a punch'] as const),
];

it.each(cases)('a hot array visits no more rows for each version at four times the depth: %s, aggregated up to %s', async (name, upTo) => {
  const [few, many] = [await costs(name, FEW, upTo), await costs(name, MANY, upTo)];
  expect(many.request).toBeLessThanOrEqual(few.request + 4);
  expect(many.version).toBeLessThan(1.5 * few.version + 10);
});
