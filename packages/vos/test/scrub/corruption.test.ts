import { DaosError } from '@daos/common';

import { ScrubMode } from '../../src/scrub/index.js';
import type { FakeContainer, FakeValue } from './fake_source.js';
import { metrics, start } from './scrubber_fixture.js';

describe('what the scrubber finds', () => {
  it('leaves clean values of every kind and record size readable, looking at each checksum', async () => {
    const { scrubber, container } = start();
    for (let type = 1; type <= 7; type++) {
      container.type = type;
      container.single(`sv ${type}`, 1);
      container.array(`array ${type}`, 1, 3, 100, 1);
      container.array(`records ${type}`, 1, 1, 10, 5);
      container.array(`large ${type}`, 1, 1, 3, 40);
      container.array(`end ${type}`, 1, (1n << 63n) - 20n, 20);
    }
    expect(await scrubber.run()).toBe('completed');
    for (const akey of ['sv', 'array', 'records', 'large', 'end']) expect(() => container.fetch(`${akey} 3`, 1)).not.toThrow();
    // 1, [3..102] in chunks of 16, [1..10] in chunks of 3 records, 3 records, 4 and 16 records
    expect(metrics(scrubber)).toMatchObject({ 'csums/current': 7 * (1 + 7 + 4 + 3 + 2), 'corruption/total': 0 });
  });

  it.each<[string, (c: FakeContainer) => FakeValue]>([
    ['a single value', (c) => c.single('bad', 1).damage(3)],
    ['an extent', (c) => c.array('bad', 1, 0, 32).damage()],
    ['the last record of an extent', (c) => c.array('bad', 1, 7, 100).damage(-1)],
    ['a record of three bytes', (c) => c.array('bad', 1, 7, 20, 3).damage(31)],
    ['a record larger than the chunk', (c) => c.array('bad', 1, 2, 4, 50).damage(199)],
    ['an extent at the end of the index space', (c) => c.array('bad', 1, (1n << 63n) - 20n, 20).damage(-1)],
    [
      'a value whose checksums are too few',
      (c) => {
        const value = c.array('bad', 1, 0, 32);
        Object.assign(value.checksums ?? {}, { bytes: value.checksums?.bytes.subarray(2) });
        return value;
      },
    ],
  ])('makes only the akey unreadable that holds corruption: %s', async (_name, damaged) => {
    const { source, scrubber, container } = start();
    container.single('before', 1);
    const bad = damaged(container);
    container.array('after', 1, 0, 32);
    expect(await scrubber.run()).toBe('completed');
    expect(() => container.fetch('bad', 1)).toThrow('DER_CSUM');
    expect(() => [container.fetch('before', 1), container.fetch('after', 1)]).not.toThrow();
    expect(source.events).toEqual([{ container: container.uuid, value: bad }]);
    expect(metrics(scrubber)).toMatchObject({ 'corruption/current': 1, 'corruption/total': 1 });
  });

  it('ends with a value at its first corrupted chunk', async () => {
    const { scrubber, container } = start();
    const value = container.array('a', 1, 0, 160).damage(20);
    await scrubber.run();
    expect(value.reads).toBe(2);
  });

  it('finds corruption that a later version covers: only the version that has it is unreadable', async () => {
    const { scrubber, container } = start();
    container.single('a', 1).damage();
    container.single('a', 2);
    container.single('b', 1);
    await scrubber.run();
    expect(() => container.fetch('a', 1)).toThrow('DER_CSUM');
    expect(container.fetch('a', 2)).toBe('value of a at 2');
    expect(container.fetch('b', 2)).toBe('value of b at 1');
  });

  it('finds in a later pass what was good in the one before', async () => {
    const { time, scrubber, container } = start();
    const value = container.single('a', 1);
    await scrubber.run();
    value.damage();
    time.nowMs += 100_000;
    await scrubber.run();
    expect(() => container.fetch('a', 1)).toThrow('DER_CSUM');
  });

  it('takes overlapping extents of different lengths for what they are', async () => {
    const { scrubber, container } = start();
    container.array('a', 1, 0, 100);
    container.array('a', 2, 5, 10);
    container.array('a', 3, 8, 61);
    await scrubber.run();
    expect(() => container.fetch('a', 3)).not.toThrow();
    expect(metrics(scrubber)).toMatchObject({ 'csums/total': 7 + 1 + 5, 'corruption/total': 0 });
  });

  it('does not read a value again that is known to be corrupted, and counts it once, in the first pass', async () => {
    const { time, scrubber, container } = start();
    const [known, fresh] = [container.single('a', 1).damage(), container.single('b', 1).damage()];
    known.isCorrupted = true;
    await scrubber.run();
    expect([known.reads, fresh.reads]).toEqual([0, 1]);
    expect(metrics(scrubber)).toMatchObject({ 'corruption/current': 1, 'corruption/total': 2 });
    time.nowMs += 100_000;
    await scrubber.run();
    expect(fresh.reads).toBe(1);
    expect(metrics(scrubber)).toMatchObject({ 'corruption/current': 0, 'corruption/total': 2 });
  });

  it('counts known corruption once also when the first pass takes two attempts', async () => {
    const { source, scrubber, container, time } = start();
    container.single('a', 1).isCorrupted = true;
    container.single('b', 1).damage();
    container.single('c', 1);
    time.during = () => {
      source.mode = ScrubMode.OFF;
    };
    expect(await scrubber.run()).toBe('ended');
    source.mode = ScrubMode.TIMED;
    time.during = () => {};
    await scrubber.run();
    expect(metrics(scrubber)['corruption/total']).toBe(2);
  });

  it('ignores a mismatch or failure of a value that was removed while it was looked at', async () => {
    const { source, scrubber, container } = start();
    const [damaged, failing] = [container.single('a', 1).damage(), container.single('b', 1)];
    failing.readError = new DaosError('IO', 'injected');
    for (const value of [damaged, failing]) value.stillThere = () => false;
    expect(await scrubber.run()).toBe('completed');
    expect([source.events.length, damaged.isCorrupted]).toEqual([0, false]);
  });

  it('goes on when values disappear while it yields', async () => {
    const { time, scrubber, container } = start();
    const values = [container.array('a', 1, 0, 64), container.single('b', 1).damage(), container.single('c', 1)];
    time.during = () => {
      for (const value of values.slice(0, 2)) value.isThere = false;
    };
    expect(await scrubber.run()).toBe('completed');
    expect(values.map(({ isCorrupted }) => isCorrupted)).toEqual([false, false, false]);
    expect(values[2]?.reads).toBe(1);
  });

  it('keeps a container from being destroyed during the pass', async () => {
    const { time, scrubber, container } = start();
    const last = container.array('a', 1, 0, 64);
    time.during = () => {
      expect(() => {
        container.destroy();
      }).toThrow('DER_BUSY');
    };
    expect(await scrubber.run()).toBe('completed');
    expect(last.reads).toBe(4);
    container.destroy();
  });

  it('counts a value that cannot be marked and goes on', async () => {
    const { scrubber, container } = start();
    container.single('a', 1).damage().markError = new DaosError('NOSPACE', 'injected');
    const second = container.single('b', 1).damage();
    expect(await scrubber.run()).toBe('completed');
    expect(second.isCorrupted).toBe(true);
    expect(metrics(scrubber)['corruption/current']).toBe(2);
  });
});

