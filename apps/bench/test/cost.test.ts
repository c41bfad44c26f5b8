import { REDUNDANCIES, WORKLOADS } from '../src/cost/catalog.js';
import { costChart } from '../src/cost/cost_chart.js';
import { costRecord, parseCostRecords } from '../src/cost/cost_record.js';
import { costMarkdown, costTable } from '../src/cost/cost_table.js';
import type { Measurement } from '../src/cost/peer.js';
import { serialRoundTrips, type FrameEvent } from '../src/cost/round_trips.js';
import { costProgram, measureCosts, type CostOptions } from '../src/cost_perf.js';

/** Steps such as `client sends a` and `leader gets a`, one nanosecond apart. */
function trace(steps: string): FrameEvent[] {
  return steps.split(/,\s*/).map((step, i) => {
    const [thread = '', verb, frame = ''] = step.split(' ');
    return { thread, isSent: verb === 'sends', frame, atNs: BigInt(i) };
  });
}

function options(args: string): CostOptions {
  return costProgram()
    .exitOverride()
    .configureOutput({ writeErr: () => undefined })
    .parse(['node', 'cost_perf', ...args.split(' ')])
    .opts();
}

describe('serial round trips', () => {
  const roundTrips = (steps: string, fromNs = 0n) => serialRoundTrips(trace(steps).reverse(), 'client', fromNs, 100n);

  it('count parallel calls once, and consecutive calls each', () => {
    const parallel = 'client sends a, client sends b, x gets a, x sends A, client gets A, y gets b, y sends B, client gets B';
    const consecutive = 'client sends a, x gets a, x sends A, client gets A, client sends b, y gets b, y sends B, client gets B';
    expect([roundTrips(parallel), roundTrips(consecutive)]).toEqual([1, 2]);
  });

  it('include a forwarded call only if the reply to the client follows it', () => {
    const forwarded = 'client sends a, x gets a, x sends b, y gets b, y sends B';
    expect(roundTrips(`${forwarded}, x gets B, x sends A, client gets A`)).toBe(2);
    expect(roundTrips(`${forwarded}, x sends A, x gets B, client gets A`)).toBe(1);
  });

  it('ignore frames that the client did not cause within the interval', () => {
    const steps = 'client sends old, client sends a, y gets old, y sends b, x gets a, x gets b, x sends A, client gets A';
    expect([roundTrips(steps), roundTrips(steps, 1n)]).toEqual([1.5, 1]);
  });
});

describe('a cost record', () => {
  const recordOf = (peer: 'daos' | 'rados', measurement: Measurement) =>
    costRecord(peer, REDUNDANCIES[1]!, WORKLOADS[0]!, { engines: 2, inFlight: 16 }, measurement);
  const before = { seconds: 10, operations: 500, serverCpuSeconds: 3, messages: 7, logFlushes: NaN, diskBytes: 4096 };
  const after = { seconds: 12, operations: 1500, serverCpuSeconds: 3.25, messages: 4007, logFlushes: NaN, diskBytes: 4096 };

  it('divides the growth of each counter by the operations, and has null for what was not measured', () => {
    expect(recordOf('daos', { before, after })).toMatchObject({
      class: 'RP_2',
      ops_per_s: 500,
      server_cpu_us: 250,
      messages: 4,
      disk_bytes: 0,
      client_cpu_us: null,
      log_flushes: null,
      round_trips: null,
    });
    expect(recordOf('daos', { start: { seconds: 5, operations: 0 }, before, after }).cold_ops_per_s).toBe(100);
    expect(() => recordOf('rados', { before, after: before })).toThrow('rados completed no 64 B put in the measured time');
  });

  it('is a line of the table, with the ratio of the rates', () => {
    const table = costTable([recordOf('daos', { before, after }), recordOf('rados', { before, after: { ...after, seconds: 15 } })]);
    const cells = /^.*RADOS.*$/m.exec(table)![0].split('│');
    expect(cells.slice(1, 10).map((cell) => cell.trim())).toEqual(['64 B put', 'RP_2', 'RADOS', '200', '2.5', '', '250', '4', '']);
  });

  describe('in a report', () => {
    const daos = recordOf('daos', { before, after, roundTrips: 2 });
    const rados = recordOf('rados', { before, after: { ...after, seconds: 15, messages: 6007 } });
    const parse = (...records: unknown[]) => parseCostRecords(records.map((record) => `${JSON.stringify(record)}\n`).join(''), 'costs');

    it('shares a line with its peer, and replaces an earlier record of its row', () => {
      const lines = costMarkdown(parse({ ...daos, ops_per_s: 1 }, rados, daos, { ...daos, class: 'RP_3' })).split('\n');
      expect(lines.slice(2)).toEqual([
        '| 64 B put | RP_2 | 500 | 200 | 2.5 |  |  | 250 (250) | 4 (6) | 2 |  | 0 (0) |  |',
        '|  | RP_3 | 500 |  |  |  |  | 250 | 4 | 2 |  | 0 |  |',
      ]);
    });

    it('is a bar whose length is proportional to its rate', () => {
      const bars = [...costChart([daos, rados]).matchAll(/<rect class="bar (\w+)"[^>]* width="([\d.]+)"/g)];
      expect(bars.map(([, peer]) => peer)).toEqual(['daos', 'rados']);
      expect(Number(bars[0]![2]) / Number(bars[1]![2])).toBeCloseTo(2.5);
    });

    it('is rejected if it is malformed, or from a run with other settings', () => {
      for (const bad of [null, { name: 'fetch' }, { ...daos, class: '<g>' }, { ...daos, messages: 'four' }, { ...daos, ops_per_s: 0 }]) {
        expect(() => parse(daos, bad)).toThrow('costs:2 is not a record of cost_perf --json');
      }
      expect(() => parse()).toThrow('costs is empty');
      expect(() => parse(daos, { ...rados, engines: 5 })).toThrow('costs mixes runs that cannot be compared');
    });
  });
});

describe('cost_perf', () => {
  it.each([
    ['--classes RP_2,RP_9', '"RP_9" is not one of none, RP_2, RP_3, EC_2P1, EC_4P1'],
    ['--seconds soon', 'expected a number of seconds above 0'],
    ['--engines 3 --peers daos', 'EC_4P1 needs 5 engines; raise --engines'],
    ['--engines 1 --classes none --peers daos', 'tx needs 2 engines'],
    ['--peers disk --workloads put', 'the selected classes and workloads cannot be measured for disk'],
  ])('rejects %s', async (args, message) => {
    await expect(async () => measureCosts(options(args), new AbortController().signal).next()).rejects.toThrow(message);
  });
});
