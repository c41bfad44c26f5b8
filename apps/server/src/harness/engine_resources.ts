import type { CgroupLimits } from '@daos/gurt';

import type { EngineConfig } from '../config/engine_config.js';

const MIB = 2 ** 20;
/** Memory of `daos_server` itself. */
const SERVER_MIB = 128;
/** Below this, a thread under load outgrows its share although its caches have their minimum sizes. */
const THREAD_MIB_MIN = 192;
/** A heap that is too small ends the engine for certain, whereas the limit may leave room. */
const HEAP_MIB = { min: 128, max: 4096 };
/** Node.js's number of threads for garbage collection and compilation. */
const V8_THREADS_MAX = 4;

/** An engine's part of the limits of its server's cgroup. A field is undefined where the cgroup sets no limit. */
export interface EngineResources {
  /** For each of the system thread and the targets: heap, caches and queues. */
  readonly threadMib?: number;
  readonly heapMib?: number;
  readonly v8Threads?: number;
}

/** Divides the limits evenly among the engines' threads, each of which would otherwise size itself as if it had them alone. */
export function planResources(
  engines: readonly Pick<EngineConfig, 'targets' | 'helpers'>[],
  { cpus, memoryBytes }: CgroupLimits,
): { readonly resources: EngineResources; readonly notices: readonly string[] } {
  const notices: string[] = [];
  let resources: EngineResources = {};
  if (cpus !== Infinity) {
    resources = { v8Threads: Math.min(V8_THREADS_MAX, Math.ceil(cpus / engines.length)) };
    const busy = engines.reduce((sum, { targets, helpers }) => sum + targets + helpers, 0);
    if (busy > Math.ceil(cpus)) notices.push(`${busy} targets and helpers share a limit of ${cpus} CPUs: raise it to avoid throttling`);
  }
  if (memoryBytes !== Infinity) {
    const limitMib = Math.floor(memoryBytes / MIB);
    const threads = engines.reduce((sum, { targets }) => sum + targets + 1, 0);
    const threadMib = Math.max(0, Math.floor((limitMib - SERVER_MIB) / threads));
    const heapMib = Math.min(HEAP_MIB.max, Math.max(HEAP_MIB.min, Math.floor(threadMib / 2)));
    resources = { ...resources, threadMib, heapMib };
    notices.push(`memory limit ${limitMib} MiB: each of ${threads} engine threads gets ${threadMib} MiB, with a heap of ${heapMib} MiB`);
    if (threadMib < THREAD_MIB_MIN) {
      notices.push(`the memory limit is too low, and engines may be killed: raise it to ${SERVER_MIB + threads * THREAD_MIB_MIN} MiB`);
    }
  }
  return { resources, notices };
}
