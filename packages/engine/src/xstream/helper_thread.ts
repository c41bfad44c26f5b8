/**
 * A helper: runs jobs that xstreams hand over, so that these can go on. No state of a service is here, and nobody waits
 * for its event loop. Started by the system xstream with `HelperStart` as its data.
 */
import { parentPort, workerData, type MessagePort } from 'node:worker_threads';

import { DaosError } from '@daos/common';
import { assert, configureLogging, setLogRank } from '@daos/gurt';

import { makeAssertionsFatal } from '../broken_invariant.js';
import type { ThreadStarted } from './engine_thread.js';
import { applyFaultChange, configureFaults, type FaultChange } from '../fault_config.js';
import { applyLogMasks, LIFECYCLE, type RankSet } from './lifecycle.js';
import { metricsReader, READ_METRICS } from '../metrics.js';
import { loadModules } from './module_list.js';
import { offloadJobs } from './offload.js';
import { plainError } from './plain_error.js';
import { ThreadLink } from './thread_link.js';
import type { LogMasks, ModuleSpecifier } from '../types.js';

export interface HelperStart {
  /** In log lines and names of metrics. */
  readonly threadId: number;
  readonly modules: readonly ModuleSpecifier[];
  /** One per xstream. */
  readonly ports: readonly MessagePort[];
}

type Operations = Readonly<Record<string, (args: never) => unknown>>;

/** What the system xstream asks of a helper; it has no part in the other steps of the engine's life. */
function operationsOf(threadId: number): Operations {
  return {
    [READ_METRICS]: metricsReader(threadId),
    [LIFECYCLE.setRank]: ({ rank }: RankSet) => setLogRank(rank),
    [LIFECYCLE.setSecret]: () => undefined,
    [LIFECYCLE.logMasks]: (masks: LogMasks) => applyLogMasks(masks),
    [LIFECYCLE.changeFaults]: (change: FaultChange) => applyFaultChange(change),
  };
}

async function main(): Promise<void> {
  makeAssertionsFatal();
  const port = parentPort;
  assert(port, 'a helper runs in a thread of its own');
  const { threadId, modules, ports } = workerData as HelperStart;
  configureLogging({ threadId });
  try {
    configureFaults();
    const jobs = offloadJobs(await loadModules(modules));
    const operations = operationsOf(threadId);
    new ThreadLink(port, async (_to, name, args) => operations[name]?.(args as never));
    for (const xstream of ports) {
      new ThreadLink(xstream, async (_to, name, args) => {
        const job = jobs.get(name);
        if (!job) throw new DaosError('UNREG', `no module has a job "${name}"`);
        return job(args as never);
      });
    }
    port.postMessage({ kind: 'started', error: undefined } satisfies ThreadStarted);
  } catch (error) {
    port.postMessage({ kind: 'started', error: plainError(error) } satisfies ThreadStarted);
    process.exit(1);
  }
}

void main();
