import { targetTag } from '@daos/cart';
import { Retry, isDaosError, objectIdToString, type UnitOid, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import { ReqType, type SchedRequest, type TargetXstream } from '@daos/engine';
import { errorMessage, forEachLimit, getLogger } from '@daos/gurt';
import { groupBy } from '@daos/object/internal';
import type { ShardPlace } from '@daos/placement';
import type { DsPoolChild } from '@daos/pool/ds';
import { vosShardObjects } from '@daos/vos';
import type { VosScrubStore } from '@daos/vos/internal';

import { SCRUB_HOLDS } from '../../../scrub_rpc.js';
import { readableGroup } from '../../target/placement_plan.js';
import type { Cursor } from './cursor.js';
import { canceled, isUnreadable, patience, type PoolVerifier, type VerifiedContainer } from './pool_verifier.js';

const PAGE_OBJECTS = 64;
const URGENT_OBJECTS_IN_FLIGHT = 4;
const HOLDS_TIMEOUT_MS = 10_000;
/** A silent target is waited for this long, and then left out for as long. */
const SILENT_MS = 30_000;
/** A pass notices new snapshots within this time. */
const SNAPSHOTS_AGE_MS_MAX = 10_000;
const DONE = 'done';
/** Sorts before all UUIDs. */
const BEFORE_CONTAINERS = '-';

const log = getLogger('csum');

export interface PassHost {
  readonly xs: TargetXstream;
  readonly child: DsPoolChild;
  readonly store: VosScrubStore;
  readonly verifier: PoolVerifier;
  /** The cursor has moved. */
  advanced(): void;
}

export interface PassRules {
  readonly isUrgent: boolean;
  /** All groups with a shard here. Otherwise each group is verified by its first target in service that has the object. */
  readonly takesAll: boolean;
  readonly exempt: readonly Uuid[];
  readonly signal: AbortSignal;
  /** After a step that took so long. `isBusy`: clients use some target of it. */
  pace?(workMs: number, isBusy: boolean): Promise<void>;
}

/** One pass of one target over a pool: its index, the counts of its containers, and its share of the groups. It goes on from its cursor. */
export class Pass {
  private readonly turns: SchedRequest;
  /** By target ID. */
  private readonly silentSinceMs = new Map<number, number>();
  private stepBeganMs = performance.now();

  constructor(
    private readonly host: PassHost,
    private readonly cursor: Cursor,
    private readonly rules: PassRules,
  ) {
    this.turns = host.xs.sched.request({ type: rules.isUrgent ? ReqType.MIGRATE : ReqType.SCRUB, pool: host.child.uuid });
  }

  /** DER_CANCELED. */
  async run(): Promise<void> {
    const { host, cursor, rules } = this;
    try {
      if (cursor.container === '') {
        for await (const _slice of host.store.verifyIndex()) await this.nextSlice();
        cursor.container = BEFORE_CONTAINERS;
      }
      for (const uuid of host.child.vos.containerList().toSorted()) {
        if (uuid < cursor.container) continue;
        try {
          if (uuid > cursor.container) await this.begin(uuid);
          if (!rules.exempt.includes(uuid)) await this.verifyObjects(uuid);
        } catch (error) {
          // destroyed meanwhile
          if (!isDaosError(error, 'NONEXIST') || rules.signal.aborted) throw error;
        }
      }
    } finally {
      this.turns.end();
    }
  }

  private async begin(container: Uuid): Promise<void> {
    const { xs, child } = this.host;
    // A container that is being destroyed must not wait for an idle target.
    const goesOn = async (): Promise<'tight' | 'stop'> => {
      await this.turns.yield();
      const isThere = await dsContShard(xs, child.uuid, container, () => true).catch(() => false);
      return isThere && !this.rules.signal.aborted ? 'tight' : 'stop';
    };
    await dsContShard(xs, child.uuid, container, (vos) => vos.countUsage({ yield: goesOn })).catch((error: unknown) => {
      // the values of a full shard are verified all the same
      if (!isDaosError(error, 'OP_CANCELED', 'NOSPACE', 'OVERLOAD_RETRY', 'BUSY')) throw error;
    });
    await this.nextSlice();
    Object.assign(this.cursor, { container, anchor: '', positions: {} });
  }

  private async verifyObjects(uuid: Uuid): Promise<void> {
    const { host, cursor, rules } = this;
    let known: { readonly container: VerifiedContainer; readonly atMs: number } | undefined;
    for (;;) {
      const anchor = cursor.anchor === '' ? undefined : Buffer.from(cursor.anchor, 'hex');
      const { items, next } = await dsContShard(host.xs, host.child.uuid, uuid, (vos) => vosShardObjects(vos, PAGE_OBJECTS, anchor));
      if (items.length > 0) {
        if (!known || performance.now() - known.atMs > SNAPSHOTS_AGE_MS_MAX)
          known = { container: await this.container(uuid), atMs: performance.now() };
        const { container } = known;
        const units = items.map(({ oid }) => oid).filter((unit) => cursor.positions[nameOf(unit)] !== DONE);
        const own = await this.ownOf(container, units);
        await forEachLimit(own, rules.isUrgent ? URGENT_OBJECTS_IN_FLIGHT : 1, (unit) => this.verify(container, unit));
      }
      cursor.objects += items.length;
      // After the last page, no object is left behind the anchor.
      Object.assign(cursor, { anchor: next ? Buffer.from(next).toString('hex') : 'ff', positions: {} });
      host.advanced();
      await this.nextSlice();
      if (!next) return;
    }
  }

  private async container(uuid: Uuid): Promise<VerifiedContainer> {
    for (const retry = patience(this.rules.signal); ;) {
      try {
        return await this.host.verifier.container(uuid);
      } catch (error) {
        await retry(error);
      }
    }
  }

  /** The shards whose groups this target verifies. One that the pool does not count on here is left to the reclaim. */
  private async ownOf(container: VerifiedContainer, units: readonly UnitOid[]): Promise<UnitOid[]> {
    const { xs, child, verifier } = this.host;
    const placement = await verifier.rules.current();
    const own = new Set<UnitOid>();
    const earlier: { readonly unit: UnitOid; readonly place: ShardPlace }[] = [];
    for (const unit of units) {
      const places = placesOf(() => readableGroup(placement, unit, container));
      const at = places.findIndex(({ rank, target, shard }) => rank === xs.engine.rank && target === xs.target && shard === unit.shard);
      if (at >= 0) own.add(unit);
      if (at > 0 && !this.rules.takesAll) earlier.push(...places.slice(0, at).map((place) => ({ unit, place })));
    }
    const ask = async (asked: typeof earlier): Promise<void> => {
      const { place } = asked[0] as (typeof earlier)[number];
      if (this.isSkipped(place)) return;
      const input = { pool: child.uuid, container: container.uuid, units: asked.map((one) => ({ ...one.unit, shard: one.place.shard })) };
      const options = { timeoutMs: HOLDS_TIMEOUT_MS, signal: this.rules.signal };
      const reply = await xs.cart
        .call({ rank: place.rank, tag: targetTag(place.target) }, SCRUB_HOLDS, input, options)
        .catch(() => undefined);
      for (const [i, { unit }] of asked.entries()) if (reply?.output.isHeld[i]) own.delete(unit);
    };
    await Promise.all([...groupBy(earlier, ({ place }) => place.targetId).values()].map(ask));
    return [...own];
  }

  private async verify(container: VerifiedContainer, unit: UnitOid): Promise<void> {
    const { host, cursor, rules } = this;
    const name = nameOf(unit);
    try {
      const { repaired, isPartial } = await host.verifier.verify({
        ...{ container, unit, isUrgent: rules.isUrgent, signal: rules.signal },
        from: { dkey: Buffer.from(cursor.positions[name] ?? '', 'hex'), akey: new Uint8Array(0) },
        skips: (place, error) => this.skips(place, error),
        isSkipped: (place) => this.isSkipped(place),
        onPage: async ({ next, bytes, isBusy }) => {
          cursor.bytes += bytes;
          if (next) cursor.positions[name] = Buffer.from(next.dkey).toString('hex');
          host.advanced();
          await this.pace(isBusy);
        },
      });
      cursor.repaired += repaired;
      cursor.unverified += Number(isPartial);
    } catch (error) {
      if (!isDaosError(error) || isDaosError(error, 'NONEXIST', 'CANCELED')) throw error;
      log.warn(`container ${container.uuid}: object ${objectIdToString(unit.oid)} could not be verified: ${errorMessage(error)}`);
      cursor.unverified++;
    }
    cursor.positions[name] = DONE;
  }

  private skips({ targetId }: ShardPlace, error: unknown): boolean {
    if (!Retry.isSilent(error)) return isUnreadable(error);
    const nowMs = performance.now();
    const sinceMs = this.silentSinceMs.get(targetId) ?? -Infinity;
    if (nowMs - sinceMs > 2 * SILENT_MS) this.silentSinceMs.set(targetId, isDaosError(error, 'TIMEDOUT') ? nowMs - SILENT_MS : nowMs);
    return false;
  }

  private isSkipped({ targetId }: ShardPlace): boolean {
    const silentMs = performance.now() - (this.silentSinceMs.get(targetId) ?? Infinity);
    return silentMs >= SILENT_MS && silentMs < 2 * SILENT_MS;
  }

  private async nextSlice(): Promise<void> {
    await this.turns.yield();
    await this.pace(false);
  }

  private async pace(isBusy: boolean): Promise<void> {
    await this.rules.pace?.(performance.now() - this.stepBeganMs, isBusy);
    if (this.rules.signal.aborted) throw canceled();
    this.stepBeganMs = performance.now();
  }
}

function nameOf({ oid, shard }: UnitOid): string {
  return `${objectIdToString(oid)}.${shard}`;
}

/** None for an ID that no client makes, or that the pool has become too small for. */
function placesOf(place: () => readonly ShardPlace[]): readonly ShardPlace[] {
  try {
    return place();
  } catch (error) {
    if (!isDaosError(error, 'INVAL')) throw error;
    return [];
  }
}
