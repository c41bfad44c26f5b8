import { crc32 } from 'node:zlib';

import { ComponentStatus, EPOCH_MAX, poolMapTargetsOfRank, type Epoch, type PoolMap } from '@daos/common';
import { isExcluded, isInService } from '@daos/common/internal';
import type { StorageHistory } from '@daos/rdb';

import type { RankImage } from '../../restore_rpc.js';
import { isMissing } from '../health/tolerance.js';

/** No rank has this number. */
const MAP_SLOT = 0xffff_ffff;
const FILLING = 1n << 31n;

/** Equal for maps between which no data has moved to other targets. It has 31 bits. */
export function placementOf(map: PoolMap): number {
  return crc32(map.targets.flatMap((target) => (isInService(target) || isMissing(target) ? [target.id] : [])).join()) >>> 1;
}

/**
 * When a rank last served a pool, and under which map. Its mark and its stored map cannot tell, because a start after a restore
 * advances both.
 *
 * It takes two slots among the marks of the peers, so it costs no flush. The rank's own slot has the time. `MAP_SLOT` has the map's version
 * in its upper half, then `FILLING`, then the placement.
 */
export class ImageRecord {
  private mapFacts = 0n;
  private isInService = false;
  /** The record at the start of this run, unless the storage is known to be no image. */
  private atStart: ReturnType<ImageRecord['read']> | undefined;

  constructor(
    private readonly history: Pick<StorageHistory, 'mark' | 'rewind' | 'witness' | 'witnessed'>,
    private readonly rank: number,
  ) {
    if (!history.witnessed.has(rank)) history.witness(rank, history.mark);
    this.atStart = this.read();
  }

  /** See `RankImage`. */
  get startedFrom(): Epoch {
    return this.atStart?.servedUntil ?? EPOCH_MAX;
  }

  /** The storage is new, emptied or reconciled. */
  accept(): void {
    this.atStart = undefined;
  }

  /**
   * The run began from an old image, which serving has not made newer. Under an unchanged map, its writes have reached all members of
   * their groups, so preferring another image loses none of them.
   */
  rewind(): void {
    if (this.atStart?.servedVersion === this.read().servedVersion) this.history.rewind(this.rank, this.atStart.servedUntil);
  }

  /** Whether the pool has excluded a peer during this run, and this rank has served since. */
  hasServedWithout(peer: number, map: PoolMap): boolean {
    if (!this.atStart || !this.isInService || map.hasTargetInService(peer)) return false;
    const [first, last] = [this.atStart.servedVersion, this.read().servedVersion];
    return map
      .targetsOfRank(peer)
      .filter(isExcluded)
      .some(({ failSeq }) => first < failSeq && failSeq <= last);
  }

  /** The rank has this map. Storage without a record is taken to have served under its first. */
  follow(map: PoolMap): void {
    const isFilling = poolMapTargetsOfRank(map, this.rank, ComponentStatus.UP).length > 0;
    this.mapFacts = (BigInt(map.version) << 32n) | (isFilling ? FILLING : 0n) | BigInt(placementOf(map));
    this.isInService = map.hasTargetInService(this.rank);
    if (!this.history.witnessed.has(MAP_SLOT)) this.history.witness(MAP_SLOT, this.mapFacts);
  }

  /** The rank is known to be current. That becomes durable with the next mark. */
  advance(now: Epoch): void {
    this.history.witness(MAP_SLOT, this.mapFacts);
    if (this.isInService) this.history.witness(this.rank, now);
  }

  read(): Pick<RankImage, 'servedUntil' | 'servedVersion' | 'isFilling' | 'placement'> {
    const { witnessed } = this.history;
    const facts = witnessed.get(MAP_SLOT) ?? FILLING;
    return {
      servedUntil: witnessed.get(this.rank) ?? 0n,
      servedVersion: Number(facts >> 32n),
      isFilling: (facts & FILLING) !== 0n,
      placement: Number(facts & (FILLING - 1n)),
    };
  }
}
