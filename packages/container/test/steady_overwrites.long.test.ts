import { ReqType, XstreamScheduler, type SchedRequest } from '@daos/engine';
import { seededRandom, type Clock } from '@daos/gurt';

import { BusyShard, KIB, MIB } from './busy_shard.js';

const CHUNKS = 32;
const HOT_CHUNKS = 8;
const WRITE_BYTES = 16 * KIB;
const WRITES_PER_SECOND = 6;
const PERIOD_SECONDS = 1200;

interface Period {
  usedBytesMax: number;
  piecesMax: number;
  rewrittenBytes: number;
  busyMs: number;
}

/** An hour of random overwrites in three periods. A slice of aggregation takes `sliceMs` of virtual time. */
async function overwriteForAnHour(sliceMs: number): Promise<[Period, Period, Period]> {
  const random = seededRandom(1);
  const periods = Array.from({ length: 3 }, (): Period => ({ usedBytesMax: 0, piecesMax: 0, rewrittenBytes: 0, busyMs: 0 }));
  const current = (): Period | undefined => periods[Math.floor(second / PERIOD_SECONDS)];
  let turns!: SchedRequest;
  let second = 0;
  let rewrittenBytes = 0;
  const clock: Clock = {
    wallMs: () => shard.nowMs,
    monotonicMs: () => shard.nowMs,
    setTimer: (delayMs, callback) => {
      queueMicrotask(() => void runClient(delayMs).then(callback));
      return { cancel: () => undefined };
    },
  };
  const shard: BusyShard = new BusyShard(() => {
    turns = new XstreamScheduler({ target: 0, clock, environment: {}, load: { isIdle: () => false } }).request({ type: ReqType.GC });
    const pace = turns.pace.bind(turns);
    turns.pace = async (lag) => {
      const period = current();
      if (period) period.busyMs += sliceMs;
      await runClient(sliceMs);
      await pace(lag);
    };
    return { turns, reclaim: () => (current() ? 'lazy' : 'disabled') };
  });
  const startMs = shard.nowMs;
  const overwrite = (): Promise<void> =>
    shard.write(random.below(random.below(20) > 0 ? HOT_CHUNKS : CHUNKS), random.below(MIB / WRITE_BYTES) * WRITE_BYTES, WRITE_BYTES);

  async function runClient(ms: number): Promise<void> {
    shard.nowMs += ms;
    for (let period = current(); period && startMs + 1000 * second < shard.nowMs; second++, period = current()) {
      await Promise.all(Array.from({ length: WRITES_PER_SECOND }, overwrite));
      period.usedBytesMax = Math.max(period.usedBytesMax, shard.usedBytes);
      period.rewrittenBytes += shard.rewrittenBytes - rewrittenBytes;
      ({ rewrittenBytes } = shard);
      if (second % 20 > 0) continue;
      period.piecesMax = Math.max(period.piecesMax, (await shard.read(HOT_CHUNKS + random.below(CHUNKS - HOT_CHUNKS))).length);
    }
  }

  await shard.create();
  try {
    for (let chunk = 0; chunk < CHUNKS; chunk++) await shard.write(chunk, 0, MIB);
    while (current()) {
      await shard.aggregator.round();
      await turns.sleep(2000);
    }
  } finally {
    await shard.destroy();
  }
  return periods as [Period, Period, Period];
}

describe('an hour of overwrites, ten times the size of the file', () => {
  it.each([
    { when: 'within the usual share', sliceMs: 30, share: { min: 0, max: 0.05 }, usedMibMax: 72 },
    { when: 'on a target that needs a larger share', sliceMs: 200, share: { min: 0.05, max: 0.3 }, usedMibMax: 128 },
  ])('levels off in space and in the cost of reads and writes $when', async ({ sliceMs, share, usedMibMax }) => {
    const [, middle, last] = await overwriteForAnHour(sliceMs);
    for (const cost of ['usedBytesMax', 'piecesMax', 'rewrittenBytes', 'busyMs'] as const)
      expect(last[cost]).toBeLessThan(1.25 * middle[cost]);
    expect(last.usedBytesMax).toBeLessThan(usedMibMax * MIB);
    expect(last.rewrittenBytes).toBeLessThan(PERIOD_SECONDS * WRITES_PER_SECOND * WRITE_BYTES);
    expect(last.busyMs / 1000 / PERIOD_SECONDS).toBeGreaterThan(share.min);
    expect(last.busyMs / 1000 / PERIOD_SECONDS).toBeLessThan(share.max);
  });
});
