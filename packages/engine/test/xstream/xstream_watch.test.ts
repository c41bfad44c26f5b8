import { Heartbeats } from '../../src/xstream/heartbeat.js';
import { beatPeriodMs, watchSettings, XstreamWatch, type WatchEvent } from '../../src/xstream/xstream_watch.js';

const PERIOD_MS = 1000;

describe('the watch over xstreams', () => {
  const settings = { unitRuntimeMaxMs: 32, watchesAll: false, inactiveMaxMs: 10_000, kills: true };
  let beats: Heartbeats;
  let watch: XstreamWatch;
  let now: number;

  beforeEach(() => {
    beats = Heartbeats.create(2);
    watch = new XstreamWatch(beats, settings);
    now = 5;
    watch.check(now);
  });

  /** Lets so many ms pass, in which the listed threads beat each time. */
  const pass = (ms: number, alive: readonly number[]): WatchEvent[] => {
    const events: WatchEvent[] = [];
    for (const end = now + ms; now < end;) {
      now += PERIOD_MS;
      for (const index of alive) beats.beat(index);
      events.push(...watch.check(now));
    }
    return events;
  };

  it('finds nothing while all beat', () => {
    expect(pass(60_000, [0, 1, 2])).toEqual([]);
  });

  it('finds an xstream stuck that makes no progress, once', () => {
    expect(pass(10_000, [0, 1])).toEqual([]);
    expect(pass(10_000, [0, 1])).toEqual([{ index: 2, ms: expect.any(Number) }]);
    pass(PERIOD_MS, [0, 1, 2]);
    expect(pass(12_000, [0, 1])).toMatchObject([{ index: 2 }]);
  });

  it('finds nobody stuck when all were suspended together', () => {
    now += 3_600_000;
    expect(watch.check(now)).toEqual([]);
    expect(pass(1000, [0, 1, 2])).toEqual([]);
  });

  it('finds nothing when it is switched off', () => {
    watch = new XstreamWatch(beats, { ...settings, unitRuntimeMaxMs: 0, inactiveMaxMs: 0 });
    expect(pass(60_000, [])).toEqual([]);
    expect(pass(PERIOD_MS, [0, 1, 2])).toEqual([]);
  });

  it('is set by the environment', () => {
    expect(watchSettings({})).toEqual({ unitRuntimeMaxMs: 32, watchesAll: false, inactiveMaxMs: 300_000, kills: true });
    expect(
      watchSettings({
        DAOS_SCHED_UNIT_RUNTIME_MAX: '0',
        DAOS_SCHED_WATCHDOG_ALL: '1',
        DAOS_SCHED_INACTIVE_MAX: '5000',
        DAOS_SCHED_MONITOR_KILL: '0',
      }),
    ).toEqual({ unitRuntimeMaxMs: 0, watchesAll: true, inactiveMaxMs: 5000, kills: false });
    expect(() => watchSettings({ DAOS_SCHED_INACTIVE_MAX: '5s' })).toThrow(expect.objectContaining({ der: 'INVAL' }) as Error);
  });

  it('wakes a thread every 10 s by default, and more often only for a lower limit', () => {
    expect([watchSettings({}), settings, { ...settings, inactiveMaxMs: 0 }].map(beatPeriodMs)).toEqual([10_000, 1000, 10_000]);
  });
});
