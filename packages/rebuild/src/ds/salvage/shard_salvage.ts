import { targetTag } from '@daos/cart';
import {
  ComponentStatus,
  DaosError,
  EPOCH_MAX,
  IodType,
  isDaosError,
  objectIdClass,
  objectIdToString,
  recxChecksumsVerify,
  type Epoch,
  type EpochRange,
  type UnitOid,
  type Uuid,
} from '@daos/common';
import { isInService } from '@daos/common/internal';
import { RasId, RasSeverity, RasType, raiseRas } from '@daos/engine';
import { chooseBytes, joinHoldings, versionsOverlap, type Holding } from '@daos/object/internal';
import type { ShardPlace } from '@daos/placement';
import { reportOnlyCopy } from '@daos/pool/internal';
import { vosHistoryRows, type VosContainer, type VosExported, type VosHistoryRow, type VosVersion } from '@daos/vos';
import { vosPartRepair } from '@daos/vos/internal';

import { REBUILD_KEPT_SINCE } from '../../rpc.js';
import type { RunContext } from '../target/run_context.js';
import { flavoursOf } from '../target/serve_reads.js';
import type { ShardReads } from '../target/shard_reads.js';
import { damagedByDkey, offersFor, type Wanted } from './damaged_values.js';

type Lost = Pick<Wanted, 'dkey' | 'akey'> & Pick<VosVersion, 'epoch' | 'recx'>;

/** Values of one shard that were not found. Most are overwritten versions, which aggregation has removed elsewhere. */
const LOST_MAX = 1_000_000;
const TIMEOUT_MS = 30_000;

/**
 * Completes one shard of a returning target whose sources cannot deliver some values. This target has those from before its absence,
 * and its stand-in those that were written meanwhile. See docs/salvage.md.
 */
export class ShardSalvage {
  /** The IDs of the sources of which only the index is read. */
  readonly detached = new Set<number>();
  private readonly lost: Lost[] = [];

  /** `reads` is not the one that brings the parts, which would wait for the memory that they hold. */
  constructor(
    private readonly context: RunContext,
    private readonly reads: ShardReads,
    private readonly container: Uuid,
    private readonly unit: UnitOid,
  ) {}

  /** The part, with the bytes of those damaged values that can be found. */
  async repair(part: VosExported): Promise<VosExported> {
    const repairs = new Map<number, VosVersion>();
    for (let wanted of damagedByDkey(part)) {
      const epochs = wanted.map(({ version }) => version.epoch).sort((a, b) => Number(a - b));
      wanted = await this.search(wanted, { lo: epochs[0] ?? 0n, hi: epochs.at(-1) ?? 0n }, repairs);
      if (wanted.length > 0) wanted = await this.search(wanted, { lo: 0n, hi: this.context.settings.epoch }, repairs);
      for (const {
        dkey,
        akey,
        version: { epoch, recx },
      } of this.detached.size > 0 ? wanted : []) {
        if (this.lost.push({ dkey: Uint8Array.from(dkey), akey: Uint8Array.from(akey), epoch, ...(recx && { recx }) }) > LOST_MAX)
          throw this.refusal();
      }
    }
    return repairs.size > 0 ? { ...part, ...vosPartRepair(part, repairs) } : part;
  }

  /**
   * After the copy. A write from this rank's absence may have had no second copy; the faulty device is then protected, and the pool
   * serves the rest. DER_DATA_LOSS for any other: the faulty device then has to stay in the pool.
   */
  async checkLosses(vos: VosContainer): Promise<void> {
    const { xs, settings } = this.context;
    let count = 0;
    for (const value of this.lost) {
      if (!(await this.failsReads(vos, value))) continue;
      if (value.epoch <= (settings.leftAt ?? EPOCH_MAX)) throw this.refusal();
      count++;
    }
    if (count === 0) return;
    for (const target of settings.map.targets) if (this.detached.has(target.id)) await reportOnlyCopy(xs, settings.pool, target);
    raiseRas(xs, {
      id: RasId.POOL_CORRUPTION_DETECTED,
      type: RasType.INFO,
      severity: RasSeverity.ERROR,
      msg:
        `${this.name} has values that exist only on a faulty device (${count}), and cannot be read; ` +
        'return that device to service, and then run "daos container check --repair"',
      poolUuid: settings.pool,
      contUuid: this.container,
    });
  }

