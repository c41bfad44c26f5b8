import { pause } from '@daos/common';
import { systemClock } from '@daos/gurt';
import { ScrubMode, type ScrubSettings } from '@daos/vos';
import { scrubWaitMs, type ScrubStatistics } from '@daos/vos/internal';

/** Longest single wait: the settings are looked at in between. */
const NAP_MS_MAX = 1000;
/** Beside clients, a pass rests for so many times as long as it has worked. */
const REST_FACTOR = 19;
const REST_MS_MAX = 30_000;

export interface ScheduleHost {
  settings(): ScrubSettings;
  hasClients(): boolean;
  /** When the last complete pass began, also before a restart (Unix time in ms). */
  lastPassWallMs(): number | undefined;
  readonly statistics: ScrubStatistics;
}

/** When the scheduled passes of a pool run on one target, and how fast. */
export class Schedule {
  private startedMs = 0;
  /** The mode of the last complete pass. Another mode makes a pass due. */
  private completedMode: number | undefined;
  private busySinceMs: number | undefined;

  constructor(private readonly host: ScheduleHost) {}

  get isOn(): boolean {
    const { mode, freqSeconds } = this.host.settings();
    return mode !== ScrubMode.OFF && freqSeconds > 0;
  }

  get elapsedMs(): number {
    return systemClock.monotonicMs() - this.startedMs;
  }

  isDue(isUnfinished: boolean): boolean {
    if (!this.isOn) return false;
    const { mode, freqSeconds } = this.host.settings();
    const leftMs = isUnfinished ? 0 : freqSeconds * 1000 - this.sinceLastPassMs(mode);
    this.host.statistics.nextTreeSeconds = Math.max(0, Math.trunc(leftMs / 1000));
    return leftMs <= 0 && (mode === ScrubMode.TIMED || this.isIdle());
  }

  /** A pass that has been interrupted began before. */
  begin(startedWallMs: number): void {
    this.startedMs = systemClock.monotonicMs() - Math.max(0, systemClock.wallMs() - startedWallMs);
  }

  complete(): void {
    this.completedMode = this.host.settings().mode;
  }

  /** `timed` spreads as many bytes as the last pass has read over the frequency, and `lazy` waits until the engine is idle. */
  async pace(
    work: { readonly ms: number; readonly isBusy: boolean },
    read: () => readonly [bytes: number, of: number],
    signal: AbortSignal,
  ): Promise<void> {
    const { host } = this;
    if (work.isBusy || host.hasClients()) await pause(Math.min(REST_MS_MAX, REST_FACTOR * work.ms), signal);
    while (this.isOn && !signal.aborted) {
      const { mode, freqSeconds } = host.settings();
      const [bytes, lastBytes] = read();
      const timedMs = mode === ScrubMode.TIMED && bytes > 0 ? scrubWaitMs(freqSeconds * 1000, lastBytes, bytes - 1, this.elapsedMs) : 0;
      host.statistics.nextCsumMs = timedMs;
      if (mode === ScrubMode.TIMED ? timedMs === 0 : this.isIdle()) return;
      await pause(Math.min(NAP_MS_MAX, timedMs || NAP_MS_MAX), signal);
    }
  }

  /** `lazy` is the default, so it keeps its schedule across restarts instead of reading everything after each of them. */
  private sinceLastPassMs(mode: number): number {
    if (mode === this.completedMode) return this.elapsedMs;
    const recordedMs = mode === ScrubMode.LAZY ? this.host.lastPassWallMs() : undefined;
    return recordedMs === undefined || recordedMs > systemClock.wallMs() ? Infinity : systemClock.wallMs() - recordedMs;
  }

  private isIdle(): boolean {
    const nowMs = systemClock.monotonicMs();
    this.busySinceMs = this.host.hasClients() ? (this.busySinceMs ?? nowMs) : undefined;
    this.host.statistics.busySeconds = Math.trunc((nowMs - (this.busySinceMs ?? nowMs)) / 1000);
    return this.busySinceMs === undefined;
  }
}
