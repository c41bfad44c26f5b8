import { DaosError, IodType, isDaosError, type Iod, type Recx } from '@daos/common';
import type { ShardPlace } from '@daos/placement';

import { BOUND_DKEY } from '../bound.js';
import { isReadable } from './replicas.js';
import { dcObjListAkeys, dcObjListDkeys, dcObjListRecxs, type ObjPage } from './list/enumerate.js';
import { dcObjFetch } from './fetch.js';
import { DcObject } from './object.js';
import type { ObjOptions } from './retry.js';

/** Data of an array are compared in pieces of at most so many bytes. */
const PIECE_BYTES = 4 * 1024 * 1024;

/** An object as one of its replicas shows it: nothing is read elsewhere, whatever that replica answers. */
class OneReplica extends DcObject {
  constructor(
    { cont, oid }: DcObject,
    private readonly index: number,
  ) {
    super(cont, oid, false);
  }

  /** A group with fewer replicas in service shows its last one. */
  override placesOf(group: number): readonly ShardPlace[] {
    const places = super.placesOf(group);
    const readable = places.filter(isReadable);
    const chosen = readable[Math.min(this.index, readable.length - 1)];
    return chosen ? [chosen] : places;
  }
}

/** An object with erasure code as it is without one member of each group: what that has is computed from the others. */
class WithoutMember extends DcObject {
  constructor(
    { cont, oid }: DcObject,
    private readonly member: number,
  ) {
    super(cont, oid, false);
  }

  /** A group can lose a member at any time. It then spares no other, and its data is computed anyway. */
  override placesOf(group: number): readonly ShardPlace[] {
    const places = super.placesOf(group);
    return isComplete(this, places) ? places.filter((place) => this.erasure?.memberAt(place) !== this.member) : places;
  }
}

function isComplete({ objectClass }: DcObject, places: readonly ShardPlace[]): boolean {
  return places.filter(isReadable).length >= objectClass.groupSize;
}

interface Run {
  readonly recx: Recx;
  readonly recordSize: number;
}

/**
 * For servers of 0.7.0, which have no verifier. Reads all replicas of an object that are in service and compares them, keys and values. Throws DER_MISMATCH when they differ, DER_CSUM
 * when one is damaged. An object without replicas is read once. One with erasure code is compared with what it is without each of its members, one
 * after the other.
 */
export async function compareReads(obj: DcObject, options: ObjOptions = {}): Promise<void> {
  obj.check(false);
  try {
    await compareAll(obj, options);
  } catch (error) {
    if (!isDaosError(error, 'MISMATCH') || options.epoch !== undefined || options.tx) throw error;
    // A write may have come between the reads of two replicas. Only this second pass has an epoch, because aggregation can overtake that.
    const { system } = obj.cont.pool;
    await compareAll(obj, { ...options, epoch: system.serverTime?.() ?? system.hlc.get() }).catch((again: unknown) => {
      throw isDaosError(again, 'EP_OLD')
        ? new DaosError('MISMATCH', `${error.detail}, unless it was being written: check a snapshot`)
        : again;
    });
  }
}

async function compareAll(obj: DcObject, options: ObjOptions): Promise<void> {
  if (obj.erasure) {
    const { erasure, groupCount } = obj;
    const canSpare = Array.from({ length: groupCount }, (_, group) => obj.placesOf(group)).some((places) => isComplete(obj, places));
    const passes = canSpare ? erasure.stripes.cellCount : 1;
    for (let member = 0; member < passes; member++) await new Comparison(obj, new WithoutMember(obj, member), options).run();
    return;
  }
  const count = Math.max(1, ...Array.from({ length: obj.groupCount }, (_, group) => obj.placesOf(group).filter(isReadable).length));
  const first = new OneReplica(obj, 0);
  // one replica is read, too: its checksums are verified on the way
  for (let index = Math.min(1, count - 1); index < count; index++) await new Comparison(first, new OneReplica(obj, index), options).run();
}

/** Two replicas, read in step. Both list in the same order: readers may change from one to the other between two pages. */
class Comparison {
  constructor(
    private readonly a: DcObject,
    private readonly b: DcObject,
    private readonly options: ObjOptions,
  ) {}

  async run(): Promise<void> {
    const dkeys = (obj: DcObject) => pages((anchor) => dcObjListDkeys(obj, { ...this.options, anchor }));
    for await (const [dkey, other] of inStep(dkeys(this.a), dkeys(this.b))) {
      if (!sameBytes(dkey, other)) throw this.differs('dkeys');
      await this.compareDkey(dkey);
    }
    // Listings omit it.
    if (this.a.isBounded) await this.compareDkey(BOUND_DKEY);
  }

