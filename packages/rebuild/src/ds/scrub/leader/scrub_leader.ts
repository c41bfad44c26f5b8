import { isDeepStrictEqual } from 'node:util';

import {
  ComponentStatus,
  DaosError,
  UUID_NIL,
  hlcToMs,
  hlcToUnixNs,
  objectIdToString,
  pause,
  type Epoch,
  type PoolMap,
  type PoolTarget,
  type Uuid,
} from '@daos/common';
import { isInService, isUnknownRpc } from '@daos/common/internal';
import { errorMessage, forEachLimit, getLogger } from '@daos/gurt';
import { groupBy, severityOf } from '@daos/object/internal';
import { DamageState, type PoolDeviceErrors, type PoolScrubCounts, type PoolScrubRun } from '@daos/pool/internal';
import { DAMAGE_STATE_NAMES } from '@daos/pool/rpc';

import type { GroupDamage, ScrubOrder, ScrubProgress } from '../../../scrub_rpc.js';
import { GROUPS_MAX, isSameGroup, withErrors, withGroup, type DeviceScope, type ScrubRecord, type StoredOrder } from './record.js';

const POLL_MS_MIN = 50;
const POLL_MS_MAX = 1000;
const RANKS_IN_FLIGHT = 32;
const RECHECKS_IN_FLIGHT = 4;
/** Unasked, and at the earliest after a query. A round is followed by a rest of `RECHECK_REST` times its duration at least. */
const RECHECK_MS = 60_000;
const RECHECK_MS_MIN = 500;
const RECHECK_REST = 4;
const COUNTS = ['objects', 'totalObjects', 'bytes', 'repaired', 'unverified'] as const;

const log = getLogger('csum');

/** All calls fail with DER_NOTLEADER when another replica leads. */
export interface ScrubLeaderHost {
  readonly name: string;
  readonly map: PoolMap;
  now(): Epoch;
  store(record: ScrubRecord): Promise<void>;
  /** Called before a record without lost data replaces one that had some. */
  lossesEnded(): Promise<void>;
  poll(rank: number, targets: readonly number[], order: ScrubOrder | undefined, signal: AbortSignal): Promise<readonly ScrubProgress[]>;
  /** Undefined: the group is sound, or gone. */
  recheck(known: GroupDamage, signal: AbortSignal): Promise<GroupDamage | undefined>;
}

/**
 * Keeps a pool's record of damage, and drives its ordered scrubs, for as long as its service leads.
 *
 * 1. An order is stored, so that each later leader goes on with it. The targets store their own progress.
 * 2. The leader polls the targets in service until all have completed it.
 * 3. If one has left unfinished, others may have passed over its groups, so the order is repeated.
 *
 * Targets report damage as they find it. An entry ends only when the leader has had its group verified again.
 */
export class ScrubLeader {
  /** Lost groups that the current rebuild has met. */
  rebuildLosses = 0;
  private readonly over = new AbortController();
  private woken = new AbortController();
  private stored: Promise<unknown> = Promise.resolve();
  /** Of the order, by target ID. */
  private progress = { id: 0n, targets: new Map<number, ScrubProgress | undefined>() };
  private rechecking: Promise<void> | undefined;
  private recheckedMs = -Infinity;
  private recheckAtMs = 0;
  private readonly working: Promise<void>;

  constructor(
    private readonly host: ScrubLeaderHost,
    public record: ScrubRecord,
  ) {
    this.working = this.work();
  }

  async end(): Promise<void> {
    this.over.abort();
    this.woken.abort();
    await Promise.all([this.working, this.rechecking]);
  }

  get run(): PoolScrubRun | undefined {
    const { order, last } = this.record;
    return order ? this.runOf(order, 'running') : last;
  }

  /** Joins a running order that covers the scopes. Any other starts over, with both scopes. None: the whole pool. */
  order(reason: string, scopes: readonly DeviceScope[] = []): Promise<void> {
    return this.change((record) => this.withOrder(record, reason, scopes));
  }

  /** DER_NONEXIST if none is running. */
  async stop(): Promise<void> {
    await this.change((record) => {
      if (!record.order) throw new DaosError('NONEXIST', `${this.host.name} is not being scrubbed`);
      return { ...record, order: undefined, last: this.runOf(record.order, 'stopped') };
    });
    await this.pollAll(undefined);
  }

  clearErrors(): Promise<void> {
    return this.change((record) => ({ ...record, devices: [] }));
  }

