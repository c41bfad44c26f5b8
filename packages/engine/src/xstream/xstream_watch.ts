import { DaosError } from '@daos/common';
import { parseUnsigned } from '@daos/gurt';

import type { Heartbeats } from './heartbeat.js';

/** Threads beat so many times within the limit for inactivity, and no more often than the shortest period allows. */
const BEATS_PER_LIMIT = 30;
const BEAT_MS_MIN = 1000;
const BEAT_MS_MAX = 10_000;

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

/** How often each thread beats, and how often the counters are checked. */
export function beatPeriodMs({ inactiveMaxMs }: WatchSettings): number {
  return inactiveMaxMs === 0 ? BEAT_MS_MAX : Math.min(Math.max(inactiveMaxMs / BEATS_PER_LIMIT, BEAT_MS_MIN), BEAT_MS_MAX);
}

/** An xstream has made no progress for `ms`. */
export interface WatchEvent {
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
 * Finds threads that are stuck, by their heartbeats. A pure core: `check` is called every `beatPeriodMs`. Time that passes
 * between two checks counts for two periods at most, so that a process that was suspended finds nobody stuck.
 */
export class XstreamWatch {
  private readonly watched: Watched[];
  private readonly periodMs: number;
  private lastMs: number | undefined;

  constructor(
    private readonly beats: Pick<Heartbeats, 'length' | 'count'>,
    private readonly settings: WatchSettings,
  ) {
    this.watched = Array.from({ length: beats.length }, (_, index) => ({ count: beats.count(index), quietMs: 0, isReported: false }));
    this.periodMs = beatPeriodMs(settings);
  }

  check(nowMs: number): readonly WatchEvent[] {
    const passedMs = Math.min(nowMs - (this.lastMs ?? nowMs), 2 * this.periodMs);
    this.lastMs = nowMs;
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
    watched.count = count;
    watched.quietMs = 0;
    watched.isReported = false;
    return undefined;
  }

  private stuck(watched: Watched, index: number): WatchEvent | undefined {
    const { inactiveMaxMs } = this.settings;
    if (inactiveMaxMs === 0 || watched.isReported || watched.quietMs < inactiveMaxMs + this.periodMs) return undefined;
    watched.isReported = true;
    return { index, ms: Math.round(watched.quietMs) };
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
