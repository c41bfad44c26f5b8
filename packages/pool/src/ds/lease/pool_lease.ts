import { TAG_SYSTEM, type RpcReply } from '@daos/cart';
import { DaosError, Retry, hlcToMs, type Epoch, type Uuid } from '@daos/common';
import { RasId, RasSeverity, RasType, raiseRas } from '@daos/engine';
import { RateLimit, errorMessage, getLogger, systemClock } from '@daos/gurt';
import { ACCEPT_ROLLBACK, StorageHistory } from '@daos/rdb';

import { POOL_LEASE, type LeaseGrant, type LeaseRenewal } from '../../lease_rpc.js';
import { OwnFaults } from '../faults/own_faults.js';
import { ChildOp, type LeaseArgs } from '../shard/child.js';
import type { PoolMapRecord } from '../shard/storage.js';
import type { PoolSystem } from '../system.js';
import { LeaseGrantor } from './grantor.js';
import { LeaseHolder } from './lease_holder.js';
import { LEASE_MS, RENEW_MS, processClockMs } from './terms.js';

type LeaseAnswer = LeaseGrant & { readonly service?: Pick<PoolMapRecord, 'term' | 'leaderRank' | 'svcRanks'> | undefined };

const COMPLAINT_MS = 600_000;
const log = getLogger('pool');

/** This engine's part in the leases of one pool: it holds one, and grants those of others if it has a replica of the pool service. */
export class PoolLease {
  readonly grantor = new LeaseGrantor();
  readonly faults: OwnFaults;
  readonly startedMs = processClockMs();
  /** Of the map that all targets have. */
  mapVersion = 0;
  private readonly holder: LeaseHolder;
  private readonly complaints = new RateLimit(COMPLAINT_MS);
  private ticker: NodeJS.Timeout | undefined;
  private isAlone = false;
  private marking: Promise<void> | undefined;

  private constructor(
    private readonly system: PoolSystem,
    private readonly pool: Uuid,
    readonly history: StorageHistory,
  ) {
    const { xs } = system;
    this.faults = new OwnFaults(system, pool);
    this.holder = new LeaseHolder({
      clock: { monotonicMs: processClockMs, setTimer: (delayMs, run) => systemClock.setTimer(delayMs, run) },
      history,
      mark: () => this.mark(),
      wallMs: () => Date.now(),
      peers: () => this.peers(),
      status: () => ({
        mapVersion: this.mapVersion,
        oldestOpen: this.faults.oldestOpen,
        report: { ...this.faults.report(), isLeaving: system.isLeaving, isRolledBack: history.state === 'rolledBack' },
      }),
      send: (rank, renewal, wantsMap) => this.send(rank, renewal, wantsMap),
      rolledBack: (witnessed) => this.rolledBack(witnessed),
      // A target that misses a state stops serving by itself.
      publish: (state) => void xs.onTargets<LeaseArgs, void>(ChildOp.LEASE, { pool, state }).catch(() => undefined),
    });
  }

  /** `isNew`: the pool's storage has just been created. */
  static async open(system: PoolSystem, pool: Uuid, isNew: boolean): Promise<PoolLease> {
    const history = await StorageHistory.open(system.storage.dir(pool), () => system.xs.hlc.get());
    if (isNew) history.accept();
    return new PoolLease(system, pool, history);
  }

  start(mapVersion: number): void {
    this.ticker = setInterval(() => this.faults.poll(), RENEW_MS);
    this.mapAdopted(mapVersion);
  }

  async stop(): Promise<void> {
    clearInterval(this.ticker);
    this.holder.stop();
    await this.history.idle();
  }

  mapAdopted(mapVersion: number): void {
    this.mapVersion = mapVersion;
    this.isAlone = this.system.serviceRecord(this.pool) !== undefined && this.system.lookup(this.pool).map?.ranks().length === 1;
    void this.renew();
  }

  renew(): Promise<void> {
    return this.holder.renew();
  }