describe('the threshold of the scrubber', () => {
  it('drains the target once and ends with DER_SHUTDOWN, for good', async () => {
    const { source, scrubber, container } = start({ threshold: 4 });
    const values = Array.from({ length: 6 }, (_, i) => container.single(`akey ${i}`, 1).damage());
    await expect(scrubber.run()).rejects.toThrow('DER_SHUTDOWN');
    expect(source.drains).toBe(1);
    expect(values.map(({ isCorrupted }) => isCorrupted)).toEqual([true, true, true, true, false, false]);
    expect(container.references).toBe(0);
    await expect(scrubber.run()).rejects.toThrow('DER_SHUTDOWN');
    expect(source.drains).toBe(1);
  });

  it('counts over several passes', async () => {
    const { source, time, scrubber, container } = start({ threshold: 2 });
    container.single('a', 1).damage();
    const later = container.single('b', 1);
    await scrubber.run();
    later.damage();
    time.nowMs += 100_000;
    await expect(scrubber.run()).rejects.toThrow('DER_SHUTDOWN');
    expect(source.drains).toBe(1);
  });

  it('ends the scrubber also when the drain cannot be started', async () => {
    const { source, scrubber, container } = start({ threshold: 1, drainError: new DaosError('NOTLEADER', 'injected') });
    container.single('a', 1).damage();
    await expect(scrubber.run()).rejects.toThrow('DER_SHUTDOWN');
    expect(source.drains).toBe(1);
  });

  it('of 0 drains nothing, however much is corrupted', async () => {
    const { source, scrubber, container } = start({ threshold: 0 });
    for (let i = 0; i < 10; i++) container.single(`akey ${i}`, 1).damage();
    expect(await scrubber.run()).toBe('completed');
    expect([source.drains, source.events.length]).toEqual([0, 10]);
  });
});
