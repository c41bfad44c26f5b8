import { ChecksumType, DaosError } from '@daos/common';

import { ScrubMode, scrubLoop, scrubWaitMs } from '../../src/scrub/index.js';
import { FakeContainer, FakeSource } from './fake_source.js';
import { metrics, start } from './scrubber_fixture.js';

describe('the pace of the scrubber', () => {
  it.each([
    // duration ms, periods, index, elapsed ms, wait ms
    [10_000, 10, 0, 0, 1000],
    [10_000, 10, 0, 500, 500],
    [10_000, 10, 0, 1000, 0],
    [10_000, 10, 0, 1500, 0],
    [10_000, 10, 1, 1500, 500],
    [10_000, 5, 0, 0, 2000],
    [10_000, 5, 0, 250, 1750],
    [10_000, 5, 1, 250, 3750],
    [10_000, 5, 6, 0, 10_000],
    [10_000, 5, 100, 0, 10_000],
    [0, 0, 0, 0, 0],
    [10_000, 0, 3, 0, 0],
    [10_000, 11, 0, 0.000_001, 908],
  ])('spreads %d ms over %d periods: in period %d after %d ms it waits %d ms', (durationMs, periods, index, elapsedMs, waitMs) => {
    expect(scrubWaitMs(durationMs, periods, index, elapsedMs)).toBe(waitMs);
  });

  it('spreads as many checksums as the last pass had over the frequency, in naps of at most a second', async () => {
    const { source, time, scrubber, container } = start({ freqSeconds: 100 });
    const readMs: number[] = [];
    for (let i = 0; i < 10; i++) {
      const value = container.single(`akey ${i}`, 1);
      value.read = (from, length) => {
        readMs.push(time.nowMs);
        return Promise.resolve(value.data.subarray(from, from + length));
      };
    }
    await scrubber.run();
    expect(time.nowMs).toBe(0);
    time.nowMs = 100_000;
    await scrubber.run();
    expect(readMs.slice(10)).toEqual([100, 110, 120, 130, 140, 150, 160, 170, 180, 190].map((s) => s * 1000));
    expect(time.nowMs).toBe(200_000);
    expect(Math.max(...time.naps)).toBe(1000);
    source.mode = ScrubMode.LAZY;
    await scrubber.run();
    expect(time.nowMs).toBe(200_000);
  });

  it('ends the wait for the next checksum when scrubbing is switched off', async () => {
    const { source, time, scrubber, container } = start();
    container.single('a', 1);
    container.single('b', 1);
    await scrubber.run();
    time.nowMs = 100_000;
    time.during = () => {
      if (time.nowMs > 120_000) source.mode = ScrubMode.OFF;
    };
    expect(await scrubber.run()).toBe('ended');
    expect(time.nowMs).toBe(121_000);
  });
});

