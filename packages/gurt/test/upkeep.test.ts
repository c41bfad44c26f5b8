import { Upkeep } from '../src/index.js';
import { until } from '../src/testing/index.js';

const RETRY_MS = 20;

describe('upkeep', () => {
  it('runs once at a time; requests that come during a run make one more', async () => {
    let runs = 0;
    let atOnce = 0;
    const upkeep = new Upkeep(
      async () => {
        expect(++atOnce).toBe(1);
        await new Promise(setImmediate);
        atOnce--;
        runs++;
      },
      { retryMs: RETRY_MS, onFailure: fail },
    );
    upkeep.request();
    expect(runs).toBe(0);
    upkeep.start();
    for (let i = 0; i < 5; i++) upkeep.request();
    expect(upkeep.isIdle).toBe(false);
    await idle(upkeep);
    expect(runs).toBe(2);
  });

  it('runs again after a pause when it fails, and when something is left to do', async () => {
    const failures: unknown[] = [];
    const results = [() => false, () => fail('down'), () => undefined];
    const upkeep = new Upkeep(() => Promise.resolve().then(() => results.shift()?.()), {
      retryMs: RETRY_MS,
      onFailure: (error) => failures.push(error),
    });
    const startedAt = performance.now();
    upkeep.start();
    await idle(upkeep);
    expect(results).toEqual([]);
    expect(failures).toEqual([new Error('down')]);
    expect(performance.now() - startedAt).toBeGreaterThan(2 * RETRY_MS - 2);
  });

  it('does not wait for the pause to end when it is requested', async () => {
    let runs = 0;
    const upkeep = new Upkeep(() => Promise.resolve(++runs > 1), { retryMs: 60_000, onFailure: fail });
    upkeep.start();
    await new Promise(setImmediate);
    upkeep.request();
    await idle(upkeep);
    expect(runs).toBe(2);
  });

  it('stops after the run that is under way, and can start again', async () => {
    let runs = 0;
    const upkeep = new Upkeep(() => Promise.resolve(++runs < 0), { retryMs: 1, onFailure: fail });
    upkeep.start();
    await upkeep.stop();
    upkeep.request();
    await new Promise((resolve) => setTimeout(resolve, 10));
    expect(runs).toBe(1);
    upkeep.start();
    await upkeep.stop();
    expect(runs).toBe(2);
  });
});

function fail(reason: unknown): never {
  throw new Error(String(reason));
}

async function idle(upkeep: Upkeep): Promise<void> {
  await until(() => upkeep.isIdle, 1);
}
