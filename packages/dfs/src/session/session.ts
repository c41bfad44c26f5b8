import { randomBytes } from 'node:crypto';

import { LeaseLevel, SESSION_VALID_MS, type Container, type DaosObject, type ObjectLease, type Tx } from '@daos/client';
import { Cond, DaosError, isDaosError, pause, type Uuid } from '@daos/common';
import { getLogger, systemClock, type Clock } from '@daos/gurt';

import { littleEndian } from '../layout.js';

const log = getLogger('dfs');

const IODS = ['beat', 'client'].map((akey) => ({ akey, type: 'single' as const }));
/** A record that has lost its exclusive lease is written again within this time. */
const RENEW_MS = 5000;
/** While a rollback refuses the write. Other clients have been counting the silence meanwhile. */
const BUSY_RENEW_MS = 250;
/** A record that stays the same for so long, by the clock of a client that has read it, is that of a dead session. */
const SILENCE_MS = 20_000;
/** After this much silence, a client checks that no rollback is the cause. */
const PROBE_MS = SILENCE_MS / 2;
/** From that check to the removal, at least: a rollback may have been aborted just before it. */
const GRACE_MS = 8 * BUSY_RENEW_MS;
/** The target is asked at most this often whether one client has ended. */
const ASK_MS = 500;
/** A write that is acknowledged too late proves nothing, and is repeated: slow servers get a minute or more, as for an RPC. */
const RENEWALS_MAX = 60_000 / SESSION_VALID_MS;

export type LeaseClock = Pick<Clock, 'monotonicMs' | 'wallMs'>;

/** Of another session, since its record last changed. */
interface Silence {
  readonly beat: string;
  readonly generation: bigint | undefined;
  sinceMs: number;
  askedMs: number;
  /** When the container was found to be writable. */
  writableMs?: number;
}

/** One stored record of a session. After a loss there is another. */
class Incarnation {
  readonly id = randomBytes(12).toString('hex');
  readonly dkey = dkeyOf(this.id);
  count = 0n;
  lease: ObjectLease | undefined;
  /** The tick of the lease session before which the record was last known to exist. */
  writtenAt = 0;
  /** Nobody else has read the record since it was written. */
  isUnread = false;
  /** By both clocks: the monotonic one stands still while the machine is suspended, and the wall clock can be set back. */
  trustedUntil = { monotonicMs: -Infinity, wallMs: -Infinity };
}

/**
 * The owner of a client's file locks and orphans. It is a record in the superblock's object, under an exclusive lease of the container's
 * `LeaseSession`, so it lives and ends with the client's other leases, and an idle client writes nothing.
 *
 * 1. Another client that meets one of its locks or orphans reads the record, which recalls the lease.
 * 2. A client that is alive leases the record again and changes it. It also does so after an engine has restarted.
 * 3. The other client removes the record when a target knows that the owner's process has ended, or when it stays the same for 20 s.
 * 4. The owner relies on its locks only while no removal can have happened: under the lease, or just after a write.
 */
export class Session {
  /** A lease keeps the process alive. Without one, the record is written every 5 s. */
  usesLease = false;
  /** They are called when other clients have declared the session dead. It goes on under a new `id`. */
  readonly onLost = new Set<() => void>();
  private own = new Incarnation();
  private readonly seen = new Map<string, Silence>();
  private timer: NodeJS.Timeout | undefined;
  private retry: NodeJS.Timeout | undefined;
  private unsubscribe: (() => void) | undefined;
  private renewing: Promise<void> | undefined;

  constructor(
    private readonly container: Container,
    private readonly object: DaosObject,
    private readonly clock: LeaseClock = systemClock,
  ) {}

  get id(): string {
    return this.own.id;
  }

  /** True while no other client can have declared this session dead. */
  get hasLease(): boolean {
    const { lease, writtenAt, trustedUntil } = this.own;
    if (lease && lease.heldSince < writtenAt && this.container.leaseSession().holds(lease, LeaseLevel.SHARED)) return true;
    return this.clock.monotonicMs() < trustedUntil.monotonicMs && this.clock.wallMs() < trustedUntil.wallMs;
  }

  /** Resolves when the session `hasLease`, perhaps under a new `id`. The first call stores it. */
  renew(): Promise<void> {
    return (this.renewing ??= this.writeUntilLeased().finally(() => (this.renewing = undefined)));
  }

  /** False when the session has ended, or is ended by this call: its locks and orphans are then anybody's to remove. */
  async isAlive(id: string): Promise<boolean> {
    const { container, object, seen } = this;
    const [leases, dkey] = [container.leaseSession(), dkeyOf(id)];
    // A read recalls no lease of the same container handle.
    if (id === this.id || leases.levelOf(object.oid, dkey) === LeaseLevel.EXCLUSIVE) return true;
    const { beat, client } = await this.read(dkey);
    const [nowMs, before] = [this.clock.monotonicMs(), seen.get(id)];
    seen.delete(id);
    if (beat === undefined) return false;
    // No client could write during a rollback, so its silence until then says nothing.
    const generation = container.generation?.id;
    const known: Silence =
      before?.beat === beat && before.generation === generation
        ? before
        : { beat, generation, sinceMs: nowMs, askedMs: before?.askedMs ?? -Infinity };
    seen.set(id, known);
    if (!(await this.hasExpired(known, nowMs))) {
      if (!client || nowMs - known.askedMs < ASK_MS) return true;
      if (!(await leases.hasEnded(client, object.oid, dkey))) {
        known.askedMs = nowMs;
        return true;
      }
    }
    seen.delete(id);
    // A write that is acknowledged meanwhile lets the owner go on, so the removal must conflict with it.
    const isRemoved = await container.runTx(async (tx) => {
      const isSilent = ((await this.read(dkey, tx)).beat ?? beat) === beat;
      await (isSilent ? object.punchDkey(tx, dkey) : tx.abort());
      return isSilent;
    });
    if (isRemoved) log.warn(`the client of session ${id} has died or is not responding: its locks and unlinked files are released`);
    return !isRemoved;
  }

