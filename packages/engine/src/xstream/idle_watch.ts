import type { TargetXstream } from '../types.js';

/** A thread without load for this long is idle. */
const QUIET_MS = 1000;
/** So many requests in that time are no load: even unused mounts renew their sessions and look for orphans. */
const TRICKLE_MAX = 10;

/** Says whether an xstream is idle: at most a trickle of requests came in for a second, as far as its questioner has looked. */
export class IdleWatch {
  private count: number;
  private busyAtMs: number;
  private askedAtMs: number;
  /** A leaky bucket of requests. */
  private level = 0;

  constructor(
    private readonly xs: Pick<TargetXstream, 'requestCount'>,
    private readonly nowMs: () => number = () => performance.now(),
  ) {
    this.count = xs.requestCount;
    this.busyAtMs = this.askedAtMs = nowMs();
  }

  /** Load since the last question counts as current. */
  isIdle(): boolean {
    const now = this.nowMs();
    const { requestCount } = this.xs;
    this.level = Math.max(
      0,
      this.level + requestCount - this.count - (TRICKLE_MAX * Math.min(now - this.askedAtMs, 2 * QUIET_MS)) / QUIET_MS,
    );
    [this.count, this.askedAtMs] = [requestCount, now];
    if (this.level > TRICKLE_MAX) {
      this.level = TRICKLE_MAX;
      this.busyAtMs = now;
    }
    return now - this.busyAtMs >= QUIET_MS;
  }
}
