import type { Fault, Simulation } from '@daos/simulation';

import { failedServersOf, hostAtRiskOf, nameOf } from './faults.js';
import type { Settings } from './settings.js';

/** The clients abort some of their calls at any time. */
const ABORTED = /DER_CANCELED\b/;
const UNAVAILABLE =
  /did not succeed within|in all \d+ attempts within|DER_(TIMEDOUT|UNREACH|HG|OOG|INPROGRESS|TX_RESTART|NOTLEADER|NOTREPLICA|EP_OLD)\b|^DfsError: (EIO|ETIMEDOUT)/;
/** Without redundancy, a commit can lose every target that could tell its outcome. */
const WRITERS_LOST = /no target that the transaction writes to is in service; it may have been committed anyway$/;
const UNHEALTHY = /DER_RF\b/;
const IO_ERROR = /DER_NVME_IO\b/;
/** The use of a container can be too high while data is moved. */
const OVER_QUOTA = /DER_QUOTA_LIMIT\b|^DfsError: EDQUOT/;
export const NO_SPACE = /DER_NOSPACE\b|^DfsError: ENOSPC/;
/** Health does not wait for aggregation, which frees deleted data within two gaps. */
const RECLAIM_MS = 45_000;

interface Excuse {
  readonly errors: RegExp;
  /** How long it outlasts the pool's recovery. */
  readonly aftermathMs: number;
  untilMs: number;
}

/** A fault explains the errors that it can cause, from when it strikes until the pool is healthy again. Any other error fails the seed. */
export class Excuses {
  private readonly excuses: Excuse[] = [];
  /** Since the pool was last healthy. */
  private readonly failedServers = new Set<string>();
  private hasLostContainer = false;

  constructor(
    private readonly simulation: Pick<Simulation<never>, 'nowMs'>,
    private readonly settings: Settings,
  ) {}

  /** No fault has struck since the pool was last healthy. */
  get isCalm(): boolean {
    return this.excuses.every(({ untilMs }) => untilMs < Infinity);
  }

  struck(fault: Fault): void {
    const { settings, failedServers } = this;
    const name = nameOf(fault);
    for (const server of failedServersOf(fault, settings)) failedServers.add(server);
    this.add(UNAVAILABLE);
    if (failedServers.size > 0 || name === 'extend') this.add(OVER_QUOTA);
    if (failedServers.size > (settings.isMixed ? 0 : 1)) this.add(UNHEALTHY);
    if (failedServers.size > 0 && settings.isMixed) this.add(WRITERS_LOST);
    if (hostAtRiskOf(fault) !== undefined || name === settings.devices?.fault) this.add(IO_ERROR);
    if (name === 'fullPool' || name === 'fullDisk') this.add(NO_SPACE, RECLAIM_MS);
  }

  /** A faulty device has the only copy of a value. */
  onlyCopyFailed(): void {
    this.add(/DER_(CSUM|DATA_LOSS)\b/);
  }

  /** `mayHaveLostPlainData`: see `Administrator`. */
  recovered(mayHaveLostPlainData: boolean): void {
    for (const excuse of this.excuses) excuse.untilMs = Math.min(excuse.untilMs, this.simulation.nowMs + excuse.aftermathMs);
    this.failedServers.clear();
    this.hasLostContainer = mayHaveLostPlainData && this.settings.isMixed;
  }

  /** For a call that began at `startMs`, and has just failed. */
  explain(error: string, startMs: number): boolean {
    if (ABORTED.test(error) || (this.hasLostContainer && UNHEALTHY.test(error))) return true;
    return this.excuses.some(({ errors, untilMs }) => startMs <= untilMs && errors.test(error));
  }

  private add(errors: RegExp, aftermathMs = 0): void {
    this.excuses.push({ errors, aftermathMs, untilMs: Infinity });
  }
}
