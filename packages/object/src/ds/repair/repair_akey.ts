import { isDeepStrictEqual } from 'node:util';

import { DaosError, EPOCH_MAX, IodType, Retry, isDaosError, type Epoch, type EpochRange } from '@daos/common';
import { vosHistoryRows, vosShardExport, type VosContainer, type VosExported, type VosVersion } from '@daos/vos';
import { vosKeyOrder, vosShardAnchor, vosVersionRewrite, type AkeyPlace } from '@daos/vos/internal';

import type { Erasure } from '../../dc/ec/erasure.js';
import { PARITY_INDEX } from '../../ec/stripes.js';
import { inBoth, wholeCells, holeOf, type Run } from '../ec/restore/pieces.js';
import { chooseBytes, offerOf, withHidden, type Choice, type Offer } from './choose_bytes.js';
import { chunksOf, isSound, recordsOf, type Chunk } from './chunks.js';
import { codedOffers } from './coded_offers.js';
import { oldestFirst, replicaOffers, versionsOverlap } from './value_search.js';

/** Another place of the group that may have bytes of a damaged value. */
export interface Holder {
  readonly shard: number;
  /** It has received every write. One that has left the pool, or is being filled, has not. */
  readonly isInService: boolean;
  /** It is about to give up its copy, so the repair fails instead of going on without its reply. */
  readonly isDeparting?: boolean;
  /** `vosShardExport` of one dkey there. */
  read(dkey: Uint8Array, epr: EpochRange, anchor: Uint8Array | undefined): Promise<VosExported>;
}

export interface RepairHost {
  /** Runs a step with the container's shard on this target. */
  withShard<T>(work: (vos: VosContainer) => T | Promise<T>): Promise<T>;
  readonly erasure: Erasure | undefined;
  /** The snapshots and the present, ascending. They must be current: what none of them shows may be overwritten. */
  views(): Promise<readonly Epoch[]>;
  /** Those in service come first. */
  holders(): Promise<readonly Holder[]>;
  /** A value does not match its checksums. May return further bytes for it, which are verified. */
  found(place: AkeyPlace, version: VosVersion): Promise<Uint8Array | undefined>;
  repaired(place: AkeyPlace, version: VosVersion): void;
  unrepaired(place: AkeyPlace, version: VosVersion, error: unknown): void;
}

/** What is left after a repair. */
export interface Unrepaired {
  /** A snapshot that needs bytes that no shard has; `EPOCH_MAX` if the present does. */
  lostAt: Epoch | undefined;
  /** Other shards have valid bytes that are not the original. */
  isDisputed: boolean;
}

/**
 * Repairs the values of an akey on this shard that reads can need, chunk by chunk. It modifies no other shard, and only
 * replaces what is still stored, so it needs no hold on aggregation.
 *
 * With `hasBadBlocks`, chunks that cannot be read count as corrupt. A later read may succeed, so their value is replaced only whole.
 */
export async function repairAkey(host: RepairHost, place: AkeyPlace, hasBadBlocks: boolean): Promise<Unrepaired> {
  const views = await host.views();
  const left: Unrepaired = { lostAt: undefined, isDisputed: false };
  const { oid, flavours, dkey, akey } = place;
  const position = { dkey: vosKeyOrder(dkey, flavours.dkey), akey: vosKeyOrder(akey, flavours.akey) };
  const own: Holder['read'] = (_, epr, from) =>
    host.withShard((vos) => {
      const anchor = from ?? vosShardAnchor(vos, place, position, dkey);
      return vosShardExport(vos, { oid, flavours, epr, dkeys: [dkey], marksUnreadable: hasBadBlocks, ...(anchor && { anchor }) });
    });
  for await (const version of versionsOf(own, place, { lo: 0n, hi: views.at(-1) ?? 0n })) {
    if (version.size === 0 || isSound(version)) continue;
    await new ValueRepair(host, place, version, views).run(left, hasBadBlocks && version.isDamaged === true);
  }
  return left;
}

