import { ecPerfProgram, encodingFigure, type EcPerfOptions } from '../src/ec_perf.js';

function options(args: string): EcPerfOptions {
  return ecPerfProgram()
    .exitOverride()
    .configureOutput({ writeErr: () => undefined })
    .parse(['node', 'ec_perf', ...args.split(' ').filter(Boolean)])
    .opts();
}

describe('ec_perf', () => {
  it('measures the encoding of whole stripes beside a copy in memory', async () => {
    const { name, opsPerSecond, mbPerSecond, reference, referenceOpsPerSecond = 0 } = await encodingFigure();
    expect([name, reference]).toEqual(['encoding of 4 cells of 131072 B', 'copy in memory']);
    expect(mbPerSecond).toBeCloseTo((opsPerSecond * 4 * 131_072) / 1e6);
    expect(referenceOpsPerSecond).toBeGreaterThan(0);
  });

  it('takes numbers of values and rounds', () => {
    expect(options('')).toMatchObject({ values: 32, rounds: 4, credits: 8 });
    expect(options('-n 64 -r 2 -C 16 --json')).toMatchObject({ values: 64, rounds: 2, credits: 16, json: true });
    expect(() => options('-n none')).toThrow();
  });
});