  /** A verification of a part of the group can only make its entry worse. */
  reportDamage(damage: GroupDamage, isOfRebuild: boolean): Promise<void> {
    if (isOfRebuild && damage.state === DamageState.LOST) this.rebuildLosses++;
    return this.change((record) => {
      const known = record.groups.find((one) => isSameGroup(one, damage));
      if (known?.state !== damage.state) {
        const subject = `object ${objectIdToString(damage.unit.oid)} of container ${damage.container}`;
        log.error(`${this.host.name}: the verifier reports ${subject} as ${DAMAGE_STATE_NAMES[damage.state]}`);
      }
      if (!known || severityOf(known) < severityOf(damage)) return withGroup(record, damage, this.host.now());
      // A new entry object voids a recheck that began before.
      return { ...record, groups: record.groups.map((one) => (one === known ? { ...known } : one)) };
    });
  }

  reportErrors(errors: PoolDeviceErrors): Promise<void> {
    const { rank, device, checksum, io } = errors;
    return this.change((record) => {
      const counted = withErrors(record, errors);
      return checksum + io > 0 ? this.withOrder(counted, 'errors', [{ rank, device }]) : counted;
    });
  }

  /** Resolves when the entries have been verified again, unless that was done a moment ago. */
  refresh(): Promise<void> {
    const { groups, devices } = this.record;
    if (groups.length + devices.length > 0 && performance.now() >= this.recheckAtMs) this.rechecking ??= this.recheckAll();
    return this.rechecking ?? Promise.resolve();
  }

  private withOrder(record: ScrubRecord, reason: string, scopes: readonly DeviceScope[]): ScrubRecord {
    const { order } = record;
    const covers = (scope: DeviceScope): boolean =>
      order?.scopes.some(({ rank, device }) => rank === scope.rank && (device === UUID_NIL || device === scope.device)) === true;
    if (order && (order.scopes.length === 0 || (scopes.length > 0 && scopes.every(covers)))) return record;
    const all = scopes.length === 0 ? [] : [...(order?.scopes ?? []), ...scopes.filter((scope) => !covers(scope))];
    return {
      ...record,
      order: { id: this.host.now(), reason: all.length > 0 && order?.reason === 'errors' ? order.reason : reason, scopes: all },
    };
  }

  private async work(): Promise<void> {
    for (let pauseMs = POLL_MS_MIN; !this.over.signal.aborted;) {
      const { signal } = (this.woken = new AbortController());
      const { order, groups, omitted } = this.record;
      pauseMs = order?.id === this.progress.id ? Math.min(POLL_MS_MAX, 1.1 * pauseMs) : POLL_MS_MIN;
      try {
        if (order) await this.drive(order);
        else if (omitted && groups.length <= GROUPS_MAX / 2) await this.order('overflow');
        if (performance.now() - this.recheckedMs >= RECHECK_MS) void this.refresh();
      } catch (error) {
        log.debug(`${this.host.name}: the scrub waits: ${errorMessage(error)}`);
      }
      await pause(order ? pauseMs : RECHECK_MS, signal);
    }
  }

  private async drive(order: StoredOrder): Promise<void> {
    const { host } = this;
    if (this.progress.id !== order.id) this.progress = { id: order.id, targets: new Map() };
    const { targets } = this.progress;
    const asked = await this.pollAll(order);
    if (asked.some((id) => !targets.get(id)?.isDone)) return;
    const isRepeated = order.scopes.length === 0 && [...targets.values()].some((progress) => !progress?.isDone);
    await this.rechecking;
    this.recheckAtMs = 0;
    await this.refresh();
    await this.change((record) => {
      if (record.order?.id !== order.id) return record;
      if (isRepeated) return { ...record, order: { ...order, id: host.now() } };
      const last = this.runOf(order, 'done');
      const isComplete =
        order.scopes.length === 0 && (record.omitted?.at ?? 0n) < order.id && (last.unverified === 0 || order.reason === 'overflow');
      return { ...record, order: undefined, last, omitted: isComplete ? undefined : record.omitted };
    });
  }

