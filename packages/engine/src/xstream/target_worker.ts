/** Thread of one target. Started by the system xstream with `TargetStart` as its data. */
import { parentPort, workerData, type MessagePort } from 'node:worker_threads';

import { cartListen, serveSelfTest, targetTag } from '@daos/cart';
import type { ClockReading } from '@daos/common';
import { assert, configureLogging } from '@daos/gurt';

import { pin } from './affinity.js';
import { makeAssertionsFatal } from '../broken_invariant.js';
import { CLOCK_LEAD } from '../clock/engine_clock.js';
import { ThreadClock } from '../clock/thread_clock.js';
import { EngineFacts, type EngineConstants } from '../engine_facts.js';
import type { ThreadStarted } from './engine_thread.js';
import { configureFaults } from '../fault_config.js';
import { ClientLoad } from './client_load.js';
import { Heartbeats } from './heartbeat.js';
import { serveLifecycle } from './lifecycle.js';
import { serveMetrics } from '../metrics.js';
import { loadModules } from './module_list.js';
import { Offload, offloadJobs } from './offload.js';
import { raiseImpostor } from '../ras.js';
import { plainError } from './plain_error.js';
import { warnOfLongSlices } from './slice_watch.js';
import { ThreadLink } from './thread_link.js';
import type { ModuleSpecifier } from '../types.js';
import { FIRST_TARGET_THREAD, SYSTEM, XstreamBase } from './xstream_base.js';
import { beatPeriodMs, type WatchSettings } from './xstream_watch.js';

export interface TargetStart {
  readonly target: number;
  readonly constants: EngineConstants;
  readonly modules: readonly ModuleSpecifier[];
  readonly provider: string | undefined;
  readonly host: string;
  /** Port of this target's tag. */
  readonly port: number;
  /** See `EngineClock.start`. */
  readonly clock: ClockReading | undefined;
  readonly beats: SharedArrayBuffer;
  /** See `ClientLoad`. */
  readonly load: SharedArrayBuffer;
  readonly watch: WatchSettings;
  /** To the helper threads. */
  readonly helpers: readonly MessagePort[];
  readonly cpus: readonly number[] | undefined;
}

class TargetXstream extends XstreamBase {
  readonly kind = 'target';
  link: ThreadLink | undefined;

  protected runOn(to: number, name: string, args: unknown): Promise<unknown> {
    if (to === this.target) return this.runHere(name, args);
    assert(this.link, 'the link to the system xstream is there before modules start');
    // Other targets are reached through the system xstream.
    return this.link.call(to, name, args);
  }
}

async function main(): Promise<void> {
  makeAssertionsFatal();
  const port = parentPort;
  assert(port, 'a target runs in a thread of its own');
  const start = workerData as TargetStart;
  configureLogging({ threadId: FIRST_TARGET_THREAD + start.target });
  new Heartbeats(start.beats).start(1 + start.target, beatPeriodMs(start.watch));
  if (start.watch.watchesAll) warnOfLongSlices(`target ${start.target}`, start.watch.unitRuntimeMaxMs);
  try {
    configureFaults();
    const modules = await loadModules(start.modules);
    const clock = new ThreadClock(start.clock);
    const { hlc } = clock;
    const cart = await cartListen({
      provider: start.provider,
      host: start.host,
      port: start.port,
      tag: targetTag(start.target),
      hlc,
      closedAtFirst: true,
      onImpostor: (impostor) => raiseImpostor(xs, impostor),
    });
    serveSelfTest(cart);
    const offload = new Offload(offloadJobs(modules), start.helpers, start.target);
    const load = new ClientLoad(start.load);
    const xs: TargetXstream = new TargetXstream(start.target, new EngineFacts(start.constants), clock, cart, offload, load);
    serveLifecycle(xs);
    serveMetrics(xs, FIRST_TARGET_THREAD + start.target);
    const serve = (to: number, name: string, args: unknown): Promise<unknown> => {
      assert(to === xs.target || to === SYSTEM, `operation for xstream ${to} came to target ${xs.target}`);
      return xs.runHere(name, args);
    };
    xs.link = new ThreadLink(port, serve, hlc);
    clock.hlc.onLead = (leadMs) => void xs.onSystem(CLOCK_LEAD, leadMs).catch(() => undefined);
    await xs.modules.start(xs, modules);
    if (start.cpus) await pin('target', start.cpus);
    port.postMessage({ kind: 'started', error: undefined } satisfies ThreadStarted);
  } catch (error) {
    port.postMessage({ kind: 'started', error: plainError(error) } satisfies ThreadStarted);
    process.exit(1);
  }
}

void main();