/** The versions of one akey, as they arrive. */
async function* versionsOf(read: Holder['read'], { dkey, akey }: AkeyPlace, epr: EpochRange): AsyncGenerator<VosVersion> {
  let [anchor, isOwn]: [Uint8Array | undefined, boolean] = [undefined, false];
  do {
    const part: VosExported = await read(dkey, epr, anchor);
    for (const row of vosHistoryRows(part)) {
      if (row.kind === 'value' && isOwn) yield row.version;
      if (row.kind !== 'akey') continue;
      const wasOwn = isOwn;
      isOwn = Buffer.compare(row.key, akey) === 0;
      if (wasOwn && !isOwn) return;
    }
    anchor = part.next;
  } while (anchor);
}

class ValueRepair {
  private readonly cell: number;
  /** Some shard in service could not be read, so what is missing may not be lost. */
  private isUnsure = false;

  constructor(
    private readonly host: RepairHost,
    private readonly place: AkeyPlace,
    private readonly wanted: VosVersion,
    private readonly views: readonly Epoch[],
  ) {
    this.cell = this.cellOf(place.oid.shard);
  }

  async run(left: Unrepaired, mayBeUnread: boolean): Promise<void> {
    const { host, place, wanted, views } = this;
    const at = views.findIndex((view) => view >= wanted.epoch);
    const interval = { lo: (views[at - 1] ?? -1n) + 1n, hi: views[at] as Epoch };
    const visible = await this.visibleAt(interval.hi);
    const needed = this.withCells(visible);
    const isIn = (records: Uint8Array) => (chunk: Chunk) => records.subarray(chunk.from, chunk.to).includes(1);
    const damaged = chunksOf(wanted).filter(({ state }) => state !== 'sound');
    if (damaged.length > 0 && !damaged.some(isIn(needed))) return;
    const offers: Offer[] = [];
    if (!wanted.isDamaged && damaged.some(({ state }) => state === 'corrupt')) {
      const bytes = await host.found(place, wanted);
      if (bytes?.length === wanted.data.length) offers.push({ bytes, known: needed, isTrusted: false });
    }
    let choice = chooseBytes(wanted, offers);
    for await (const more of this.offers(interval, needed)) {
      choice = chooseBytes(wanted, [...offers, ...more]);
      if (!choice.missing.some(isIn(needed))) break;
    }
    if (!mayBeUnread || choice.missing.length === 0) await this.store(choice, interval.hi);
    left.isDisputed ||= choice.disputed.some(isIn(needed));
    const lost = choice.missing.filter((chunk) => isIn(visible)(chunk) && !choice.disputed.includes(chunk));
    if (lost.length === 0 || this.isUnsure || this.cell >= (host.erasure?.code.dataCells ?? 1)) return;
    const lostAt = lost.some(isIn(await this.visibleAt(views.at(-1) as Epoch))) ? EPOCH_MAX : interval.hi;
    if (lostAt > (left.lostAt ?? 0n)) left.lostAt = lostAt;
  }

  private async store({ version, repaired, replaced, missing }: Choice, view: Epoch): Promise<void> {
    const { host, place, wanted } = this;
    // Without the mark, the sound chunks are readable.
    if (repaired.length === 0 && version.isDamaged === (wanted.isDamaged ?? false)) return;
    try {
      await host.withShard(async (vos) => {
        // A read of an earlier epoch could return the records that were replaced.
        if (replaced.length > 0) vos.assumeAggregated(view);
        await vosVersionRewrite(vos, place, version);
      });
      if (missing.length === 0) host.repaired(place, version);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      if (error.der !== 'NONEXIST') host.unrepaired(place, wanted, error);
    }
  }