  private get name(): string {
    return `object ${objectIdToString(this.unit.oid)}`;
  }

  private refusal(): DaosError {
    return new DaosError('DATA_LOSS', `a faulty device has the only copy of data of ${this.name} in container ${this.container}`);
  }

  /** Whether a lost value still shows. A newer one that is lost too must not count for it, so the read is from before that. */
  private async failsReads(vos: VosContainer, { dkey, akey, recx, epoch: written }: Lost): Promise<boolean> {
    const { context, unit: oid } = this;
    const { epoch: now, leftAt = now } = context.settings;
    const iods = [{ akey, type: recx ? IodType.ARRAY : IodType.SINGLE, size: 0, recxs: recx ? [recx] : [] }];
    const retry = context.patience();
    const fails = async (epoch: Epoch): Promise<boolean> => {
      try {
        const [found] = await vos.fetch({ oid, flavours: flavoursOf(oid.oid), epoch, flags: 0, dkey, iods });
        // A value of which some chunks were found is not marked.
        for (const { stored } of recx ? (found?.pieces ?? []) : [])
          if (stored && found) recxChecksumsVerify(stored.recx, found.size, stored.data, stored.checksums);
        return false;
      } catch (error) {
        if (isDaosError(error, 'CSUM', 'DATA_LOSS')) return true;
        await retry(error);
        return fails(epoch);
      }
    };
    return (await fails(now)) && (written > leftAt || fails(leftAt));
  }

  /** Looks for values of one dkey in a range of epochs, and returns those that are still missing. */
  private async search(values: readonly Wanted[], epr: EpochRange, repairs: Map<number, VosVersion>): Promise<Wanted[]> {
    const offersOf = offersFor(this.unit);
    const missing = new Map(values.map((value): [Wanted, Holding[]] => [value, []]));
    const owned = new Map<Wanted, Holding>();
    for (const place of await this.holders()) {
      const hasAllMissed = epr.lo === 0n && missing.size > 0 && (await this.hasAllMissed(place));
      const held = await this.holdingsAt(place, [...missing.keys()], epr).catch((error: unknown) => {
        // a stand-in can share the faulty device
        if (isDaosError(error, 'NVME_IO') && this.isBesideDetached(place)) return [];
        throw error;
      });
      for (const [value, holding] of held) {
        if (this.isOwn(place)) owned.set(value, holding);
        const own = hasAllMissed && owned.get(value);
        const joined = own && joinHoldings(own, holding);
        const holdings = [...(missing.get(value) ?? []), holding, ...(joined ? [joined] : [])];
        const choice = chooseBytes(value.version, offersOf(value.version, holdings));
        missing.set(value, holdings);
        if (choice.repaired.length > 0 || choice.missing.length === 0) repairs.set(value.position, choice.version);
        if (choice.missing.length === 0) missing.delete(value);
      }
    }
    return [...missing.keys()];
  }

  /** This target, then the others that have received writes for the shard but are no sources of it. */
  private async holders(): Promise<ShardPlace[]> {
    const { context } = this;
    const { oid, shard, layoutVersion } = this.unit;
    const { groupSize, kind } = objectIdClass(oid);
    const rules = await context.placeRules(this.container);
    if (!rules) return [];
    const options = { faultLevel: rules.faultLevel, layoutVersion, forClients: true };
    const places = [context.placement, context.settled]
      .flatMap((placement) => placement.placeGroup(oid, Math.trunc(shard / groupSize), options))
      .filter(
        (place) => place.rebuilding && (kind === 'rp' ? place.shard >= 0 : place.shard === shard) && !this.detached.has(place.targetId),
      );
    const distinct = new Map(places.map((place) => [`${place.targetId} ${place.shard}`, place]));
    return [...distinct.values()].sort((a, b) => Number(this.isOwn(b)) - Number(this.isOwn(a)));
  }

