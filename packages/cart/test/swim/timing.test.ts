import { SWIM_DEFAULTS } from '../../src/swim/parameters.js';
import { SwimTiming } from '../../src/swim/timing.js';

it('SWIM timeouts that glitches have doubled are halved by each 1,000 messages without one, down to their settings', () => {
  const timing = new SwimTiming(SWIM_DEFAULTS);
  const after = (glitches: number, good: number) => {
    for (let i = 0; i < glitches; i++) timing.glitch();
    for (let i = 0; i < good; i++) timing.good();
    return [timing.periodMs, timing.suspectTimeoutMs, timing.pingTimeoutMs];
  };
  expect(after(22, 0)).toEqual([4000, 80_000, 3600]);
  expect(after(1, 1000)).toEqual([4000, 80_000, 3600]);
  expect(after(0, 1000)).toEqual([2000, 40_000, 1800]);
  expect(after(0, 5000)).toEqual([1000, 20_000, 900]);
});
