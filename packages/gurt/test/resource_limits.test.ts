import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { cgroupLimits, memoryBudget } from '../src/resource_limits.js';

const MIB = 2 ** 20;

function limitsOf(membership: string, files: Record<string, string>) {
  const root = mkdtempSync(join(tmpdir(), 'daos-cgroup-'));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  };
  write('proc/self/cgroup', membership);
  for (const [path, text] of Object.entries(files)) write(join('sys/fs/cgroup', path), text);
  const limits = cgroupLimits(root);
  rmSync(root, { recursive: true });
  return limits;
}

describe('the limits of a cgroup', () => {
  it('are the tightest ones on its path in version 2', () => {
    const files = { 'a/cpu.max': '150000 100000', 'a/memory.max': 'max', 'a/b/cpu.max': 'max 100000', 'a/b/memory.max': '1000' };
    expect(limitsOf('0::/a/b', files)).toEqual({ cpus: 1.5, memoryBytes: 1000 });
  });

  it('are at the top of the mount in a container, in either version', () => {
    expect(limitsOf('0::/', { 'cpu.max': '50000 100000', 'memory.max': '7' })).toEqual({ cpus: 0.5, memoryBytes: 7 });
    const files = { 'cpu,cpuacct/cpu.cfs_quota_us': '200', 'cpu,cpuacct/cpu.cfs_period_us': '100', 'memory/memory.limit_in_bytes': '7' };
    expect(limitsOf('4:memory:/pods/1\n2:cpu,cpuacct:/pods/1\n0::/', files)).toEqual({ cpus: 2, memoryBytes: 7 });
  });

  it('are infinite when none is set, and without cgroups', () => {
    const none = { cpus: Infinity, memoryBytes: Infinity };
    const files = { 'cpu/cpu.cfs_quota_us': '-1', 'cpu/cpu.cfs_period_us': '100', 'memory/memory.limit_in_bytes': '9223372036854771712' };
    expect(limitsOf('4:memory:/\n1:cpu:/', files)).toEqual(none);
    expect(limitsOf('', {})).toEqual(none);
  });
});

it.each([
  [8192, 256],
  [512, 32],
  [1, 8],
])('a thread with %i MiB gets %i MiB of a budget of 256', (threadMib, budgetMib) => {
  process.env['DAOS_THREAD_MEMORY'] = String(threadMib);
  expect(memoryBudget(256 * MIB)).toBe(budgetMib * MIB);
});