  /** Returns the IDs of the targets that have to complete the order. One that is being filled begins when it is in service. */
  private async pollAll(order: StoredOrder | undefined): Promise<number[]> {
    const { host } = this;
    const { targets: progress } = this.progress;
    const isInScope = (rank: number): boolean => !order?.scopes.length || order.scopes.some((scope) => scope.rank === rank);
    const isAwaited = (target: PoolTarget): boolean =>
      isInService(target) || (order?.reason === 'reintegration' && target.status === ComponentStatus.UP);
    const targets = host.map.targets.filter((target) => isAwaited(target) && isInScope(target.rank));
    if (order) for (const { id } of targets) if (!progress.has(id)) progress.set(id, undefined);
    const open = targets.filter((target) => isInService(target) && (!order || !progress.get(target.id)?.isDone));
    await forEachLimit(
      groupBy(open, ({ rank }) => rank),
      RANKS_IN_FLIGHT,
      async ([rank, own]) => {
        const devices = order?.scopes.length ? order.scopes.flatMap((scope) => (scope.rank === rank ? scope.device : [])) : undefined;
        const indices = own.map(({ index }) => index);
        const replies = await host.poll(rank, indices, order && { id: order.id, devices }, this.over.signal).catch((error: unknown) => {
          // An engine of 0.7.0 cannot scrub. Any other is waited for, until it is back or excluded.
          return isUnknownRpc(error) ? indices.map(unverifiedTarget) : [];
        });
        for (const reply of order ? replies : []) progress.set(host.map.targetOf(rank, reply.target)?.id ?? -1, reply);
      },
    );
    return targets.map(({ id }) => id);
  }

  private runOf({ id, reason, scopes }: StoredOrder, state: string): PoolScrubRun {
    const all = this.progress.id === id ? [...this.progress.targets.values()] : [];
    const sum = (name: keyof PoolScrubCounts): [string, number] => [name, all.reduce((total, one) => total + (one?.[name] ?? 0), 0)];
    const counts = Object.fromEntries(COUNTS.map(sum)) as PoolScrubCounts;
    const startedMs = Number(hlcToUnixNs(id) / 1_000_000n);
    const seconds = Math.max(0, Math.round((hlcToMs(this.host.now()) - hlcToMs(id)) / 1000));
    return { state, reason, ranks: [...new Set(scopes.map(({ rank }) => rank))], startedMs, seconds, ...counts };
  }

  private async recheckAll(): Promise<void> {
    const { host } = this;
    const { signal } = this.over;
    const beganMs = performance.now();
    const recheck = async (known: GroupDamage): Promise<void> => {
      const damage = await host.recheck(known, signal);
      if (damage && severityOf(damage) === severityOf(known) && Buffer.compare(damage.witness, known.witness) === 0) return;
      await this.change((record) => {
        if (!record.groups.includes(known)) return record;
        return damage ? withGroup(record, damage, host.now()) : { ...record, groups: record.groups.filter((one) => one !== known) };
      });
    };
    const failed = (error: unknown): void => log.debug(`${host.name}: cannot verify known damage again: ${errorMessage(error)}`);
    await forEachLimit(this.record.groups, RECHECKS_IN_FLIGHT, async (known) => signal.aborted || recheck(known).catch(failed));
    await this.forgetReplacedDevices().catch(failed);
    this.recheckedMs = performance.now();
    this.recheckAtMs = this.recheckedMs + Math.max(RECHECK_MS_MIN, RECHECK_REST * (this.recheckedMs - beganMs));
    this.rechecking = undefined;
  }

  private async forgetReplacedDevices(): Promise<void> {
    const { host } = this;
    for (const rank of new Set(this.record.devices.map((errors) => errors.rank))) {
      const targets = host.map.targetsOfRank(rank);
      // A poll without the order would pause it.
      if (this.record.order || !targets.every(isInService)) continue;
      const indices = targets.map(({ index }) => index);
      const present: Uuid[] = (await host.poll(rank, indices, undefined, this.over.signal)).map(({ device }) => device);
      const isGone = (one: PoolDeviceErrors): boolean =>
        one.rank === rank && present.length === targets.length && !present.includes(one.device);
      await this.change((record) =>
        record.devices.some(isGone) ? { ...record, devices: record.devices.filter((one) => !isGone(one)) } : record,
      );
    }
  }

  /** Changes are stored one after the other, each on top of the last. */
  private change(make: (record: ScrubRecord) => ScrubRecord): Promise<void> {
    const saved = this.stored.then(async () => {
      const record = make(this.record);
      if (record === this.record) return;
      if (hasLosses(this.record) && !hasLosses(record)) await this.host.lossesEnded();
      if (!isDeepStrictEqual(record, this.record)) await this.host.store(record);
      const isOtherOrder = record.order?.id !== this.record.order?.id || record.groups.length < this.record.groups.length;
      this.record = record;
      if (isOtherOrder) this.woken.abort();
    });
    this.stored = saved.catch(() => undefined);
    return saved;
  }
}

function unverifiedTarget(target: number): ScrubProgress {
  return { target, device: UUID_NIL, isDone: true, objects: 0, totalObjects: 0, bytes: 0, repaired: 0, unverified: 1 };
}

function hasLosses({ groups, omitted }: ScrubRecord): boolean {
  return groups[0]?.state === DamageState.LOST || omitted?.state === DamageState.LOST;
}