  private async compareDkey(dkey: Uint8Array): Promise<void> {
    const akeys = (obj: DcObject) => pages((anchor) => dcObjListAkeys(obj, dkey, { ...this.options, anchor }));
    for await (const [akey, other] of inStep(akeys(this.a), akeys(this.b))) {
      if (!sameBytes(akey, other)) throw this.differs('akeys', dkey);
      await this.compareValues(dkey, akey);
    }
  }

  private async compareValues(dkey: Uint8Array, akey: Uint8Array): Promise<void> {
    const runs = (obj: DcObject) => merged(pages((anchor) => dcObjListRecxs(obj, dkey, akey, { ...this.options, anchor })));
    for await (const [run, other] of inStep(runs(this.a), runs(this.b))) {
      if (!run || !other || run.recx.idx !== other.recx.idx || run.recx.nr !== other.recx.nr || run.recordSize !== other.recordSize) {
        throw this.differs('extents', dkey, akey);
      }
      await this.compareRun(dkey, akey, run);
    }
  }

  private async compareRun(dkey: Uint8Array, akey: Uint8Array, { recx, recordSize }: Run): Promise<void> {
    const step = BigInt(Math.max(1, Math.floor(PIECE_BYTES / Math.max(1, recordSize))));
    for (let done = 0n; done < recx.nr; done += step) {
      const nr = recx.nr - done < step ? recx.nr - done : step;
      const iods: Iod[] = [{ akey, type: IodType.ARRAY, size: recordSize, recxs: [{ idx: recx.idx + done, nr }] }];
      // a single value is listed as the extent {0,1}; the kind that an akey has not reads as nothing
      if (recx.idx === 0n && recx.nr === 1n) iods.push({ akey, type: IodType.SINGLE, size: recordSize, recxs: [] });
      const [mine = [], others = []] = await Promise.all([this.a, this.b].map((obj) => dcObjFetch(obj, dkey, iods, [], this.options)));
      if (mine.some(({ data }, i) => !sameBytes(data, others[i]?.data))) throw this.differs('data', dkey, akey);
    }
  }

  private differs(what: string, dkey?: Uint8Array, akey?: Uint8Array): DaosError {
    const keys = [dkey, akey].filter((key) => key !== undefined).map((key) => JSON.stringify(Buffer.from(key).toString()));
    const [rank, other] = [this.a, this.b].map((obj) => obj.placesOf(dkey ? obj.groupOf(dkey) : 0)[0]?.rank);
    return new DaosError(
      'MISMATCH',
      `${this.a.subject}: its ${this.a.erasure ? 'cells' : `replicas on ranks ${rank} and ${other}`} have different ` +
        `${what}${keys.length > 0 ? ` below ${keys.join('/')}` : ''}`,
    );
  }
}

function sameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): a is Uint8Array {
  return a !== undefined && b !== undefined && Buffer.compare(a, b) === 0;
}

async function* pages<T>(list: (anchor: Uint8Array | undefined) => Promise<ObjPage<T>>): AsyncGenerator<T> {
  let anchor: Uint8Array | undefined;
  do {
    const { items, next } = await list(anchor);
    yield* items;
    anchor = next;
  } while (anchor);
}

/** Extents as they look from outside: where one ends in the middle of data is a matter of how a replica was written. */
async function* merged(extents: AsyncIterable<Run>): AsyncGenerator<Run> {
  let last: Run | undefined;
  for await (const { recx, recordSize } of extents) {
    if (last && last.recordSize === recordSize && last.recx.idx + last.recx.nr === recx.idx) {
      last = { recordSize, recx: { idx: last.recx.idx, nr: last.recx.nr + recx.nr } };
    } else {
      if (last) yield last;
      last = { recx, recordSize };
    }
  }
  if (last) yield last;
}

/** Pairs of what two listings have at the same place; the shorter one gives undefined in the end. */
async function* inStep<T>(a: AsyncGenerator<T, void>, b: AsyncGenerator<T, void>): AsyncGenerator<readonly [T | undefined, T | undefined]> {
  for (;;) {
    const [mine, others] = await Promise.all([a.next(), b.next()]);
    if (mine.done && others.done) return;
    yield [mine.done ? undefined : mine.value, others.done ? undefined : others.value];
  }
}
