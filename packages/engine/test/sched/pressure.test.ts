import { pressureOf } from '../../src/sched/pressure.js';

const tier = (freeBytes: number, totalBytes = 1000, systemBytes = 0) => ({ totalBytes, freeBytes, systemBytes });

describe('space pressure', () => {
  it.each([
    [401, 0],
    [400, 1],
    [301, 1],
    [300, 2],
    [200, 3],
    [100, 4],
    [51, 4],
    [50, 5],
    [0, 5],
  ])('with %i of 1000 bytes free is %i', (free, level) => {
    expect(pressureOf([tier(free)]).level).toBe(level);
  });

  it('is that of the fullest tier, and a tier without space is none', () => {
    expect(pressureOf([tier(900), tier(250)]).level).toBe(2);
    expect(pressureOf([tier(900), tier(0, 0)]).level).toBe(0);
    expect(pressureOf([]).level).toBe(0);
  });

  it('does not count what is set aside for the system', () => {
    expect(pressureOf([tier(410, 1000, 30)]).level).toBe(1);
    expect(pressureOf([tier(20, 1000, 30)]).level).toBe(5);
  });
});
