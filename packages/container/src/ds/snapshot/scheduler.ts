import { ContProp, DaosError, isDaosError, type PropertyEntry, type Uuid } from '@daos/common';
import { Upkeep, getLogger } from '@daos/gurt';
import { decodeU64, encodeU64 } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';

import { contNumber } from '../cont_props.js';
import type { ContService } from '../cont_service.js';
import { ContKey, contPath } from '../layout.js';
import { contCheckRedundancy } from '../redundancy.js';
import { checkNoRewrite } from './rewrite.js';
import { dueSnapshots, slotOf, surplusSnapshots, type ScheduleState } from './schedule_plan.js';
import { removeSnapshot, storedSnapshots, takeSnapshot } from './store.js';

/** The clock is polled, because a timer stands still while its host is suspended. */
const POLL_MS = 15_000;
const log = getLogger('cont');

/** Takes and destroys the scheduled snapshots of a pool's containers. What is due follows from the database, so any leader can go on. */
export class SnapshotScheduler {
  private readonly upkeep = new Upkeep(() => this.run(), { retryMs: POLL_MS, onFailure: (error) => this.complain('', error) });
  private timer: NodeJS.Timeout | undefined;
  /** The hour in which the last run began. */
  private hour = 0;

  constructor(private readonly service: ContService) {}

  start(): void {
    this.upkeep.start();
  }

  stop(): void {
    this.poll(false);
    void this.upkeep.stop();
  }

  /** Call it in the transaction that stores properties. */
  propsStored(tx: RdbTx, container: Uuid, props: readonly PropertyEntry[]): void {
    if (!props.some(({ number }) => number === ContProp.SNAP_SCHEDULE)) return;
    tx.update(contPath(container), ContKey.SCHEDULE_SET, encodeU64(this.service.pool.host.hlc.get()));
    this.recheck();
    this.poll(true);
  }

  /** Runs at the next poll. By then, a new container has its file system. */
  recheck(): void {
    this.hour = 0;
  }

  /** Runs now, rather than at the next poll. */
  request(): void {
    this.upkeep.request();
  }

  stateOf(tx: RdbTx, container: Uuid): ScheduleState {
    const schedule = contNumber(tx, container, ContProp.SNAP_SCHEDULE);
    const setAt = tx.lookup(contPath(container), ContKey.SCHEDULE_SET);
    if (schedule === 0n || !setAt) return { schedule: 0n, setAt: 0n, snapshots: [], now: 0n };
    return { schedule, setAt: decodeU64(setAt), snapshots: storedSnapshots(tx, container), now: this.service.pool.host.hlc.get() };
  }

  /** False when a container has to be tried again. */
  async run(): Promise<boolean> {
    const { service } = this;
    const containers = await service.pool.read((tx) => {
      const scheduled = service.living(tx).filter((uuid) => contNumber(tx, uuid, ContProp.SNAP_SCHEDULE) !== 0n);
      if (scheduled.length > 0) this.hour = this.presentHour();
      this.poll(scheduled.length > 0);
      return scheduled;
    });
    let isDone = true;
    for (const container of containers) {
      await this.serve(container).catch((error: unknown) => {
        isDone = false;
        this.complain(` of container ${container}`, error);
      });
    }
    return isDone;
  }

  /** Nothing is destroyed unless all new snapshots exist, and none is taken of a container that may have lost data. */
  private async serve(container: Uuid): Promise<void> {
    const { service } = this;
    const { pool, host } = service;
    const check = (tx: RdbTx): void => {
      service.checkExists(tx, container);
      if (service.isDestroying(tx, container)) throw new DaosError('NONEXIST', `container ${container} is being destroyed`);
      checkNoRewrite(tx, container);
      contCheckRedundancy(tx, pool.map, container);
    };
    const removeOldest = async (tx: RdbTx): Promise<boolean> => {
      check(tx);
      const [epoch] = surplusSnapshots(this.stateOf(tx, container));
      if (epoch !== undefined) removeSnapshot(service, tx, container, epoch);
      return epoch !== undefined;
    };
    for (const due of await pool.read((tx) => dueSnapshots(this.stateOf(tx, container)))) {
      await takeSnapshot(service, container, { ...due, check });
    }
    while (await pool.change(removeOldest)) await host.snapshotDeleted(service.ranks(), pool.uuid, container);
  }

  private poll(isNeeded: boolean): void {
    if (!isNeeded) clearInterval(this.timer);
    const check = (): void => (this.presentHour() === this.hour ? undefined : this.request());
    this.timer = isNeeded ? (this.timer ?? setInterval(check, POLL_MS).unref()) : undefined;
  }

  private presentHour(): number {
    return slotOf('hourly', this.service.pool.host.hlc.get());
  }

  private complain(subject: string, error: unknown): void {
    if (isDaosError(error, 'NOTLEADER', 'SHUTDOWN', 'CANCELED', 'NONEXIST')) return;
    log.warn(`pool ${this.service.pool.uuid}: the scheduled snapshots${subject} are delayed: ${String(error)}`);
  }
}
