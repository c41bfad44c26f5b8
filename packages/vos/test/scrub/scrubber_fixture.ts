import { SCRUB_METRICS, Scrubber } from '../../src/scrub/index.js';
import { FakeSource, FakeTime } from './fake_source.js';

/** A scrubber on a fake source and a fake clock. */
export function start(settings: Partial<FakeSource> = {}) {
  const source = Object.assign(new FakeSource(), settings);
  const time = new FakeTime();
  const scrubber = new Scrubber({ source, clock: time, sleep: time.sleep });
  return { source, time, scrubber, container: source.first };
}

export const metrics = (scrubber: Scrubber) =>
  Object.fromEntries(SCRUB_METRICS.map(({ path, value }) => [path, value(scrubber.statistics)]));
