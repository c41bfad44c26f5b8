import { TAG_SYSTEM, type CallResult, type RpcReply } from '@daos/cart';
import { DaosError, Retry, hlcToMs, type Epoch, type Uuid } from '@daos/common';
import { RasId, RasSeverity, RasType, raiseRas } from '@daos/engine';
import { RateLimit, errorMessage, getLogger, systemClock } from '@daos/gurt';
import { StorageHistory, type StorageState } from '@daos/rdb';

import { POOL_LEASE, POOL_LEASE_MUTUAL, type LeaseGrant, type LeaseRenewal } from '../../lease_rpc.js';
import { OwnFaults } from '../faults/own_faults.js';
import { Divergence } from '../restore/divergence.js';
import { ImageRecord } from '../restore/image_record.js';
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
  readonly image: ImageRecord;
  readonly divergence: Divergence;
  readonly startedMs = processClockMs();
  /** Of the map that all targets have. */
  mapVersion = 0;
  private readonly holder: LeaseHolder;
  private readonly complaints = new RateLimit(COMPLAINT_MS);
  private ticker: NodeJS.Timeout | undefined;
  private servingRanks: readonly number[] = [];
  private isAlone = false;
  private fenced = false;
  private marking: Promise<void> | undefined;

  private constructor(
    private readonly system: PoolSystem,
    private readonly pool: Uuid,
    readonly history: StorageHistory,
  ) {
    const { xs } = system;
    this.faults = new OwnFaults(system, pool);
    this.image = new ImageRecord(history, xs.engine.rank);
    if (history.state === 'current') this.image.accept();
    this.divergence = new Divergence(history);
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
      publish: (state) =>
        void xs.onTargets<LeaseArgs, void>(ChildOp.LEASE, { pool, state: { ...state, storage: this.storage } }).catch(() => undefined),
    });
  }

  /** `isNew`: the pool's storage has just been created. */
  static async open(system: PoolSystem, pool: Uuid, isNew: boolean): Promise<PoolLease> {
    const history = await StorageHistory.open(system.storage.dir(pool), () => system.xs.hlc.get());
    if (isNew) history.accept();
    return new PoolLease(system, pool, history);
  }

  /** A fenced rank is treated like one that is rolled back. */
  get storage(): StorageState {
    return this.fenced ? 'rolledBack' : this.history.state;
  }

  /** A reintegration must keep nothing of it. */
  get isOutdated(): boolean {
    return this.history.state === 'rolledBack' || this.divergence.isDiverged;
  }

  get isFenced(): boolean {
    return this.fenced;
  }

  /** While a rollback is being accepted, the rank neither serves nor grants. */
  setFenced(isFenced: boolean): void {
    this.fenced = isFenced;
    this.holder.announce();
    void this.renew();
  }

  /** A peer remembers this mark of the rank. */
  judge(witnessed: Epoch): void {
    if (this.history.state !== 'rolledBack' && this.history.isContradictedBy(witnessed)) this.rolledBack(witnessed);
  }

  /** Whether a peer remembers a mark that this rank has lost, after the pool has continued without that peer. */
  hasDivergedFrom(peer: number, remembered: Epoch): boolean {
    if (!this.history.isContradictedBy(remembered)) return false;
    const { map } = this.system.lookup(this.pool);
    return map !== undefined && this.image.hasServedWithout(peer, map);
  }

  /** Durably makes the storage current, whatever the peers remember. */
  async accept(): Promise<void> {
    this.history.accept();
    this.image.accept();
    this.image.advance(this.system.xs.hlc.get());
    await this.history.advance();
  }

  start(mapVersion: number): void {
    this.ticker = setInterval(() => {
      this.faults.poll();
      this.system.peers.patrol(this.servingRanks);
    }, RENEW_MS);
    this.mapAdopted(mapVersion);
  }

  async stop(): Promise<void> {
    clearInterval(this.ticker);
    this.holder.stop();
    await this.history.idle();
  }

  mapAdopted(mapVersion: number): void {
    this.mapVersion = mapVersion;
    const map = this.system.serviceRecord(this.pool) && this.system.lookup(this.pool).map;
    this.isAlone = map?.ranks().length === 1;
    this.servingRanks = map?.servingRanks() ?? [];
    if (map) this.image.follow(map);
    this.noteServing();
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
    const view = { map, replicas, isCurrent: this.storage === 'current', nowMs: processClockMs() };
    const output = { ...this.grantor.renew(rank, renewal, view), witnessed };
    if (!wantsMap || map.version <= renewal.mapVersion) return { output };
    const { term, leaderRank, svcRanks } = record;
    return { output: { ...output, service: { term, leaderRank, svcRanks } }, data: [record.map] };
  }

  /** Serves POOL_DISCARDED. The service replica is as outdated as the data was. */
  async discarded(): Promise<void> {
    if (!this.isOutdated) return;
    await this.system.services.stop(this.pool, { destroy: true });
    this.divergence.clear();
    await this.accept();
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
    const other = replicas.every((rank) => rank === self) ? map?.servingRanks().find((rank) => rank !== self) : undefined;
    return { replicas, witnesses: other === undefined ? own : [...own, other] };
  }

  private async send(rank: number, renewal: LeaseRenewal, wantsMap: boolean): Promise<LeaseGrant> {
    const { system, pool } = this;
    try {
      const { output, data } = await this.call(rank, { pool, wantsMap, ...renewal });
      const { service, mapVersion } = output;
      if (service) system.updateMap(pool, { ...service, mapVersion, map: Buffer.from(data) }).catch((error) => this.complain('map', error));
      // Stopping would not bring the lost history back.
      return this.hasDivergedFrom(rank, output.witnessed) ? { ...output, witnessed: 0n } : output;
    } catch (error) {
      if (Retry.isSilent(error)) system.peers.suspect(rank);
      throw error instanceof DaosError ? error : new DaosError('MISC', errorMessage(error));
    }
  }

  private async call(rank: number, input: LeaseRenewal & { pool: Uuid; wantsMap: boolean }): Promise<CallResult<LeaseAnswer>> {
    const { system, history } = this;
    const to = { rank, tag: TAG_SYSTEM };
    const options = { timeoutMs: LEASE_MS / 2, signal: system.stopping.signal };
    if (rank === system.xs.engine.rank) return system.caller.call(to, POOL_LEASE, input, options);
    const marks = { witnessed: history.witnessed.get(rank) ?? 0n, remembered: this.divergence.remembered(rank) };
    const result = await system.caller.call(to, POOL_LEASE_MUTUAL, { ...marks, ...input }, options);
    history.witness(rank, result.output.mark);
    if (result.output.isDiverged && this.divergence.reportedBy(rank)) this.diverged(rank);
    return result;
  }

  /** Advances the own mark, and stores those of the peers. A pool of one rank has no witness. */
  async mark(): Promise<void> {
    if (this.isAlone) return;
    this.noteServing();
    await (this.marking ??= this.history
      .advance()
      .catch((error: unknown) => this.complain('mark', error))
      .finally(() => (this.marking = undefined)));
  }

  private noteServing(): void {
    if (this.holder.hasLease && this.storage === 'current') this.image.advance(this.system.xs.hlc.get());
  }

  private rolledBack(witnessed: Epoch): void {
    const { system, pool, history } = this;
    const lost = history.mark > 0n && witnessed > history.mark ? ` by ${Math.ceil(hlcToMs(witnessed - history.mark) / 1000)} s` : '';
    this.image.rewind();
    history.rolledBack().catch((error: unknown) => this.complain('mark', error));
    raiseRas(system.xs, {
      id: RasId.POOL_STORAGE_ROLLED_BACK,
      type: RasType.INFO,
      severity: RasSeverity.ERROR,
      msg: `the storage of this rank has gone back in time${lost}; it serves nothing until it is refilled, or until dmg system accept-rollback`,
      poolUuid: pool,
    });
    this.holder.announce();
    system.restores.detected(pool);
  }

  private diverged(peer: number): void {
    void this.mark();
    raiseRas(this.system.xs, {
      id: RasId.POOL_STORAGE_ROLLED_BACK,
      type: RasType.INFO,
      severity: RasSeverity.ERROR,
      msg: `the pool has continued from an old image of rank ${peer}, without the newer writes of this rank; see dmg system accept-rollback --dry-run`,
      poolUuid: this.pool,
    });
  }

  private complain(subject: 'map' | 'mark', error: unknown): void {
    this.complaints.run(subject, () => log.warn(`pool ${this.pool}: cannot store its ${subject}: ${errorMessage(error)}`));
  }
}
