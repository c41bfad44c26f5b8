import { Cond, IodType, isDaosError, objectTypeIsKv, type Iod } from '@daos/common';

import { checksummerOf } from '../checksum.js';
import { BATCH_ITEMS_MAX, DkeyOutcome, OBJ_FETCH_MANY, ObjFlag, PAGE_BYTES_MAX, type ObjHead } from '../rpc.js';
import { forEachBounded } from './bounded.js';
import { MemberLost, MemberRoute } from './ec/members.js';
import { dcObjFetch } from './fetch.js';
import type { DcObject } from './object.js';
import { callReading } from './read.js';
import type { ObjOptions } from './retry.js';
import { FetchReader, type ObjFetched } from './shard_fetch.js';
import { checkFetch } from './validate.js';
import { wireIods } from './wire_iod.js';

/** Dkeys that one shard can serve in one RPC. */
interface Batch {
  readonly group: number;
  /** With erasure coding: the member of the group that has their first cell. */
  readonly member: number;
  /** Positions in the caller's list. */
  readonly indices: number[];
  keyBytes: number;
}

/**
 * Fetches the same values of many dkeys, with one RPC per shard, 1,024 dkeys and 1 MiB. Outside a transaction, each dkey is read at a
 * moment of its own. For erasure-coded objects other than key-value ones, each dkey takes a fetch. Throws as `dcObjFetch`.
 */
export async function dcObjFetchMany(
  obj: DcObject,
  dkeys: readonly Uint8Array[],
  iods: readonly Iod[],
  options: ObjOptions = {},
): Promise<ObjFetched[][]> {
  return (await new ManyFetch(obj, dkeys, iods, options, 0).run()) as ObjFetched[][];
}

/** As `dcObjFetchMany`, with undefined for a dkey that does not exist. */
export function dcObjFindMany(
  obj: DcObject,
  dkeys: readonly Uint8Array[],
  iods: readonly Iod[],
  options: ObjOptions = {},
): Promise<(ObjFetched[] | undefined)[]> {
  return new ManyFetch(obj, dkeys, iods, options, Cond.DKEY_FETCH).run();
}

/**
 * Batches are the fast path. Whatever a batch does not deliver is fetched on its own, which also asks the leader about an undecided write,
 * finds an intact replica, and reconstructs a lost cell.
 */
class ManyFetch {
  private readonly results: (ObjFetched[] | undefined)[];
  private readonly leftOver: number[] = [];

  constructor(
    private readonly obj: DcObject,
    private readonly dkeys: readonly Uint8Array[],
    private readonly iods: readonly Iod[],
    private readonly options: ObjOptions,
    private readonly conditions: number,
  ) {
    this.results = dkeys.map(() => undefined);
  }

  async run(): Promise<(ObjFetched[] | undefined)[]> {
    const { obj, dkeys, iods, leftOver } = this;
    obj.check(false);
    for (const dkey of dkeys) checkFetch(obj, dkey, iods, [], 0);
    // Every write of a key-value object reaches the shard of its first cell.
    const isOnOneShard = !obj.erasure || (objectTypeIsKv(obj.type) && iods.every(({ type }) => type === IodType.SINGLE));
    if (isOnOneShard && !this.options.tx) await this.fetchBatches(dkeys.keys(), BATCH_ITEMS_MAX);
    else if (!obj.erasure && this.conditions === 0 && dkeys.length > 1) await this.fetchInTx();
    else for (const index of dkeys.keys()) leftOver.push(index);
    await forEachBounded(leftOver.length, (i) => this.fetchOne(leftOver[i] as number));
    return this.results;
  }

  /** A target would choose an epoch for each dkey of a batch, so the transaction's first read is of one dkey. */
  private async fetchInTx(): Promise<void> {
    const indices = [...this.dkeys.keys()];
    if (!this.options.tx?.hasReadEpoch) await this.fetchOne(indices.pop() as number);
    await this.fetchBatches(indices, BATCH_ITEMS_MAX);
  }

