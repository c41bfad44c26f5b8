import { performance } from 'node:perf_hooks';

import { DaosError, type Epoch, type Uuid } from '@daos/common';
import type { StorageState } from '@daos/rdb';

import { processClockMs } from './terms.js';

/** What the system xstream tells the targets after a renewal. */
export interface LeaseState {
  readonly storage: StorageState;
  /** By `processClockMs`. */
  readonly untilMs: number;
  /** The monotonic clock stands still while a host is suspended, so the wall clock may end a lease, too. */
  readonly untilWallMs: number;
  readonly writable: number;
  readonly horizon: Epoch;
}

export const NO_LEASE: LeaseState = { storage: 'unverified', untilMs: 0, untilWallMs: 0, writable: 0, horizon: 0n };

/** A request waits this long for a lease before its client is told to look elsewhere. */
const WAIT_MS = 500;
const NO_QUORUM = 'it cannot reach a majority of the replicas of the pool service';
const CLOCK_OFFSET_MS = processClockMs() - performance.now();

/** The lease under which one target serves a pool. */
export class TargetLease {
  /** While it is set, clients get this error, but other targets are served. */
  fault: DaosError | undefined;
  private state = NO_LEASE;
  private readonly waiting = new Set<() => void>();

  constructor(private readonly pool: Uuid) {}

  /** No transaction in the pool that is older is undecided. */
  get horizon(): Epoch {
    return this.state.horizon;
  }

  /** See `checkCurrent`. */
  get isCurrent(): boolean {
    return this.storageRefusal() === undefined;
  }

  update(state: LeaseState): void {
    this.state = state;
    for (const wake of this.waiting) wake();
  }

  /**
   * Undefined when a request may be served now; otherwise resolves when it may, or rejects with DER_UNREACH. `writeVersion` is the map
   * version of a write, and 0 for a read.
   */
  admit(writeVersion: number): Promise<void> | undefined {
    if (this.fault) return Promise.reject(this.fault);
    return this.refusal(writeVersion) === undefined ? undefined : this.wait(writeVersion);
  }

  /** Resolves when no target serves with a map older than `version`, or after the timeout. */
  async untilWritable(version: number, timeoutMs: number): Promise<void> {
    const endMs = performance.now() + timeoutMs;
    while (this.state.writable < version && performance.now() < endMs) await this.nextUpdate(endMs - performance.now());
  }

  /** DER_UNREACH unless other targets may rely on what this one stores. */
  checkCurrent(): void {
    const refusal = this.storageRefusal();
    if (refusal !== undefined) throw this.error(refusal);
  }

  private async wait(writeVersion: number): Promise<void> {
    const endMs = performance.now() + WAIT_MS;
    for (let refusal = this.refusal(writeVersion); refusal !== undefined; refusal = this.refusal(writeVersion)) {
      const leftMs = endMs - performance.now();
      if (leftMs <= 0 || this.state.storage === 'rolledBack') throw this.error(refusal);
      await this.nextUpdate(leftMs);
    }
  }

  private nextUpdate(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.waiting.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, timeoutMs);
      this.waiting.add(wake);
    });
  }

  private refusal(writeVersion: number): string | undefined {
    const { storage, untilMs, untilWallMs, writable } = this.state;
    if (storage !== 'current') return this.storageRefusal();
    if (performance.now() + CLOCK_OFFSET_MS >= untilMs || Date.now() >= untilWallMs) return NO_QUORUM;
    return writeVersion > writable ? 'writes wait until the leases of an older pool map have expired' : undefined;
  }

  private storageRefusal(): string | undefined {
    const { storage } = this.state;
    if (storage === 'current') return undefined;
    return storage === 'rolledBack' ? 'its storage has gone back in time; see daos health check' : NO_QUORUM;
  }

  private error(refusal: string): DaosError {
    return new DaosError('UNREACH', `the target does not serve pool ${this.pool}: ${refusal}`);
  }
}
