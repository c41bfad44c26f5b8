import { setImmediate as nextTurn } from 'node:timers/promises';

import { Semaphore, forEachLimit } from '../src/index.js';

describe('a semaphore', () => {
  it('admits waiters in order, and skips one whose signal has aborted', async () => {
    const [semaphore, controller, admitted] = [new Semaphore(1), new AbortController(), [] as string[]];
    await semaphore.acquire();
    const aborted = semaphore.acquire(controller.signal);
    const runs = ['a', 'b'].map((name) => semaphore.run(async () => void admitted.push(name)));
    controller.abort();
    await nextTurn();
    expect([await aborted, admitted]).toEqual([false, []]);
    semaphore.release();
    await Promise.all(runs);
    expect(admitted).toEqual(['a', 'b']);
  });

  it('may have no limit', async () => {
    const semaphore = new Semaphore(Infinity);
    expect(await Promise.all([1, 2].map((n) => semaphore.run(() => nextTurn(n))))).toEqual([1, 2]);
  });

  it('gets its permit back from work that fails', async () => {
    const semaphore = new Semaphore(1);
    await expect(semaphore.run(() => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
    expect(await Promise.race([semaphore.acquire(), nextTurn('blocked')])).toBe(true);
  });
});

describe('forEachLimit', () => {
  it('starts nothing after a failure, and throws it when the started work has ended', async () => {
    const ended: number[] = [];
    const work = async (item: number): Promise<void> => {
      await nextTurn();
      if (item === 0) throw new Error('first');
      await nextTurn();
      ended.push(item);
    };
    await expect(forEachLimit([0, 1, 2, 3, 4], 3, work)).rejects.toThrow('first');
    expect(ended).toEqual([1, 2]);
  });

  it('waits for the started work when the source of the items fails', async () => {
    function* items() {
      yield 1;
      throw new Error('source');
    }
    const ended: number[] = [];
    await expect(forEachLimit(items(), 2, async (item) => ended.push(await nextTurn(item)))).rejects.toThrow('source');
    expect(ended).toEqual([1]);
  });
});