  /** Serves POOL_LEASE. */
  grant(rank: number, renewal: LeaseRenewal, wantsMap: boolean): RpcReply<LeaseAnswer> {
    const { map, record } = this.system.lookup(this.pool);
    const { history } = this;
    const witnessed = rank === this.system.xs.engine.rank ? 0n : history.witness(rank, renewal.mark);
    const replicas = this.replicas();
    if (!map || !record) {
      return { output: { isGranted: false, mapVersion: 0, replicas, settled: 0, writable: 0, horizon: 0n, witnessed } };
    }
    const view = { map, replicas, isCurrent: history.state === 'current', nowMs: processClockMs() };
    const output = { ...this.grantor.renew(rank, renewal, view), witnessed };
    if (!wantsMap || map.version <= renewal.mapVersion) return { output };
    const { term, leaderRank, svcRanks } = record;
    return { output: { ...output, service: { term, leaderRank, svcRanks } }, data: [record.map] };
  }

  /** Serves POOL_DISCARDED. The service replica is as outdated as the data was. */
  async discarded(): Promise<void> {
    if (this.history.state !== 'rolledBack') return;
    await this.system.services.stop(this.pool, { destroy: true });
    this.history.accept();
    await this.history.advance();
    await this.renew();
  }

  private replicas(): LeaseGrant['replicas'] {
    return this.system.replicaOf(this.pool)?.replicas() ?? [];
  }

  /** The only replica needs another rank as its witness. */
  private peers(): { replicas: readonly number[]; witnesses: readonly number[] } {
    const { map, record } = this.system.lookup(this.pool);
    const { rank: self } = this.system.xs.engine;
    const own = this.replicas().map(({ rank }) => rank);
    const replicas = record?.svcRanks ?? own;
    const other = replicas.every((rank) => rank === self) ? map?.enabledRanks().find((rank) => rank !== self) : undefined;
    return { replicas, witnesses: other === undefined ? own : [...own, other] };
  }

  private async send(rank: number, renewal: LeaseRenewal, wantsMap: boolean): Promise<LeaseGrant> {
    const { system, pool } = this;
    const options = { timeoutMs: LEASE_MS / 2, signal: system.stopping.signal };
    try {
      const { output, data } = await system.caller.call({ rank, tag: TAG_SYSTEM }, POOL_LEASE, { pool, wantsMap, ...renewal }, options);
      const { service, mapVersion } = output;
      if (service) system.updateMap(pool, { ...service, mapVersion, map: Buffer.from(data) }).catch((error) => this.complain('map', error));
      return output;
    } catch (error) {
      if (Retry.isSilent(error)) system.peers.suspect(rank);
      throw error instanceof DaosError ? error : new DaosError('MISC', errorMessage(error));
    }
  }

  /** Advances the own mark, and stores those of the peers. A pool of one rank has no witness. */
  async mark(): Promise<void> {
    if (this.isAlone) return;
    await (this.marking ??= this.history
      .advance()
      .catch((error: unknown) => this.complain('mark', error))
      .finally(() => (this.marking = undefined)));
  }

  private rolledBack(witnessed: Epoch): void {
    const { system, pool, history } = this;
    const lost = history.mark > 0n && witnessed > history.mark ? ` by ${Math.ceil(hlcToMs(witnessed - history.mark) / 1000)} s` : '';
    history.rolledBack().catch((error: unknown) => this.complain('mark', error));
    raiseRas(system.xs, {
      id: RasId.POOL_STORAGE_ROLLED_BACK,
      type: RasType.INFO,
      severity: RasSeverity.ERROR,
      msg: `the storage of this rank has gone back in time${lost}; it serves nothing until it is refilled (${ACCEPT_ROLLBACK}=1 overrides that)`,
      poolUuid: pool,
    });
  }

  private complain(subject: 'map' | 'mark', error: unknown): void {
    this.complaints.run(subject, () => log.warn(`pool ${this.pool}: cannot store its ${subject}: ${errorMessage(error)}`));
  }
}
