import { readFileSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';

import { envUnsigned } from './env.js';

const MIB = 2 ** 20;
/** With this much memory, a thread's caches and queues have their full sizes, which add up to less than half of it. */
const THREAD_BYTES_FULL = 4096 * MIB;
/** Keeps the largest buffer of a pool, and a few requests in flight. */
const BUDGET_BYTES_MIN = 8 * MIB;

/** What the cgroups of a process allow; Infinity where they set no limit. */
export interface CgroupLimits {
  /** CPU time per second; can be a fraction. */
  readonly cpus: number;
  readonly memoryBytes: number;
}

/**
 * The tightest limits of this process's cgroup (v1 or v2) and its ancestors. Node.js 20 ignores CPU quotas, and every version ignores the
 * ancestors, where systemd slices and pods set theirs.
 */
export function cgroupLimits(root = '/'): CgroupLimits {
  let [cpus, memoryBytes] = [Infinity, Infinity];
  for (const line of readText(join(root, 'proc/self/cgroup')).split('\n')) {
    const [, controllers, path = ''] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    if (controllers === undefined || !/^$|\b(cpu|memory)\b/.test(controllers)) continue;
    // A container sees its own cgroup at the top of the mount, where the walk begins.
    let directory = join(root, 'sys/fs/cgroup', controllers);
    for (const name of path.split('/')) {
      directory = join(directory, name);
      const read = (file: string): string => readText(join(directory, file));
      const [quota, period] = (read('cpu.max') || `${read('cpu.cfs_quota_us')} ${read('cpu.cfs_period_us')}`).split(' ');
      cpus = Math.min(cpus, limitOf(Number(quota) / Number(period)));
      memoryBytes = Math.min(memoryBytes, limitOf(Number(read('memory.max') || read('memory.limit_in_bytes'))));
    }
  }
  return { cpus, memoryBytes };
}

let ownLimits: CgroupLimits | undefined;

/** Whole CPUs that this process can keep busy; at least one. */
export function usableCpus(): number {
  ownLimits ??= cgroupLimits();
  return Math.max(1, Math.min(availableParallelism(), Math.floor(ownLimits.cpus)));
}

export function usableMemoryBytes(): number {
  ownLimits ??= cgroupLimits();
  return Math.min(totalmem(), ownLimits.memoryBytes);
}

/**
 * The size of a cache or queue of this thread that has `fullBytes` without a memory limit. It shrinks with the thread's share of the
 * limit: `DAOS_THREAD_MEMORY` (MiB), which `daos_server` sets for engines, or else all of it.
 */
export function memoryBudget(fullBytes: number): number {
  ownLimits ??= cgroupLimits();
  const threadMib = envUnsigned('DAOS_THREAD_MEMORY');
  const share = (threadMib === undefined ? ownLimits.memoryBytes : threadMib * MIB) / THREAD_BYTES_FULL;
  return Math.min(fullBytes, Math.max(BUDGET_BYTES_MIN, Math.floor(fullBytes * share)));
}

/** Cgroups write "no limit" as `max`, as -1, or as a number near 2^63. */
function limitOf(value: number): number {
  return value > 0 && value <= Number.MAX_SAFE_INTEGER ? value : Infinity;
}

/** Empty for a file that this kernel or this cgroup does not have. */
function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return '';
  }
}
