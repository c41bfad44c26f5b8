/**
 * Thread of xstream 1: watches the others' progress and hosts failure detection, so that load elsewhere delays neither.
 * It has a network context of its own (tag 1). Started by the system xstream with `SwimStart` as its data.
 */
import { parentPort, workerData } from 'node:worker_threads';

import { cartListen, SwimDriver, swimDropFault, SwimStatus, TAG_SWIM, type CartContext, type Impostor, type SwimEvent } from '@daos/cart';
import { DaosError, type ClockReading } from '@daos/common';
import { assert, configureLogging, getLogger, setLogRank } from '@daos/gurt';

import { makeAssertionsFatal } from '../broken_invariant.js';
import { CLOCK_LEAD } from '../clock/engine_clock.js';
import { ThreadClock } from '../clock/thread_clock.js';
import type { ThreadStarted } from '../xstream/engine_thread.js';
import { applyFaultChange, configureFaults, type FaultChange } from '../fault_config.js';
import { Heartbeats } from '../xstream/heartbeat.js';
import { applyLogMasks, DRAIN_TIMEOUT_MS, LIFECYCLE, type GroupSet, type RankSet, type SecretSet } from '../xstream/lifecycle.js';
import { metricsReader, READ_METRICS } from '../metrics.js';
import { plainError } from '../xstream/plain_error.js';
import { CLOCK_DRIFT, IMPOSTOR, SWIM_DEAD_RANKS, SWIM_EVENT, SWIM_INCARNATION } from './swim_events.js';
import { ThreadLink } from '../xstream/thread_link.js';
import type { LogMasks } from '../types.js';
import { SYSTEM } from '../xstream/xstream_base.js';
import { beatPeriodMs, XstreamWatch, type WatchEvent, type WatchSettings } from '../xstream/xstream_watch.js';

export interface SwimStart {
  readonly provider: string | undefined;
  readonly host: string;
  /** Port of tag 1. */
  readonly port: number;
  /** See `EngineClock.start`. */
  readonly clock: ClockReading | undefined;
  readonly beats: SharedArrayBuffer;
  readonly watch: WatchSettings;
}

const THREAD_ID = 1;
const log = getLogger('server');

type Operations = Readonly<Record<string, (args: never) => unknown>>;

function operationsOf(cart: CartContext, swim: SwimDriver, clock: ThreadClock): Operations {
  let groupVersionMin = 0;
  return {
    [READ_METRICS]: metricsReader(THREAD_ID),
    [SWIM_INCARNATION]: () => swim.incarnation,
    [SWIM_DEAD_RANKS]: (ranks: readonly number[]) => ranks.filter((rank) => swim.stateOf(rank)?.status === SwimStatus.DEAD),
    [LIFECYCLE.setRank]: (args: RankSet) => {
      setLogRank(args.rank);
      cart.setRank(args.rank);
      swim.setRank(args.rank);
      groupVersionMin = args.groupVersionMin;
    },
    [LIFECYCLE.setSecret]: ({ secret, ...options }: SecretSet) => {
      cart.setSecret(secret, options);
    },
    [LIFECYCLE.setGroup]: ({ version, members }: GroupSet) => {
      cart.setGroup(members, version);
      swim.setGroupVersion(version, groupVersionMin);
      swim.setMembers(members.map(({ rank, incarnation = 0n }) => ({ rank, incarnation })));
    },
    [LIFECYCLE.setup]: () => undefined,
    [LIFECYCLE.clock]: (reading: ClockReading) => clock.goOnFrom(reading),
    [LIFECYCLE.open]: () => cart.open(),
    [LIFECYCLE.drain]: () => {
      swim.close();
      return cart.drain(DRAIN_TIMEOUT_MS);
    },
    [LIFECYCLE.cleanup]: () => undefined,
    [LIFECYCLE.fini]: () => cart.close(),
    [LIFECYCLE.logMasks]: (masks: LogMasks) => applyLogMasks(masks),
    [LIFECYCLE.changeFaults]: (change: FaultChange) => applyFaultChange(change),
  };
}

function startWatch({ beats, watch }: SwimStart): void {
  const core = new XstreamWatch(new Heartbeats(beats), watch);
  setInterval(() => {
    for (const event of core.check(performance.now())) report(event, watch);
  }, beatPeriodMs(watch)).unref();
}

function report({ index, ms }: WatchEvent, { kills }: WatchSettings): void {
  const name = index === 0 ? 'the system xstream' : `target ${index - 1}`;
  log.crit(`${name} has made no progress for ${ms} ms${kills ? '; killing the engine' : ''}`);
  if (kills) process.kill(process.pid, 'SIGKILL');
}

async function main(): Promise<void> {
  makeAssertionsFatal();
  const port = parentPort;
  assert(port, 'xstream 1 runs in a thread of its own');
  const start = workerData as SwimStart;
  configureLogging({ threadId: THREAD_ID });
  try {
    configureFaults();
    const clock = new ThreadClock(start.clock);
    const { hlc } = clock;
    const cart = await cartListen({
      provider: start.provider,
      host: start.host,
      port: start.port,
      tag: TAG_SWIM,
      hlc,
      closedAtFirst: true,
      onClockDrift: () => tell(CLOCK_DRIFT, undefined),
      onImpostor: (impostor) => tell(IMPOSTOR, impostor),
    });
    cart.setFaultHook(swimDropFault(() => cart.group.selfRank));
    const swim = new SwimDriver({ context: cart, hlc, rank: undefined, onEvent: (event) => tell(SWIM_EVENT, event) });
    const operations = operationsOf(cart, swim, clock);
    const link = new ThreadLink(port, async (_to, name, args) => {
      const run = operations[name];
      if (!run) throw new DaosError('UNREG', `xstream 1 has no operation "${name}"`);
      return run(args as never);
    });
    hlc.onLead = (leadMs) => tell(CLOCK_LEAD, leadMs);
    function tell(operation: string, event: SwimEvent | Impostor | number | undefined): void {
      // an engine that is going down needs to know nothing more
      link.call(SYSTEM, operation, event).catch((error: unknown) => log.info(`${operation}: notification not delivered: ${String(error)}`));
    }
    startWatch(start);
    port.postMessage({ kind: 'started', error: undefined } satisfies ThreadStarted);
  } catch (error) {
    port.postMessage({ kind: 'started', error: plainError(error) } satisfies ThreadStarted);
    process.exit(1);
  }
}

void main();