describe('a pass of the scrubber', () => {
  it('is not made while scrubbing is off, has no frequency, or the pool stops', async () => {
    for (const settings of [{ mode: ScrubMode.OFF }, { freqSeconds: 0 }, { stopping: true }]) {
      const { scrubber, container } = start(settings);
      const value = container.single('a', 1);
      expect(await scrubber.run()).toBe('idle');
      expect(value.reads).toBe(0);
    }
  });

  it('is made again when the frequency has passed since the start of the last one', async () => {
    const { time, scrubber, container } = start({ freqSeconds: 10 });
    container.single('a', 1);
    expect(await scrubber.run()).toBe('completed');
    time.nowMs += 9_500;
    expect(await scrubber.run()).toBe('idle');
    expect(metrics(scrubber)['next_tree_scrub']).toBe(0);
    time.nowMs += 500;
    expect(await scrubber.run()).toBe('completed');
  });

  it('does not begin on a busy target in lazy mode: corrupted data stay readable until it is idle', async () => {
    const { source, time, scrubber, container } = start({ mode: ScrubMode.LAZY, idle: false });
    container.single('a', 1).damage();
    expect(await scrubber.run()).toBe('idle');
    time.nowMs = 7000;
    expect(await scrubber.run()).toBe('idle');
    expect(metrics(scrubber)['busy_time']).toBe(7);
    expect(() => container.fetch('a', 1)).not.toThrow();
    source.idle = true;
    expect(await scrubber.run()).toBe('completed');
    expect(metrics(scrubber)['busy_time']).toBe(0);
    expect(() => container.fetch('a', 1)).toThrow('DER_CSUM');
  });

  it('waits for its first time until every container has loaded its properties', async () => {
    const { source, time, scrubber, container } = start({ loaded: false });
    const value = container.single('a', 1);
    time.during = () => {
      if (time.nowMs >= 2000) source.loaded = true;
    };
    expect(await scrubber.run()).toBe('completed');
    expect(time.naps.slice(0, 4)).toEqual([500, 500, 500, 500]);
    expect(value.reads).toBe(1);
    source.loaded = false;
    time.nowMs += 100_000;
    expect(await scrubber.run()).toBe('completed');
  });

  it('gives up waiting for the containers when the pool stops', async () => {
    const { source, time, scrubber } = start({ loaded: false });
    time.during = () => {
      source.stopping = time.nowMs >= 1000;
    };
    expect(await scrubber.run()).toBe('ended');
  });

  it('passes over containers without checksums, values without checksums and holes', async () => {
    const { source, time, scrubber, container } = start();
    const other = new FakeContainer();
    source.all.push(other);
    container.type = ChecksumType.OFF;
    const values = [container.single('a', 1)];
    for (let i = 0; i < 600; i++) {
      const value = other.single(`b ${i}`, 1);
      value.checksums = undefined;
      values.push(value);
    }
    values.push(other.array('hole', 1, 0, 8, 0));
    expect(await scrubber.run()).toBe('completed');
    expect(values.filter(({ reads }) => reads > 0)).toEqual([]);
    expect(time.naps).toEqual([0, 0]);
    expect(container.references + other.references).toBe(0);
  });

  it('ends when scrubbing is switched off, without counting as complete', async () => {
    const { source, time, scrubber, container } = start();
    const values = [container.single('a', 1), container.single('b', 1)];
    time.during = () => {
      source.mode = ScrubMode.OFF;
    };
    expect(await scrubber.run()).toBe('ended');
    expect(values.map(({ reads }) => reads)).toEqual([1, 0]);
    expect(metrics(scrubber)).toMatchObject({ scrubs_completed: 0, 'csums/prev': 0, 'csums/total': 1 });
    source.mode = ScrubMode.TIMED;
    time.during = () => {};
    expect(await scrubber.run()).toBe('completed');
  });

  it('goes on when the mode changes to timed while it waits for an idle target', async () => {
    const { source, time, scrubber, container } = start({ mode: ScrubMode.LAZY });
    const values = [container.single('a', 1), container.single('b', 1)];
    time.during = () => {
      source.idle = false;
      if (time.nowMs >= 5000) source.mode = ScrubMode.TIMED;
    };
    expect(await scrubber.run()).toBe('completed');
    expect(time.nowMs).toBe(5000);
    expect(values.map(({ reads }) => reads)).toEqual([1, 1]);
  });

  it('leaves a container that stops, quietly, and goes on with the next', async () => {
    const { source, time, scrubber, container } = start();
    const values = [container.array('a', 1, 0, 40), container.single('b', 1)];
    const other = new FakeContainer();
    source.all.push(other);
    const next = other.single('c', 1);
    time.during = () => {
      container.isStopping = true;
    };
    expect(await scrubber.run()).toBe('completed');
    expect([...values, next].map(({ reads }) => reads)).toEqual([1, 0, 1]);
  });

  it('takes a failure for no failure when the container stops meanwhile', async () => {
    for (const isStopping of [true, false]) {
      const { source, scrubber, container } = start();
      container.single('a', 1);
      const opened = source.openContainer(container.uuid);
      if (!opened) throw new Error('no container');
      const objects = () => {
        container.isStopping = isStopping;
        throw new DaosError('NONEXIST', 'injected');
      };
      source.openContainer = (uuid) => (uuid === container.uuid ? { ...opened, objects } : undefined);
      const outcome = await scrubber.run().catch((error: unknown) => String(error));
      expect(outcome).toMatch(isStopping ? /^completed$/ : /DER_NONEXIST/);
      expect(container.references).toBe(0);
    }
  });

  it('passes over an object with an operation in progress', async () => {
    const { scrubber, container } = start();
    container.single('a', 1, 'value', 1n);
    const [inside, behind] = [container.single('b', 1, 'value', 2n), container.single('c', 1, 'value', 3n)];
    container.failing.set(1n, new DaosError('INPROGRESS', 'injected'));
    inside.readError = new DaosError('INPROGRESS', 'injected');
    expect(await scrubber.run()).toBe('completed');
    expect(behind.reads).toBe(1);
  });

  it('goes on after a value that cannot be read, and then fails with that error', async () => {
    const { scrubber, container } = start();
    const [bad, good] = [container.single('a', 1), container.single('b', 1).damage()];
    bad.readError = new DaosError('NVME_IO', 'injected');
    await expect(scrubber.run()).rejects.toThrow(/DER_NVME_IO.*injected/);
    expect([bad.isCorrupted, good.isCorrupted]).toEqual([false, true]);
    expect(await scrubber.run()).toBe('idle');
  });

  it('gives the container back when the listing of an object fails', async () => {
    const { scrubber, container } = start();
    container.single('a', 1);
    container.failing.set(1n, new DaosError('IO', 'injected'));
    await expect(scrubber.run()).rejects.toThrow('DER_IO');
    expect(container.references).toBe(0);
  });

  it('is one at a time', async () => {
    const { scrubber, container } = start();
    container.single('a', 1);
    const running = scrubber.run();
    await expect(scrubber.run()).rejects.toThrow('DER_BUSY');
    expect(await running).toBe('completed');
  });
});

