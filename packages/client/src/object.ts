import type { Epoch, ObjectId, Recx } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import {
  DcLease,
  dcObjFetch,
  dcObjFetchLinked,
  dcObjFetchMany,
  dcObjInsert,
  dcObjKeyToAnchor,
  dcObjLife,
  dcObjListAkeys,
  dcObjListDkeys,
  dcObjListRecxs,
  dcObjOpen,
  dcObjPunchAkeys,
  dcObjPunchDkey,
  dcObjPunchSmall,
  dcObjQueryKey,
  dcObjRestoreBound,
  dcObjUpdate,
  dcObjRepair,
  dcObjVerify,
  dcObjInspect,
  dcTxPunchGroup,
  type ArrayLink,
  type DcObject,
  type LinkedValues,
} from '@daos/object/dc';

import { ARRAY_AKEY } from './array/array_cells.js';
import { fetchIod, intoOf, updateIod, valueOf } from './iods.js';
import { keyBytes } from './keys.js';
import { ClientLease, leaseOf } from './lease.js';
import { readOptions, writeOptions } from './tx.js';
import type {
  DaosObject,
  DkeyListOptions,
  FetchedValue,
  FetchIod,
  Key,
  Lease,
  ListOptions,
  ListPage,
  OpOptions,
  Tx,
  UpdateIod,
} from './types.js';

/** The native object interface over the object service's client half. */
export class ClientObject implements DaosObject {
  readonly dc: DcObject;

  constructor(
    cont: DcCont,
    readonly oid: ObjectId,
    mode: 'ro' | 'rw',
    /** What reads without a transaction see; undefined: the present. */
    private readonly at?: Tx,
  ) {
    this.dc = dcObjOpen(cont, oid, { writable: mode === 'rw' });
  }

  async update(
    tx: Tx | undefined,
    dkey: Key,
    iods: readonly UpdateIod[],
    options?: OpOptions & { flags?: number; epochAt?: number },
  ): Promise<void> {
    await dcObjUpdate(this.dc, keyBytes(dkey), iods.map(updateIod), iods.map(valueOf), writeOptions(tx, options));
  }

  async fetch(
    tx: Tx | undefined,
    dkey: Key,
    iods: readonly FetchIod[],
    options?: OpOptions & { flags?: number; sizeOnly?: boolean },
  ): Promise<FetchedValue[]> {
    return dcObjFetch(this.dc, keyBytes(dkey), iods.map(fetchIod), iods.map(intoOf), readOptions(tx ?? this.at, options));
  }

  async fetchMany(
    dkeys: readonly Key[],
    iods: readonly FetchIod[],
    options?: OpOptions & { tx?: Tx | undefined },
  ): Promise<FetchedValue[][]> {
    return dcObjFetchMany(this.dc, dkeys.map(keyBytes), iods.map(fetchIod), readOptions(options?.tx ?? this.at, options));
  }

  async fetchLinked(tx: Tx | undefined, dkeys: readonly Key[], iods: readonly FetchIod[], link: ArrayLink): Promise<LinkedValues[]> {
    const options = readOptions(tx ?? this.at, undefined);
    return dcObjFetchLinked(this.dc, dkeys.map(keyBytes), iods.map(fetchIod), { arrayAkey: ARRAY_AKEY, ...link }, options);
  }

  lease(dkey: Key, iods: readonly UpdateIod[]): Lease {
    this.dc.check(false);
    const values = iods.map((iod) => Buffer.from(valueOf(iod)));
    return new ClientLease(new DcLease(this.dc, Buffer.from(keyBytes(dkey)), iods.map(updateIod), values));
  }

  async insert(dkey: Key, iods: readonly UpdateIod[], leases: readonly Lease[]): Promise<Epoch | undefined> {
    return dcObjInsert(this.dc, keyBytes(dkey), iods.map(updateIod), iods.map(valueOf), leases.map(leaseOf));
  }

  keepRoster(): void {
    this.dc.check(false);
  }

  lacks(): boolean {
    this.dc.check(false);
    return false;
  }

  async restoreBound(options?: OpOptions): Promise<boolean> {
    return dcObjRestoreBound(this.dc, options);
  }

  async punch(tx: Tx | undefined, options?: OpOptions & { likelyDkey?: Key; soleDkey?: Key }): Promise<void> {
    const given = writeOptions(tx, options);
    if (given.tx && given.soleDkey !== undefined) dcTxPunchGroup(given.tx, this.dc, keyBytes(given.soleDkey));
    else await dcObjPunchSmall(this.dc, optionalKey(given.likelyDkey), given);
  }

