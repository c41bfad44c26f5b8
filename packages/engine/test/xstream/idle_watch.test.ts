import { IdleWatch } from '../../src/xstream/idle_watch.js';

describe('an idle watch', () => {
  it('finds a thread idle when no request came in for a second', () => {
    const xs = { requestCount: 5 };
    let now = 0;
    const watch = new IdleWatch(xs, () => now);
    expect(watch.isIdle()).toBe(false);
    now = 1000;
    expect(watch.isIdle()).toBe(true);
    xs.requestCount += 100;
    now = 1500;
    expect(watch.isIdle()).toBe(false);
    now = 2499;
    expect(watch.isIdle()).toBe(false);
    now = 2500;
    expect(watch.isIdle()).toBe(true);
  });

  it.each([
    { perSecond: 4, askedEveryMs: 2000, isIdle: true },
    { perSecond: 4, askedEveryMs: 5, isIdle: true },
    { perSecond: 30, askedEveryMs: 2000, isIdle: false },
    { perSecond: 30, askedEveryMs: 5, isIdle: false },
  ])('finds $perSecond requests a second idle: $isIdle, if asked every $askedEveryMs ms', ({ perSecond, askedEveryMs, isIdle }) => {
    const xs = { requestCount: 0 };
    let now = 0;
    const watch = new IdleWatch(xs, () => now);
    const answers = new Set<boolean>();
    for (now = 2000; now < 10_000; now += askedEveryMs) {
      xs.requestCount = Math.floor((now * perSecond) / 1000);
      answers.add(watch.isIdle());
    }
    expect([...answers]).toEqual([isIdle]);
  });
});
