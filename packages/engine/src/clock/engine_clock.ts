import { join } from 'node:path';

import { hlcToUnixNs, hostMonotonicMs, type ClockReading, type Epoch } from '@daos/common';
import { getLogger, RateLimit } from '@daos/gurt';

import { ClockMark, hostRun, latestOf } from './clock_mark.js';
import { ThreadClock } from './thread_clock.js';

const log = getLogger('server');
/** In the engine's storage folder. */
const MARK_FILE = 'clock';
/** How far the durable bound is moved ahead of the clock; it is moved on when half of that is used up. */
const BOUND_AHEAD_MS = 10_000;
const LOOK_MS = 1_000;
/** Of values above the clock that made them: peers' clocks may be so far ahead. */
const LEAD_MS_MIN = 1_000;
/** A start waits so long at most for the host's clock to pass what an earlier run has shown; above that it was set back. */
export const CLOCK_WAIT_MS_MAX = BOUND_AHEAD_MS + LEAD_MS_MIN;
const COMPLAINT_INTERVAL_MS = 60_000;

/** Operation of the system xstream: see `EngineClock.noteLead`. */
export const CLOCK_LEAD = 'engine.clockLead';

/** What the engine does for its clock. */
export interface ClockHost {
  /** Has the clocks of the other threads go on from there. */
  spread(reading: ClockReading): Promise<void>;
  /** Highest epoch in what the engine stores; 0: nothing is stored. Asked where no earlier run has left its mark. */
  storedEpoch(): Promise<Epoch>;
  /** The host's clock was found to be set back by so much. */
  wasSetBack(aheadMs: number): void;
}

/**
 * Keeps the engine's clock from ever going back, over restarts and resets of the host's clock. Life cycle:
 *
 * 1. Made before anything else, it knows what an earlier run has shown; `start` is handed to all threads.
 * 2. `begin`, when the storage is open and before requests are let in: from now on a durable bound stays ahead of the clock.
 * 3. `end`: the next start knows exactly where the clock was.
 */
export class EngineClock {
  readonly own: ThreadClock;
  /** Where the clocks of all threads go on; undefined: the host's clock is past all that was shown. */
  readonly start: ClockReading | undefined;
  private readonly mark: ClockMark;
  /** Ms since 1970: what was handed out before may be as high. */
  private latestMs = 0;
  private boundMs = 0;
  private leadMs: number;
  private isAhead = false;
  private writing: Promise<void> | undefined;
  private timer: NodeJS.Timeout | undefined;
  private readonly complaints = new RateLimit(COMPLAINT_INTERVAL_MS);

  /** `isAlone`: no engine of another host can have moved this clock. */
  constructor(storageDir: string, isAlone: boolean) {
    this.mark = new ClockMark(join(storageDir, MARK_FILE));
    this.leadMs = isAlone ? 0 : LEAD_MS_MIN;
    const { found } = this.mark;
    this.latestMs = found ? latestOf(found, hostRun()) : Date.now() + this.leadMs;
    this.start = startFrom(this.latestMs);
    this.own = new ThreadClock(this.start);
    this.own.hlc.onLead = (leadMs) => this.noteLead(leadMs);
  }

  /** Resolves when no value will be handed out twice. */
  async begin(host: ClockHost): Promise<void> {
    if (!this.mark.found) await this.askStorage(host);
    this.look(host);
    await this.writing;
    await this.passLatest();
    this.timer = setInterval(() => this.look(host), LOOK_MS).unref();
  }

  /** Values were handed out that are so far above the clock of their thread. */
  noteLead(leadMs: number): void {
    if (leadMs <= this.leadMs) return;
    this.leadMs = leadMs;
    this.boundMs = 0;
  }

  /** All threads have ended. */
  async end(): Promise<void> {
    clearInterval(this.timer);
    await this.writing;
    if (this.boundMs > 0) await this.write(0);
    await this.mark.close();
  }

  private async askStorage(host: ClockHost): Promise<void> {
    const epoch = await host.storedEpoch();
    if (epoch === 0n) return;
    const storedMs = Number(hlcToUnixNs(epoch) / 1_000_000n) + 1;
    this.latestMs = Math.max(this.latestMs, storedMs);
    const start = startFrom(this.latestMs);
    if (!start) return;
    this.own.goOnFrom(start);
    await host.spread(start);
  }

  private async passLatest(): Promise<void> {
    const leftMs = (): number => this.latestMs - this.own.reading().ms;
    if (leftMs() > LEAD_MS_MIN) {
      log.note(`waiting ${Math.ceil(leftMs() / 1000)} s for this host's clock to pass the latest stored timestamp`);
    }
    while (leftMs() >= 0) await new Promise((resolve) => setTimeout(resolve, leftMs() + 1));
  }

  private look(host: ClockHost): void {
    const aheadMs = this.own.aheadMs();
    if (aheadMs === 0) this.isAhead = false;
    else if (aheadMs > LEAD_MS_MIN && !this.isAhead) this.getAhead(host, aheadMs);
    if (this.writing || this.boundMs - this.own.reading().ms > BOUND_AHEAD_MS / 2) return;
    this.writing = this.write(BOUND_AHEAD_MS).finally(() => {
      this.writing = undefined;
    });
  }

  private getAhead(host: ClockHost, aheadMs: number): void {
    this.isAhead = true;
    const reading = this.own.reading();
    this.own.goOnFrom(reading);
    host.spread(reading).catch((error: unknown) => {
      log.error(`cannot notify a thread that the host clock was set back: ${String(error)}`);
    });
    host.wasSetBack(aheadMs);
  }

  private async write(aheadMs: number): Promise<void> {
    const nowMs = this.own.reading().ms;
    const boundMs = nowMs + aheadMs;
    try {
      await this.mark.write({ boundMs, nowMs, hostMs: nowMs - this.own.aheadMs(), leadMs: this.leadMs, ...hostRun() });
      this.boundMs = boundMs;
    } catch (error) {
      this.complaints.run('', () => log.error(`cannot persist the clock's high-water mark: ${String(error)}`));
    }
  }
}

/** Undefined when the host's clock passes `latestMs` soon enough to wait for it. */
function startFrom(latestMs: number): ClockReading | undefined {
  return latestMs - Date.now() > CLOCK_WAIT_MS_MAX ? { ms: latestMs, atMs: hostMonotonicMs() } : undefined;
}