  async punchDkey(tx: Tx | undefined, dkey: Key, options?: OpOptions & { flags?: number }): Promise<void> {
    await dcObjPunchDkey(this.dc, keyBytes(dkey), writeOptions(tx, options));
  }

  async punchAkeys(tx: Tx | undefined, dkey: Key, akeys: readonly Key[], options?: OpOptions & { flags?: number }): Promise<void> {
    await dcObjPunchAkeys(this.dc, keyBytes(dkey), akeys.map(keyBytes), writeOptions(tx, options));
  }

  async listDkeys(tx: Tx | undefined, options?: DkeyListOptions): Promise<ListPage<Uint8Array>> {
    return dcObjListDkeys(this.dc, readOptions(tx ?? this.at, options));
  }

  async listAkeys(tx: Tx | undefined, dkey: Key, options?: ListOptions): Promise<ListPage<Uint8Array>> {
    return dcObjListAkeys(this.dc, keyBytes(dkey), readOptions(tx ?? this.at, options));
  }

  async listRecxs(
    tx: Tx | undefined,
    dkey: Key,
    akey: Key,
    options?: ListOptions & { descending?: boolean },
  ): Promise<ListPage<{ recx: Recx; epoch: Epoch; recordSize: number }>> {
    return dcObjListRecxs(this.dc, keyBytes(dkey), keyBytes(akey), readOptions(tx ?? this.at, options));
  }

  dkeys(tx?: Tx, options?: OpOptions): AsyncIterable<Uint8Array> {
    return eachOf((anchor) => this.listDkeys(tx, { ...options, anchor }));
  }

  akeys(dkey: Key, tx?: Tx, options?: OpOptions): AsyncIterable<Uint8Array> {
    return eachOf((anchor) => this.listAkeys(tx, dkey, { ...options, anchor }));
  }

  async queryKey(
    tx: Tx | undefined,
    flags: number,
    at: { dkey?: Key; akey?: Key } = {},
    options?: OpOptions,
  ): Promise<{ dkey?: Uint8Array; akey?: Uint8Array; recx?: Recx }> {
    const keys = { dkey: optionalKey(at.dkey), akey: optionalKey(at.akey) };
    const { dkey, akey, recx } = await dcObjQueryKey(this.dc, flags, keys, readOptions(tx ?? this.at, options));
    return { ...(dkey && { dkey }), ...(akey && { akey }), ...(recx && { recx }) };
  }

  async keyToAnchor(dkey: Key, akey?: Key, options?: OpOptions): Promise<Uint8Array> {
    return dcObjKeyToAnchor(this.dc, keyBytes(dkey), optionalKey(akey), options);
  }

  async queryMaxEpoch(tx: Tx | undefined, options?: OpOptions): Promise<Epoch> {
    return (await dcObjQueryKey(this.dc, 0, {}, readOptions(tx ?? this.at, options))).maxEpoch;
  }

  async life(dkey: Key, options?: OpOptions): Promise<{ born: Epoch; punched: Epoch }> {
    return dcObjLife(this.dc, keyBytes(dkey), options);
  }

  async verify(tx: Tx | undefined, options?: OpOptions): Promise<void> {
    await dcObjVerify(this.dc, readOptions(tx, options));
  }

  async inspect(tx: Tx | undefined, options?: OpOptions): ReturnType<DaosObject['inspect']> {
    return dcObjInspect(this.dc, readOptions(tx, options));
  }

  async repair(options?: { force?: boolean } & OpOptions): ReturnType<DaosObject['repair']> {
    return dcObjRepair(this.dc, options);
  }

  layout(): ReturnType<DaosObject['layout']> {
    const { version, groupCount, groupSize, shards } = this.dc.layout;
    const groups = Array.from({ length: groupCount }, (_, group) =>
      shards.slice(group * groupSize, (group + 1) * groupSize).map(({ rank, target }) => ({ rank, target })),
    );
    return { version, className: this.dc.objectClass.name, groups };
  }

  async close(): Promise<void> {
    this.dc.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.dc.isClosed) await this.close();
  }
}

/** Walks a listing page by page. */
export async function* eachOf<T>(page: (anchor: Uint8Array | undefined) => Promise<ListPage<T>>): AsyncIterable<T> {
  let anchor: Uint8Array | undefined;
  do {
    const { items, next } = await page(anchor);
    yield* items;
    anchor = next;
  } while (anchor);
}

function optionalKey(key: Key | undefined): Uint8Array | undefined {
  return key === undefined ? undefined : keyBytes(key);
}
