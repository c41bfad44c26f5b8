import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import {
  assert,
  assertNever,
  AssertionError,
  Backoff,
  BinaryHeap,
  LruMap,
  RateLimit,
  seededRandom,
  unreachable,
  type Clock,
} from '../src/index.js';
import { setAssertionHandler } from '../src/internal.js';

describe('assert', () => {
  it('throws AssertionError with its message', () => {
    expect(() => assert(false, 'must hold')).toThrow(AssertionError);
    expect(() => assert(1 as unknown, 'holds')).not.toThrow();
    expect(() => unreachable('here')).toThrow('unreachable: here');
    expect(() => assertNever('x' as never)).toThrow('unexpected value: x');
  });

  it('calls the handler for each failure, until that is removed', () => {
    const seen: string[] = [];
    const checks = [() => assert(false, 'a'), () => unreachable('b'), () => assertNever('c' as never)];
    setAssertionHandler(({ message }) => seen.push(message));
    try {
      assert(true, 'holds');
      for (const check of checks) expect(check).toThrow(AssertionError);
    } finally {
      setAssertionHandler(undefined);
    }
    expect(() => assert(false, 'unseen')).toThrow(AssertionError);
    expect(seen).toEqual(['a', 'unreachable: b', 'unexpected value: c']);
  });
});

describe('LruMap', () => {
  it('drops the entry used longest ago', () => {
    const evicted: string[] = [];
    const map = new LruMap<string, number>(2, (key) => evicted.push(key));
    map.set('a', 1);
    map.set('b', 2);
    map.get('a');
    map.peek('b');
    map.set('c', 3);
    expect(evicted).toEqual(['b']);
    expect([...map.keys()]).toEqual(['a', 'c']);
    map.set('a', 9);
    map.delete('c');
    expect(map.size).toBe(1);
    expect(map.get('a')).toBe(9);
  });
});

describe('BinaryHeap', () => {
  const numbers = (): BinaryHeap<number> => new BinaryHeap((a, b) => a - b);

  it('gives nothing when it is empty', () => {
    const heap = numbers();
    expect([heap.size, heap.peek(), heap.pop()]).toEqual([0, undefined, undefined]);
    heap.push(1);
    expect([heap.pop(), heap.pop(), heap.size]).toEqual([1, undefined, 0]);
  });

  it('always yields the minimum after random insertions and removals, duplicates as well', () => {
    const random = seededRandom(3);
    const heap = numbers();
    let held: number[] = [];
    for (let i = 0; i < 3000; i++) {
      if (held.length > 0 && random.below(5) < 2) {
        const smallest = Math.min(...held);
        expect([heap.peek(), heap.pop()]).toEqual([smallest, smallest]);
        held.splice(held.indexOf(smallest), 1);
      } else {
        const value = random.below(50);
        heap.push(value);
        held.push(value);
      }
      expect(heap.size).toBe(held.length);
    }
    held = held.sort((a, b) => a - b);
    expect(Array.from(held, () => heap.pop())).toEqual(held);
  });
});

describe('Backoff', () => {
  const draw = (backoff: Backoff, count: number): number[] => Array.from({ length: count }, () => backoff.nextMs());

  it('begins without pauses and grows to its maximum', () => {
    const limits: number[] = [];
    const highest = { ...seededRandom(0), below: (bound: number) => (limits[limits.push(bound) - 1] as number) - 1 };
    const backoff = new Backoff({ zeros: 2, firstMs: 8, factor: 4, maxMs: 100 }, highest);
    expect(draw(backoff, 6)).toEqual([0, 0, 8, 32, 100, 100]);
    expect(limits).toEqual([9, 33, 101, 101]);
  });

  it('spreads pauses between none and the limit', () => {
    const pauses = draw(new Backoff({ zeros: 0, firstMs: 3, factor: 1, maxMs: 3 }, seededRandom(1)), 200);
    expect([...new Set(pauses)].sort()).toEqual([0, 1, 2, 3]);
  });

  it('needs something to grow from', () => {
    const good = { zeros: 0, firstMs: 1, factor: 2, maxMs: 8 };
    for (const bad of [
      { ...good, firstMs: 0 },
      { ...good, firstMs: 9 },
      { ...good, factor: 0.5 },
      { ...good, zeros: -1 },
    ]) {
      expect(() => new Backoff(bad)).toThrow(AssertionError);
    }
  });
});

describe('RateLimit', () => {
  it('lets one through per key and interval and counts the others', () => {
    let now = 0;
    const clock: Clock = { wallMs: () => now, monotonicMs: () => now, setTimer: () => ({ cancel: () => undefined }) };
    const limit = new RateLimit(1000, clock);
    const seen: [string, number][] = [];
    const hit = (key: string): void => limit.run(key, (suppressed) => seen.push([key, suppressed]));
    hit('a');
    hit('a');
    hit('a');
    hit('b');
    now = 1500;
    hit('a');
    expect(seen).toEqual([
      ['a', 0],
      ['b', 0],
      ['a', 2],
    ]);
  });
});

describe('seededRandom', () => {
  it('repeats itself for the same seed', () => {
    const draw = (seed: number): number[] => {
      const random = seededRandom(seed);
      return [random.next(), random.below(100), ...random.bytes(4)];
    };
    expect(draw(5)).toEqual(draw(5));
    expect(draw(5)).not.toEqual(draw(6));
  });
});

describe('loading', () => {
  it('does not load pino, prom-client or yaml before they are needed', () => {
    const url = new URL('../src/index.js', import.meta.url);
    const script = `import { getLogger, telemetry } from ${JSON.stringify(url.href)};
      import { createRequire } from 'node:module';
      getLogger('misc').error('x'); telemetry.counter('a').increment();
      console.log(Object.keys(createRequire(${JSON.stringify(fileURLToPath(url))}).cache).filter((k) => /pino|prom-client|yaml/.test(k)).length)`;
    const out = execFileSync(process.execPath, ['--input-type=module', '-e', script], {
      stdio: ['ignore', 'pipe', 'ignore'],
      // A runner that forces colours would colour the number.
      env: { ...process.env, FORCE_COLOR: '0' },
    });
    expect(out.toString().trim()).toBe('0');
  });
});
