import { planResources } from '../../src/harness/engine_resources.js';

const GIB = 2 ** 30;
const ENGINE = { targets: 3, helpers: 0 };

describe("the limits of a server's cgroup", () => {
  it('change nothing when there are none', () => {
    expect(planResources([ENGINE], { cpus: Infinity, memoryBytes: Infinity })).toEqual({ resources: {}, notices: [] });
  });

  it('are divided among the threads of all engines', () => {
    const { resources, notices } = planResources([ENGINE, ENGINE], { cpus: 6, memoryBytes: 8 * GIB });
    expect(resources).toEqual({ threadMib: 1008, heapMib: 504, v8Threads: 3 });
    expect(notices).toEqual([expect.stringContaining('each of 8 engine threads gets 1008 MiB')]);
  });

  it('are reported with the remedy when they are too low', () => {
    const { resources, notices } = planResources([ENGINE], { cpus: 0.5, memoryBytes: GIB / 2 });
    expect(resources).toEqual({ threadMib: 96, heapMib: 128, v8Threads: 1 });
    expect(notices.join('\n')).toMatch(/3 targets and helpers share a limit of 0.5 CPUs.*raise it to 896 MiB/s);
  });
});
