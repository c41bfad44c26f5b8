import { Crowd } from '../src/connection/crowd.js';

function after(callsUnderWay: readonly number[]): Crowd {
  const crowd = new Crowd();
  for (const calls of callsUnderWay) crowd.isHalf(1, calls);
  return crowd;
}

describe('the frames of a connection', () => {
  it.each([
    ['alone', 1],
    ['beside a long poll', 2],
  ])('leave at once while calls come one at a time, %s', (_, calls) => {
    const steady = new Array<number>(9).fill(calls);
    expect(after(steady).isAlone).toBe(true);
    expect(after([...steady, calls + 1]).isAlone).toBe(false);
  });

  it('wait for each other while calls come in pairs', () => {
    expect(after(Array.from({ length: 21 }, (_, i) => 1 + (i % 2))).isAlone).toBe(false);
  });
});
