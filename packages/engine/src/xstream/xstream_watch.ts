import { DaosError } from '@daos/common';
import { parseUnsigned } from '@daos/gurt';

import { BEAT_MS, type Heartbeats } from './heartbeat.js';

/** Settings of the watchdog and the monitor, from DAOS's environment variables. */
export interface WatchSettings {
  /** A slice longer than this is reported; 0: none is. */
  readonly unitRuntimeMaxMs: number;
  /** Slices of targets are watched, too, not of the system xstream alone. */
  readonly watchesAll: boolean;
  /** An xstream that makes no progress for so long is stuck; 0: none is. */
  readonly inactiveMaxMs: number;
  /** A stuck xstream kills the engine. */
  readonly kills: boolean;
}

/** Throws DER_INVAL for a value that is no number of milliseconds. */
export function watchSettings(environment: NodeJS.ProcessEnv): WatchSettings {
  return {
    unitRuntimeMaxMs: milliseconds(environment, 'DAOS_SCHED_UNIT_RUNTIME_MAX', 32),
    watchesAll: flag(environment, 'DAOS_SCHED_WATCHDOG_ALL', false),
    inactiveMaxMs: milliseconds(environment, 'DAOS_SCHED_INACTIVE_MAX', 300_000),
    kills: flag(environment, 'DAOS_SCHED_MONITOR_KILL', true),
  };
}

/** How often the thread of a counter has to beat. */
export function beatPeriodMs(index: number, { unitRuntimeMaxMs, watchesAll }: WatchSettings): number {
  return unitRuntimeMaxMs > 0 && (index === 0 || watchesAll) ? BEAT_MS.close : BEAT_MS.loose;
}

/** How often somebody has to look at the counters: as often as the fastest of them beats. */
export function lookPeriodMs(settings: WatchSettings): number {
  return beatPeriodMs(0, settings);
}

export interface WatchEvent {
  /** A slice was long and has ended; or the xstream does not come back. */
  readonly kind: 'long' | 'stuck';
  readonly index: number;
  readonly ms: number;
}

interface Watched {
  count: number;
  quietMs: number;
  isReported: boolean;
}

const NO_EVENTS: readonly WatchEvent[] = [];

/**
 * Finds threads that are held up, by their heartbeats. A pure core: `check` is called every `lookPeriodMs`. Time that passes
 * between two checks counts for two periods at most, so that a process that was suspended finds nobody stuck.
 */
export class XstreamWatch {
  private readonly watched: Watched[];
  private readonly passedMsMax: number;
  private lastMs: number | undefined;

  constructor(
    private readonly beats: Pick<Heartbeats, 'length' | 'count'>,
    private readonly settings: WatchSettings,
  ) {
    this.watched = Array.from({ length: beats.length }, (_, index) => ({ count: beats.count(index), quietMs: 0, isReported: false }));
    this.passedMsMax = 2 * lookPeriodMs(settings);
  }

  check(nowMs: number): readonly WatchEvent[] {
    const passedMs = Math.min(nowMs - (this.lastMs ?? nowMs), this.passedMsMax);
    this.lastMs = nowMs;
    // an idle engine does little else than this
    let events = NO_EVENTS;
    for (let index = 0; index < this.watched.length; index++) {
      const event = this.checkOne(this.watched[index] as Watched, index, passedMs);
      if (event) events = [...events, event];
    }
    return events;
  }

  private checkOne(watched: Watched, index: number, passedMs: number): WatchEvent | undefined {
    const count = this.beats.count(index);
    if (count === watched.count) {
      watched.quietMs += passedMs;
      return this.stuck(watched, index);
    }
    const { quietMs } = watched;
    watched.count = count;
    watched.quietMs = 0;
    watched.isReported = false;
    const { unitRuntimeMaxMs } = this.settings;
    const periodMs = beatPeriodMs(index, this.settings);
    if (periodMs !== BEAT_MS.close || quietMs <= unitRuntimeMaxMs + periodMs) return undefined;
    return { kind: 'long', index, ms: Math.round(quietMs) };
  }

  private stuck(watched: Watched, index: number): WatchEvent | undefined {
    const { inactiveMaxMs } = this.settings;
    if (inactiveMaxMs === 0 || watched.isReported || watched.quietMs < inactiveMaxMs + BEAT_MS.loose) return undefined;
    watched.isReported = true;
    return { kind: 'stuck', index, ms: Math.round(watched.quietMs) };
  }
}

function milliseconds(environment: NodeJS.ProcessEnv, name: string, fallback: number): number {
  const text = environment[name];
  if (text === undefined || text === '') return fallback;
  const ms = parseUnsigned(text, 0, 999_999_999);
  if (ms === undefined) throw new DaosError('INVAL', `${name}=${text} is not a number of milliseconds`);
  return ms;
}

function flag(environment: NodeJS.ProcessEnv, name: string, fallback: boolean): boolean {
  const text = environment[name];
  return text === undefined || text === '' ? fallback : text !== '0' && text.toLowerCase() !== 'false';
}
