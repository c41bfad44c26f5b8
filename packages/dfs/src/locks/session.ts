import { randomBytes } from 'node:crypto';

import type { Container, DaosObject, Transaction } from '@daos/client';
import { Cond, DaosError, isDaosError } from '@daos/common';
import { getLogger, type Clock } from '@daos/gurt';

const log = getLogger('dfs');

const AKEY_BEAT = Buffer.from('beat');
const BEAT_MS = 5000;
/** A client that has given no sign of life for so long, by the clock of the one that waits, has lost its locks. */
const SILENCE_MS = 20_000;
/** A session relies on its locks for this long after it sent an acknowledged heartbeat. The rest of `SILENCE_MS` is for writes in flight. */
const LEASE_MS = 10_000;
/** A heartbeat that spans a pause is acknowledged too late to renew the lease, and is repeated. */
const RENEWALS_MAX = 3;

export type LeaseClock = Pick<Clock, 'monotonicMs' | 'wallMs'>;

interface Seen {
  readonly beat: string;
  readonly since: number;
}

/**
 * This program among all that lock files of a container. It gives signs of life; the clocks of different machines are never compared.
 */
export class LockSession {
  readonly id = randomBytes(12).toString('hex');
  private readonly seen = new Map<string, Seen>();
  private timer: NodeJS.Timeout | undefined;
  private beats = 0n;
  private started: Promise<void> | undefined;
  private renewing: Promise<void> | undefined;
  /** By both clocks: the monotonic one stands still while the machine is suspended, and the wall clock can be set back. */
  private leaseEnd = { monotonicMs: -Infinity, wallMs: -Infinity };
  private isLost = false;

  /** `lost`: others have declared this session dead, and its locks are gone. */
  constructor(
    private readonly container: Container,
    private readonly object: DaosObject,
    private readonly clock: LeaseClock,
    private readonly lost: () => void,
  ) {}

  /** True while no other client can have declared this session dead. */
  get hasLease(): boolean {
    return !this.isLost && this.clock.monotonicMs() < this.leaseEnd.monotonicMs && this.clock.wallMs() < this.leaseEnd.wallMs;
  }

  /** Resolves when the session has a lease, or has called `lost`. The first call registers the session. */
  renew(): Promise<void> {
    return (this.renewing ??= this.beatUntilLeased().finally(() => (this.renewing = undefined)));
  }

  /** False when the session was ended, or silent for too long: then nobody minds its locks any more. */
  async isAlive(id: string): Promise<boolean> {
    if (id === this.id) return true;
    const beat = await this.lastBeat(id);
    if (beat === undefined) return false;
    const known = this.seen.get(id);
    if (known?.beat !== beat) {
      this.seen.set(id, { beat, since: this.clock.monotonicMs() });
      return true;
    }
    if (this.clock.monotonicMs() - known.since < SILENCE_MS) return true;
    this.seen.delete(id);
    // a heartbeat that is acknowledged meanwhile grants a lease, so the removal must conflict with it
    const isRemoved = await this.container.runTx(async (tx) => {
      const isSilent = (await this.lastBeat(id, tx)) === beat;
      await (isSilent ? this.object.punchDkey(tx, dkeyOf(id)) : tx.abort());
      return isSilent;
    });
    if (isRemoved) log.warn(`lock session ${id} has sent no heartbeat for ${SILENCE_MS / 1000} s: its locks are released`);
    return !isRemoved;
  }

  async end(): Promise<void> {
    clearInterval(this.timer);
    if (!this.started) return;
    await this.started;
    await this.object.punchDkey(undefined, dkeyOf(this.id));
  }

  private async beatUntilLeased(): Promise<void> {
    await (this.started ??= this.begin().catch((error: unknown) => {
      // the next lock tries again
      this.started = undefined;
      throw error;
    }));
    for (let renewals = 0; !this.hasLease && !this.isLost; renewals++) {
      if (renewals === RENEWALS_MAX) throw new DaosError('TIMEDOUT', `renewing the lock lease takes more than ${LEASE_MS / 1000} s`);
      await this.beatAgain();
    }
  }

  private async begin(): Promise<void> {
    await this.beat(Cond.DKEY_INSERT);
    this.timer = setInterval(() => {
      this.beatAgain().catch((error: unknown) => log.debug(`heartbeat of the lock session: ${String(error)}`));
    }, BEAT_MS);
    this.timer.unref();
  }

  private async beatAgain(): Promise<void> {
    try {
      await this.beat(Cond.DKEY_UPDATE);
    } catch (error) {
      if (!isDaosError(error, 'NONEXIST')) throw error;
      if (this.isLost) return;
      this.isLost = true;
      clearInterval(this.timer);
      log.error(`the file locks of this client have expired: it sent no heartbeat for ${SILENCE_MS / 1000} s`);
      this.lost();
    }
  }

  private async beat(flags: number): Promise<void> {
    const leaseEnd = { monotonicMs: this.clock.monotonicMs() + LEASE_MS, wallMs: this.clock.wallMs() + LEASE_MS };
    const value = Buffer.alloc(8);
    value.writeBigUInt64LE(++this.beats);
    await this.object.update(undefined, dkeyOf(this.id), [{ akey: AKEY_BEAT, type: 'single', value }], { flags });
    if (leaseEnd.monotonicMs >= this.leaseEnd.monotonicMs) this.leaseEnd = leaseEnd;
  }

  private async lastBeat(id: string, tx?: Transaction): Promise<string | undefined> {
    const [value] = await this.object.fetch(tx, dkeyOf(id), [{ akey: AKEY_BEAT, type: 'single' }]);
    return value && value.size > 0 ? Buffer.from(value.data).toString('hex') : undefined;
  }
}

function dkeyOf(id: string): Buffer {
  return Buffer.from(`s:${id}`);
}
