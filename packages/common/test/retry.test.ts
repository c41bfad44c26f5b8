import { ManualClock } from '@daos/gurt/testing';

import { DaosError, isTransient, isUnreachable, pause, retrying } from '@daos/common';

const everyMs = (ms: number) => ({ nextMs: () => ms });
const turns = () => new Promise((resolve) => setImmediate(resolve));

describe('trying again', () => {
  let clock: ManualClock;
  let tries: number[];
  const failing =
    (...failures: Error[]) =>
    async (leftMs: number) => {
      tries.push(leftMs);
      const failure = failures[tries.length - 1];
      if (failure) throw failure;
      return 'done';
    };

  beforeEach(() => {
    clock = new ManualClock();
    tries = [];
  });

  it('ends with the first success, and each try hears how much time is left', async () => {
    const result = retrying({ clock, pauses: everyMs(100), timeoutMs: 1000 }, failing(new DaosError('HG'), new DaosError('BUSY')));
    for (let i = 0; i < 2; i++) {
      await turns();
      clock.advance(100);
    }
    await expect(result).resolves.toBe('done');
    expect(tries).toEqual([1000, 900, 800]);
  });

  it('throws at once what does not pass', async () => {
    await expect(retrying({ clock, pauses: everyMs(100) }, failing(new DaosError('NO_PERM')))).rejects.toThrow('DER_NO_PERM');
    expect(tries).toHaveLength(1);
  });

  it('throws the last failure when the next try would come too late', async () => {
    const result = retrying(
      { clock, pauses: everyMs(100), timeoutMs: 150 },
      failing(new DaosError('HG'), new DaosError('UNREACH'), new DaosError('OOG')),
    );
    const thrown = expect(result).rejects.toThrow('DER_UNREACH');
    await turns();
    clock.advance(100);
    await thrown;
  });

  it('keeps the reason of the retries when the deadline cuts the last attempt short', async () => {
    const failures = [new DaosError('UNREACH', 'rank 1 is down'), new DaosError('TIMEDOUT', 'no reply within 50 ms')];
    const result = retrying({ clock, pauses: everyMs(100), timeoutMs: 150 }, failing(...failures));
    const thrown = expect(result).rejects.toMatchObject({
      der: 'TIMEDOUT',
      detail: 'no reply within 50 ms; an earlier attempt failed with DER_UNREACH(-1006): rank 1 is down',
    });
    await turns();
    clock.advance(100);
    await thrown;
  });

  it('throws the last failure after the last try', async () => {
    await expect(retrying({ clock, pauses: everyMs(0), triesMax: 1 }, failing(new DaosError('HG')))).rejects.toThrow('DER_HG');
  });

  it('ends a pause with DER_CANCELED when the signal aborts', async () => {
    const abort = new AbortController();
    const result = retrying({ clock, pauses: everyMs(100), signal: abort.signal }, failing(new DaosError('HG')));
    const thrown = expect(result).rejects.toThrow('DER_CANCELED');
    await turns();
    abort.abort();
    await thrown;
    expect(clock.pendingMs).toEqual([]);
  });

  it('does not try again when the caller has closed during the pause', async () => {
    let isOver = false;
    const result = retrying({ clock, pauses: everyMs(100), isOver: () => isOver }, failing(new DaosError('HG')));
    const thrown = expect(result).rejects.toThrow('DER_HG');
    await turns();
    isOver = true;
    clock.advance(100);
    await thrown;
    expect(tries).toHaveLength(1);
  });
});

it('a pause does not begin when the signal has aborted', async () => {
  await expect(pause(60_000, AbortSignal.abort())).resolves.toBeUndefined();
});

it('a peer that is busy can be reached', () => {
  const busy = new DaosError('BUSY');
  expect([isUnreachable(busy), isTransient(busy)]).toEqual([false, true]);
  expect([isUnreachable(new DaosError('TIMEDOUT')), isTransient(new DaosError('TIMEDOUT'))]).toEqual([true, true]);
  expect(isTransient(new DaosError('NONEXIST'))).toBe(false);
});