  /** What does not fit a reply is fetched in another round, in batches as large as the largest that did. */
  private async fetchBatches(indices: Iterable<number>, dkeysMax: number): Promise<void> {
    const batches = this.batchesOf(indices, dkeysMax);
    const rest: number[] = [];
    let fitted = 1;
    await forEachBounded(batches.length, async (i) => {
      const batch = batches[i] as Batch;
      const served = await this.fetchBatch(batch);
      if (served < batch.indices.length) fitted = Math.max(fitted, served);
      rest.push(...batch.indices.slice(served));
    });
    if (rest.length > 0) await this.fetchBatches(rest, fitted);
  }

  private batchesOf(indices: Iterable<number>, dkeysMax: number): Batch[] {
    const { obj } = this;
    const batches: Batch[] = [];
    const open = new Map<number, Batch>();
    for (const index of indices) {
      const dkey = this.dkeys[index] as Uint8Array;
      const group = obj.groupOf(dkey);
      const member = obj.erasure?.memberOf(dkey, 0) ?? 0;
      const shard = group * obj.objectClass.groupSize + member;
      let batch = open.get(shard);
      if (!batch || batch.indices.length === dkeysMax || batch.keyBytes + dkey.length > PAGE_BYTES_MAX) {
        open.set(shard, (batch = { group, member, indices: [], keyBytes: 0 }));
        batches.push(batch);
      }
      batch.indices.push(index);
      batch.keyBytes += dkey.length;
    }
    return batches;
  }

  /** Returns how many of the first dkeys need no other batch: at least one. */
  private async fetchBatch(batch: Batch): Promise<number> {
    const { indices } = batch;
    let outcomes: readonly (ObjFetched[] | number)[] = [];
    try {
      outcomes = await this.ask(batch);
    } catch (error) {
      if (!(error instanceof MemberLost) && !isDaosError(error, 'CSUM', 'OVERFLOW', 'NONEXIST')) throw error;
    }
    if (outcomes.length === 0) outcomes = indices.map(() => DkeyOutcome.SKIPPED);
    outcomes.forEach((outcome, i) => {
      const index = indices[i] as number;
      if (typeof outcome === 'object' && outcome.every(({ wholeSize }) => wholeSize === undefined)) this.results[index] = outcome;
      else if (outcome !== DkeyOutcome.ABSENT) this.leftOver.push(index);
    });
    return outcomes.length;
  }

  /** The values of the first dkeys of a batch, or for each a `DkeyOutcome`. */
  private async ask({ group, member, indices }: Batch): Promise<(ObjFetched[] | number)[]> {
    const { obj, iods, options } = this;
    const dkeys = indices.map((index) => this.dkeys[index] as Uint8Array);
    const checksummer = checksummerOf(obj.cont);
    const wire = wireIods(iods, checksummer);
    const call = {
      obj,
      group,
      write: false,
      route: obj.erasure ? new MemberRoute(obj, obj.erasure, group, member) : obj.readRoute(group),
      rpc: OBJ_FETCH_MANY,
      flags: ObjFlag.DKEY_OUTCOMES | (obj.erasure ? ObjFlag.TAKES_PARTS : 0),
      apiFlags: this.conditions,
      make: (head: ObjHead) => ({ head, dkeys, iods: wire }),
      options,
    };
    const { output, data } = await callReading(call, () => dkeys.map((dkey) => ({ obj, group, dkey, iods })));
    const sizes = indices.flatMap((_, i) => output.iods[i * iods.length]?.size ?? []);
    const fetched = { ...output, iods: output.iods.filter(({ size }) => size >= 0) };
    const asked = sizes.flatMap((size) => (size >= 0 ? iods : []));
    if (asked.length !== fetched.iods.length) return [];
    const values = new FetchReader(obj, checksummer, fetched, data).read(asked, [], undefined);
    let at = 0;
    return sizes.map((size) => (size < 0 ? size : values.slice(at, (at += iods.length))));
  }

  private async fetchOne(index: number): Promise<void> {
    const { obj, iods, options, conditions: flags } = this;
    try {
      this.results[index] = await dcObjFetch(obj, this.dkeys[index] as Uint8Array, iods, [], { ...options, flags });
    } catch (error) {
      if (flags === 0 || !isDaosError(error, 'NONEXIST')) throw error;
    }
  }
}