  /** Ever more offers, the cheapest first: the same write on the shards in service, then on the others, then all that replicas show. */
  private async *offers(interval: EpochRange, needed: Uint8Array): AsyncGenerator<readonly Offer[]> {
    const { host, wanted } = this;
    const { erasure } = host;
    const holders = await host.holders();
    const holdings: { readonly cell: number; readonly versions: readonly VosVersion[] }[] = [];
    const ofWrite = (): Offer[] => {
      const offers = erasure ? codedOffers(erasure, this.cell, wanted, holdings) : replicaOffers(wanted, holdings);
      return [...offers, ...offers.map((offer) => withHidden(offer, wanted, needed))];
    };
    for (const isInService of [true, false]) {
      const asked = holders.filter((holder) => holder.isInService === isInService);
      const found = await Promise.all(asked.map((holder) => this.heldBy(holder, { lo: wanted.epoch, hi: wanted.epoch })));
      holdings.push(...asked.map(({ shard }, i) => ({ cell: this.cellOf(shard), versions: found[i] ?? [] })));
      if (asked.length > 0) yield ofWrite();
    }
    if (erasure || !wanted.recx) return;
    const offers = ofWrite();
    for (const holder of holders) {
      const versions = await this.heldBy(holder, interval);
      offers.push(...replicaOffers(wanted, [{ versions }]));
      if (holder.isInService)
        offers.push(withHidden(offerOf(wanted, oldestFirst(versions.filter(({ size }) => size > 0)), true, true), wanted, needed));
      yield offers;
    }
  }

  private async heldBy(holder: Holder, epr: EpochRange): Promise<VosVersion[]> {
    const read = async (): Promise<VosVersion[]> => {
      const versions: VosVersion[] = [];
      for await (const version of versionsOf((...args) => holder.read(...args), this.place, epr))
        if (this.host.erasure || versionsOverlap(version, this.wanted)) versions.push(version);
      return versions;
    };
    try {
      const versions = await read();
      const isSuspect = holder.isDeparting && versions.some((version) => version.size > 0 && !isSound(version));
      if (isSuspect && !isDeepStrictEqual(versions, await read()))
        throw new DaosError('AGAIN', 'a corrupt value differs between two reads');
      return versions;
    } catch (error) {
      if (!isDaosError(error)) throw error;
      if (error.der === 'NONEXIST') return [];
      if (holder.isDeparting && !Retry.isDamaged(error)) throw error;
      this.isUnsure ||= holder.isInService;
      return [];
    }
  }

  /** 1 for each record of the value that a read at an epoch returns. */
  private async visibleAt(epoch: Epoch): Promise<Uint8Array> {
    const { oid, flavours, dkey, akey } = this.place;
    const { recx, epoch: written } = this.wanted;
    const iods = [{ akey, type: recx ? IodType.ARRAY : IodType.SINGLE, size: 0, recxs: recx ? [recx] : [] }];
    const [found] = await this.host.withShard((vos) => vos.fetch({ oid, flavours, epoch, flags: 0, dkey, iods, sizeOnly: true }));
    const runs = (found?.pieces ?? []).flatMap((piece) => (piece.epoch === written ? piece.recx : []));
    return this.marked(new Uint8Array(recordsOf(this.wanted)), runs);
  }

  /** Other cells are decoded from those of a full stripe, also where later writes cover them. */
  private withCells(visible: Uint8Array): Uint8Array {
    const { erasure } = this.host;
    const { recx } = this.wanted;
    if (!erasure || !recx || (this.cell >= erasure.code.dataCells && recx.idx < PARITY_INDEX)) return visible;
    const run = { ...recx, idx: recx.idx % PARITY_INDEX };
    const cells = wholeCells([holeOf(run)], BigInt(erasure.stripes.shape.cellRecords), true);
    return this.marked(
      Uint8Array.from(visible),
      cells.map(({ idx, nr }) => ({ idx: idx + recx.idx - run.idx, nr })),
    );
  }

  private marked(records: Uint8Array, runs: readonly Run[]): Uint8Array {
    const whole = this.wanted.recx ?? { idx: 0n, nr: 1n };
    for (const { idx, nr } of inBoth(runs, [whole])) records.fill(1, Number(idx - whole.idx), Number(idx + nr - whole.idx));
    return records;
  }

  private cellOf(shard: number): number {
    const { erasure } = this.host;
    return erasure?.cellAt(this.place.dkey, shard % erasure.stripes.cellCount) ?? 0;
  }
}