  /** Whether a place has been this shard's only stand-in, and has deleted nothing since. */
  private async hasAllMissed(place: ShardPlace): Promise<boolean> {
    const { xs, self, signal, settings } = this.context;
    const { pool, map, leftAt } = settings;
    if (leftAt === undefined || this.detached.size === 0 || !this.isStandIn(place)) return false;
    const failed = map.targetOf(self.rank, self.target)?.failSeq ?? 0;
    if (map.targets.some(({ rank, failSeq, inOutVersion }) => rank !== self.rank && Math.max(failSeq, inOutVersion) > failed)) return false;
    // unless the rank has failed as a whole, its targets may have stood in for each other
    if (map.rankDomain(self.rank)?.status !== ComponentStatus.UP) return false;
    const to = { rank: place.rank, tag: targetTag(place.target) };
    const kept = await xs.cart.call(to, REBUILD_KEPT_SINCE, { pool }, { timeoutMs: TIMEOUT_MS, signal });
    return kept.output.epoch <= leftAt;
  }

  private isBesideDetached({ rank }: ShardPlace): boolean {
    return [...this.detached].some((id) => this.context.settings.map.targetById(id)?.rank === rank);
  }

  private isStandIn({ shard, targetId }: ShardPlace): boolean {
    return shard === this.unit.shard && isInService(this.context.settings.map.targetById(targetId));
  }

  private isOwn({ rank, target, shard }: ShardPlace): boolean {
    const { self } = this.context;
    return rank === self.rank && target === self.target && shard === this.unit.shard;
  }

  private async holdingsAt(place: ShardPlace, values: readonly Wanted[], epr: EpochRange): Promise<Map<Wanted, Holding>> {
    const holdings = new Map<Wanted, Holding & { readonly versions: VosVersion[] }>();
    let ofAkey: Wanted[] = [];
    for await (const row of values[0] ? this.history(place, values[0].dkey, epr) : []) {
      if (row.kind === 'akey') {
        ofAkey = values.filter(({ akey }) => Buffer.compare(akey, row.key) === 0);
        for (const value of ofAkey.filter((one) => !holdings.has(one))) {
          const completeUntil = epr.lo === 0n ? this.completeUntil(place, value.version.epoch, row.marks[0]?.epoch) : undefined;
          holdings.set(value, { versions: [], completeUntil });
        }
      } else if (row.kind === 'value') {
        const covered = ofAkey.filter(({ version }) => versionsOverlap(version, row.version));
        for (const value of covered) holdings.get(value)?.versions.push(row.version);
      }
    }
    return holdings;
  }

  /** See `Holding`. A stand-in has received all writes to an akey since the first that it has. */
  private completeUntil(place: ShardPlace, epoch: Epoch, firstWrite: Epoch = EPOCH_MAX): Epoch | undefined {
    const { leftAt } = this.context.settings;
    if (this.isOwn(place)) return leftAt;
    return this.isStandIn(place) && leftAt !== undefined && epoch > leftAt && epoch >= firstWrite ? EPOCH_MAX : undefined;
  }

  private async *history(place: ShardPlace, dkey: Uint8Array, epr: EpochRange): AsyncGenerator<VosHistoryRow> {
    const { context, reads, container } = this;
    const oid = { ...this.unit, shard: place.shard };
    const request = { oid, flavours: flavoursOf(oid.oid), epr, dkeys: [dkey] };
    const retry = context.patience();
    for (let anchor: Uint8Array | undefined; ;) {
      context.checkRunning();
      try {
        const part = await reads.read(place, container, oid, { ...request, ...(anchor && { anchor }) });
        reads.written(part);
        yield* vosHistoryRows(part);
        if (!(anchor = part.next)) return;
      } catch (error) {
        // nothing of the container was written there
        if (isDaosError(error, 'NONEXIST')) return;
        await retry(error);
      }
    }
  }
}