  async end(): Promise<void> {
    await this.renewing?.catch(() => undefined);
    const { count, dkey } = this.retire();
    try {
      if (count > 0n) await this.object.punchDkey(undefined, dkey);
    } catch (error) {
      // A rollback is or was in the way. The next client that meets the record removes it.
      if (!isDaosError(error, 'BUSY', 'STALE', 'NO_HDL')) throw error;
    }
  }

  /** An aborted rollback begins no generation, so only a modification tells whether the owner could have written. */
  private async hasExpired(silence: Silence, nowMs: number): Promise<boolean> {
    if (nowMs - silence.sinceMs < PROBE_MS) return false;
    if (silence.writableMs === undefined && !(await this.isWritable())) {
      silence.sinceMs = this.clock.monotonicMs();
      return false;
    }
    silence.writableMs ??= this.clock.monotonicMs();
    if (nowMs - silence.sinceMs < SILENCE_MS) return false;
    const leftMs = silence.writableMs + GRACE_MS - this.clock.monotonicMs();
    if (leftMs > 0) await pause(leftMs);
    return true;
  }

  /** Stores nothing: no session has the empty ID. */
  private async isWritable(): Promise<boolean> {
    try {
      await this.object.punchDkey(undefined, dkeyOf(''), { flags: Cond.PUNCH });
    } catch (error) {
      if (isDaosError(error, 'BUSY', 'STALE')) return false;
      if (!isDaosError(error, 'NONEXIST')) throw error;
    }
    return true;
  }

  private async writeUntilLeased(): Promise<void> {
    for (let renewals = 0; renewals === 0 || !this.hasLease; renewals++) {
      if (renewals === RENEWALS_MAX) throw new DaosError('TIMEDOUT', 'the servers take too long to renew the session of this client');
      const generation = this.container.generation?.id;
      try {
        await this.write(this.own);
      } catch (error) {
        if (this.container.generation?.id !== generation) continue;
        if (!isDaosError(error, 'NONEXIST')) throw error;
        this.lose('has expired');
      }
    }
    this.timer ??= setInterval(() => this.keepAlive(), RENEW_MS).unref();
    // Under the same ID, locks that it has released since would be held for good.
    this.unsubscribe ??= this.container.generation?.onChange(({ isSystemRestored }) => {
      if (isSystemRestored) this.lose('has ended with the restore of the system');
    });
  }

  private keepAlive(): void {
    const { own } = this;
    if (own.isUnread) return;
    this.renew().catch((error: unknown) => {
      log.debug(`renewing the session: ${String(error)}`);
      clearTimeout(this.retry);
      if (own === this.own && isDaosError(error, 'BUSY')) this.retry = setTimeout(() => this.keepAlive(), BUSY_RENEW_MS).unref();
    });
  }

  private lose(how: string): void {
    log.error(`the session of this client ${how}: its file locks and unlinked open files are lost`);
    this.retire();
    for (const listener of this.onLost) listener();
  }

  private async write(own: Incarnation): Promise<void> {
    const { object, clock } = this;
    const leases = this.container.leaseSession();
    if (this.usesLease) {
      own.lease ??= leases.lease(object.oid, own.dkey, { recalled: () => void (own.isUnread = false) });
      await leases.acquire([own.lease], LeaseLevel.EXCLUSIVE);
    }
    const [at, monotonicMs, wallMs] = [leases.tick(), clock.monotonicMs(), clock.wallMs()];
    const values = { beat: littleEndian(own.count + 1n, 8), client: (this.usesLease && leases.client) || '' };
    const iods = Object.entries(values).flatMap(([akey, value]) => (value.length > 0 ? [{ akey, type: 'single' as const, value }] : []));
    const options = { flags: own.count > 0n ? Cond.DKEY_UPDATE : 0 };
    await object.update(undefined, own.dkey, iods, options).catch((error: unknown) => {
      if (!isDaosError(error, 'NOSPACE')) throw error;
      // Removing an open file takes a session.
      return this.container.runTx((tx) => {
        tx.intend('free');
        return object.update(tx, own.dkey, iods, options);
      });
    });
    [own.count, own.writtenAt, own.isUnread] = [own.count + 1n, at, own.lease?.level === LeaseLevel.EXCLUSIVE];
    own.trustedUntil = { monotonicMs: monotonicMs + SESSION_VALID_MS, wallMs: wallMs + SESSION_VALID_MS };
  }

  private retire(): Incarnation {
    const { own } = this;
    clearInterval(this.timer);
    clearTimeout(this.retry);
    this.unsubscribe?.();
    this.unsubscribe = undefined;
    if (own.lease) this.container.leaseSession().forget(own.lease);
    [this.own, this.timer] = [new Incarnation(), undefined];
    return own;
  }

  private async read(dkey: Buffer, tx?: Tx): Promise<{ beat: string | undefined; client: Uuid | undefined }> {
    const [beat, client] = (await this.object.fetch(tx, dkey, IODS)).map(({ size, data }) => (size > 0 ? Buffer.from(data) : undefined));
    return { beat: beat?.toString('hex'), client: client?.toString() };
  }
}

function dkeyOf(id: string): Buffer {
  return Buffer.from(`s:${id}`);
}
