import { DaosError, isDaosError, pause, type Epoch, type Uuid } from '@daos/common';
import type { DsContHandle } from '@daos/container/ds';
import { systemClock, type Clock } from '@daos/gurt';

import { LeaseLevel, ObjFlag, SESSION_VALID_MS, type ObjHead } from '../../rpc.js';
import { admit, recallAll, type Access, type AdmissionHost } from './admission.js';
import { LeaseTable, type LeaseKey } from './lease_table.js';

/** Its timers do not keep a stopping engine alive. */
const backgroundClock: Clock = {
  ...systemClock,
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs).unref();
    return { cancel: () => clearTimeout(timer) };
  },
};

export interface ContainerSessions extends AdmissionHost {
  readonly table: LeaseTable;
  /** Any handle of the container, for the version of the pool map. */
  readonly handle: DsContHandle;
}

export interface SessionsHost {
  now(): Epoch;
  lookup(pool: Uuid, handle: Uuid): unknown;
  writesSettled(): Promise<void>;
}

/** The lease tables of a target. A container without sessions has none, and its requests pay one map lookup. */
export class TargetSessions {
  private readonly containers = new Map<Uuid, ContainerSessions>();
  private starting: Promise<void> | undefined;
  private rewriteChanges = 0;

  constructor(private readonly host: SessionsHost) {}

  /** Leases are not persistent: after a restart, modifications wait until no client can trust one of the previous process. */
  awaitEarlierSessions(): void {
    const leftMs = SESSION_VALID_MS - process.uptime() * 1000;
    if (leftMs > 0) this.starting = pause(leftMs).then(() => (this.starting = undefined));
  }

  find(container: Uuid): ContainerSessions | undefined {
    return this.containers.size === 0 ? undefined : this.containers.get(container);
  }

  of(handle: DsContHandle): ContainerSessions {
    const { containerUuid, poolUuid } = handle;
    let sessions = this.containers.get(containerUuid);
    if (sessions) return sessions;
    const { host } = this;
    const table = new LeaseTable(
      backgroundClock,
      () => host.now(),
      () => this.containers.delete(containerUuid),
    );
    sessions = {
      table,
      handle,
      clock: backgroundClock,
      writesSettled: () => host.writesSettled(),
      async isEvicted({ caller }) {
        try {
          await host.lookup(poolUuid, caller.handle);
          return false;
        } catch (error) {
          return isDaosError(error, 'NO_HDL');
        }
      },
    };
    this.containers.set(containerUuid, sessions);
    return sessions;
  }

  /** False when a modification can skip `admitWrite`. */
  concerns({ container }: ObjHead): boolean {
    return this.starting !== undefined || this.find(container) !== undefined;
  }

  /** Runs a modification when no other client holds a lease on what it writes, or an exclusive one on what it has read. */
  async admitWrite<T>(head: ObjHead, writes: readonly LeaseKey[], reads: readonly LeaseKey[], run: () => Promise<T>): Promise<T> {
    const { rewriteChanges } = this;
    const proceed = (): Promise<T> => {
      if (rewriteChanges === this.rewriteChanges) return run();
      throw new DaosError('AGAIN', 'a rollback or restore has begun or ended while the modification was waiting');
    };
    if (this.starting) await this.starting;
    const sessions = this.find(head.container);
    if (!sessions) return proceed();
    const accesses: Access[] = writes.map((key) => ({ key, keep: LeaseLevel.NONE }));
    for (const key of reads) accesses.push({ key, keep: LeaseLevel.SHARED });
    return admit(sessions, sessions.table, head, accesses, proceed);
  }

  /** The modifications that are waiting in `admitWrite` have to be admitted again. */
  rewriteChanging(): void {
    this.rewriteChanges++;
  }

  /** Under a lease that outlived a rewrite, a client would buffer new changes in a generation that has ended. */
  async frozen(container: Uuid): Promise<void> {
    const sessions = this.find(container);
    if (sessions) await recallAll(sessions, sessions.table);
  }

  /** DER_EP_RO for a modification that depends on a session which has ended; undefined for any other. */
  fence(head: ObjHead): Promise<never> | undefined {
    if ((head.flags & (ObjFlag.LEASED | ObjFlag.IN_SESSION)) === 0) return undefined;
    const isLeased = (head.flags & ObjFlag.LEASED) !== 0;
    const isLost = (head.flags & ObjFlag.LEASE_LOST) !== 0;
    if (!isLost && !(this.find(head.container)?.table.isFenced(head, isLeased) ?? isLeased)) return undefined;
    return Promise.reject(new DaosError('EP_RO', 'the session in which the modification was made has ended'));
  }

  /** Resolves when no client trusts a lease of an older pool map. A rebuild waits for that, because new shards know no leases. */
  async olderMapsOver(): Promise<void> {
    const waits = [...this.containers.values()].map(({ table, handle }) => table.staleTrustMs(handle.poolMapVersion));
    if (waits.some((ms) => ms > 0)) await pause(Math.max(...waits));
  }
}