describe('the statistics of the scrubber', () => {
  it('tell of this pass, the one before and all', async () => {
    const { time, scrubber, container } = start({ freqSeconds: 10 });
    container.single('a', 1, '12345');
    container.array('b', 1, 0, 32);
    time.nowMs = 5000;
    await scrubber.run();
    const second = container.single('c', 1, '123').damage();
    time.nowMs += 10_000;
    await scrubber.run();
    expect(second.isCorrupted).toBe(true);
    expect(metrics(scrubber)).toEqual({
      scrubs_completed: 2,
      scrubber_started: 1_700_000_015,
      next_csum_scrub: 0,
      next_tree_scrub: 0,
      busy_time: 0,
      prev_duration: 10_000_000,
      'csums/current': 4,
      'csums/prev': 4,
      'csums/total': 7,
      'bytes_scrubbed/current': 40,
      'bytes_scrubbed/prev': 40,
      'bytes_scrubbed/total': 77,
      'corruption/current': 1,
      'corruption/total': 1,
      'repaired/current': 0,
      'repaired/total': 0,
    });
  });
});

describe('the loop of the scrubber', () => {
  it('looks every second, rests a minute after a failure, and ends when the pool stops', async () => {
    const { source, time, scrubber } = start();
    const looks: number[] = [];
    const { containers } = FakeSource.prototype;
    source.containers = () => {
      looks.push(time.nowMs);
      if (looks.length <= 2) throw new DaosError('IO', 'injected');
      return containers.call(source);
    };
    time.during = () => {
      source.stopping = time.nowMs >= 130_500;
    };
    await scrubLoop(scrubber, { source, sleep: time.sleep });
    expect(looks).toEqual([0, 60_000, 120_000]);
    expect(time.nowMs).toBe(131_000);
    expect(time.naps.every((ms) => ms <= 1000)).toBe(true);
  });

  it('does not take a pass that a stopping engine cancels for a failure', async () => {
    const { source, time, scrubber } = start();
    const looks: number[] = [];
    source.containers = () => {
      source.stopping = looks.push(time.nowMs) === 2;
      throw new DaosError('CANCELED', 'injected');
    };
    await scrubLoop(scrubber, { source, sleep: time.sleep });
    expect(looks).toEqual([0, 1000]);
  });

  it('ends when the threshold was reached', async () => {
    const { source, time, scrubber, container } = start({ threshold: 1 });
    container.single('a', 1).damage();
    await scrubLoop(scrubber, { source, sleep: time.sleep });
    expect([source.drains, time.nowMs]).toEqual([1, 0]);
  });
});

describe('the schedule of the scrubber', () => {
  it('does not repeat a lazy pass after a restart before it is due, but makes one when the mode changes', async () => {
    let recorded: number | undefined;
    const persistent = {
      mode: ScrubMode.LAZY,
      freqSeconds: 100,
      lastPassWallMs: () => recorded,
      recordPass: (ms: number) => (recorded = ms),
    };
    const first = start(persistent);
    first.container.single('akey', 1);
    expect(await first.scrubber.run()).toBe('completed');
    const { source, time, scrubber } = start(persistent);
    time.nowMs = 99_000;
    expect(await scrubber.run()).toBe('idle');
    time.nowMs = 100_000;
    expect([await scrubber.run(), await scrubber.run()]).toEqual(['completed', 'idle']);
    source.mode = ScrubMode.TIMED;
    expect([await scrubber.run(), await scrubber.run()]).toEqual(['completed', 'idle']);
  });
});
