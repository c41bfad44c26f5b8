import { Sysfs } from '@daos/control';

import { CorePlan, usableCores } from '../../src/config/affinity.js';

/** Two nodes of four cores. Even CPUs are on node 0, and CPU n + 8 shares the core of n. */
class TwoSockets extends Sysfs {
  override list(directory: string): string[] {
    return directory === 'devices/system/node' ? ['node0', 'node1', 'online'] : [];
  }

  override read(file: string): string {
    const n = Number(/\d+/.exec(file)) % 8;
    return String(file.endsWith('cpulist') ? Array.from({ length: 8 }, (_, i) => n + 2 * i) : [n, n + 8]);
  }
}

function planned(allowed: string, ...engines: object[]): (string | undefined)[] {
  const notices: string[] = [];
  const plan = new CorePlan((text) => notices.push(text), usableCores(new TwoSockets(), `Name:\tx\nCpus_allowed_list:\t${allowed}\n`));
  const usual = { targets: 1, helpers: 0, firstCore: undefined, pinnedNumaNode: undefined };
  const all = engines.map((engine, index) => plan.assign({ ...usual, index, ...engine }));
  return [...all.map((one) => one && `${one.cpus.join()} [${one.targetCpus.join(':')}]`), ...notices];
}

describe('the cores of engines', () => {
  it('are whole cores, counted node by node within the cpuset', () => {
    expect(planned('0-15', {}, { firstCore: 1, targets: 2 })).toEqual([undefined, '2,10,4,12,6,14 [4,12:6,14]']);
    expect(planned('2-7', { firstCore: 0, helpers: 1 })).toEqual(['2,4,6 [6]']);
  });

  it('are never given to two targets', () => {
    expect(planned('0-7', { pinnedNumaNode: 1 }, { pinnedNumaNode: 1 })).toEqual(['1,3,5,7 [3]', '1,3,5,7 [7]']);
    expect(planned('0-7', { firstCore: 0 }, { firstCore: 0 })).toEqual(['0,2 [2]', '4,6 [6]', expect.stringContaining('another engine')]);
  });

  it('get a notice if there are too few', () => {
    expect(planned('0-7', { firstCore: 7 }, { pinnedNumaNode: 2 }, { pinnedNumaNode: 0, targets: 4 })).toEqual([
      ...[undefined, undefined, '0,2,4,6 []'],
      'engines[0].first_core has no effect: the engine needs 2 cores, and the cpuset has 1 left there',
      'engines[1].pinned_numa_node has no effect: the engine needs 2 cores, and the cpuset has 0 left there',
      'engines[2].pinned_numa_node gives the targets no cores of their own: the engine needs 5 cores, and the cpuset has 4 left there',
    ]);
  });
});
