import { statSync } from 'node:fs';

import { DaosError, type UnitOid, type Uuid } from '@daos/common';
import { RDB_ROOT, RdbReplica, type RdbPath, type RdbQueries } from '@daos/rdb';

import { unitOidFormat } from '../path/tree_path.js';
import type {
  AkeyPlace,
  DdbActiveDtx,
  DdbChecksums,
  DdbCommittedDtx,
  DdbFeatures,
  DdbFreeRegion,
  DdbPool,
  DdbSuperblock,
  DdbValue,
  DkeyPlace,
  ObjectPlace,
  ValueKind,
} from './ddb_pool.js';

const BLOCK_BYTES = 4096;
/** Stands for the name of the root, which has none. */
const ROOT_NAME = Buffer.from('/');

/**
 * A replica of a pool's metadata, shown as a shard: its one container has an object for each key-value store, the root first. The
 * object's one dkey is the name of the store, and its akeys are the keys. Where a key leads to another store, its value names the
 * object of that. What the log has counts, committed or not. It is only read: the other replicas would not know of a change.
 */
export class RdbDdbPool implements DdbPool {
  readonly write = refuse;
  readonly remove = refuse;
  readonly logCommit = refuse;
  readonly logClear = refuse;
  readonly dtxCommittedClear = refuse;
  readonly dtxAggregate = refuse;
  readonly dtxCommit = refuse;
  readonly dtxAbort = refuse;
  readonly dtxDiscardInvalid = refuse;
  readonly freeRegionAdd = refuse;
  readonly setFeatures = refuse;

  /** By the number of their object. */
  private readonly stores = new Map<bigint, RdbPath>();
  private readonly numbers = new Map<string, bigint>();

  private constructor(
    readonly uuid: Uuid,
    private readonly path: string,
    private readonly state: RdbQueries,
    readonly close: () => Promise<void>,
  ) {
    if (state.exists(RDB_ROOT)) this.enter(RDB_ROOT);
  }

  /** What `RdbReplica.readLocal` throws. */
  static open(path: string, uuid: Uuid): Promise<RdbDdbPool> {
    return new Promise((opened, failed) => {
      const reading = RdbReplica.readLocal({ path, uuid }, (state) => {
        // the replica is open for as long as this is not resolved
        return new Promise<void>((end) => {
          opened(
            new RdbDdbPool(uuid, path, state, async () => {
              end();
              await reading;
            }),
          );
        });
      });
      reading.catch(failed);
    });
  }

  superblock(): DdbSuperblock {
    return {
      uuid: this.uuid,
      formatVersion: undefined,
      containerCount: 1,
      compatFlags: 0n,
      incompatFlags: 0n,
      scmBytes: statSync(this.path).size,
      nvmeBytes: 0,
      blockBytes: BLOCK_BYTES,
    };
  }

  containers(): Iterable<Uuid> {
    return [this.uuid];
  }

  *objects(): Iterable<UnitOid> {
    for (const number of this.stores.keys()) yield objectOf(number);
  }

  dkeys({ oid }: ObjectPlace): Iterable<Uint8Array> {
    const store = this.stores.get(oid.oid.lo);
    return store ? [nameOf(store)] : [];
  }

  *akeys(place: DkeyPlace): Iterable<Uint8Array> {
    const store = this.storeAt(place);
    if (!store) return;
    yield* this.state.childKeys(store);
    for (const { key } of this.state.iterate(store)) yield key;
  }

  *values(place: AkeyPlace): Iterable<DdbValue> {
    const value = this.valueAt(place);
    if (value) yield { kind: 'single', size: value.length, epoch: 0n };
  }

  valueKind(place: AkeyPlace): ValueKind {
    return this.valueAt(place) ? 'single' : 'none';
  }

  async *read(place: AkeyPlace): AsyncIterable<Uint8Array> {
    const value = this.valueAt(place);
    if (!value) throw new DaosError('NONEXIST', 'there is no value at this path');
    yield await Promise.resolve(value);
  }

  checksums(): Promise<DdbChecksums[]> {
    return Promise.resolve([]);
  }

  /** Nothing of it was punched, and none of it belongs to a transaction. */
  logEntries(): Iterable<never> {
    return [];
  }

  dtxActive(): Iterable<DdbActiveDtx> {
    return [];
  }

  dtxCommitted(): Iterable<DdbCommittedDtx> {
    return [];
  }

  freeRegions(): Iterable<DdbFreeRegion> {
    return [];
  }

  features(): DdbFeatures {
    return { compat: 0n, incompat: 0n };
  }
  /** Enters a store and those below it. */
  private enter(store: RdbPath): void {
    const number = BigInt(this.stores.size + 1);
    this.stores.set(number, store);
    this.numbers.set(textOf(store), number);
    for (const key of this.state.childKeys(store)) this.enter([...store, key]);
  }

  private storeAt({ oid, dkey }: DkeyPlace): RdbPath | undefined {
    const store = this.stores.get(oid.oid.lo);
    return store && Buffer.compare(nameOf(store), dkey) === 0 ? store : undefined;
  }

  private valueAt(place: AkeyPlace): Uint8Array | undefined {
    const store = this.storeAt(place);
    if (!store) return undefined;
    const child = this.numbers.get(textOf([...store, place.akey]));
    return child === undefined ? this.state.lookup(store, place.akey) : Buffer.from(unitOidFormat(objectOf(child)));
  }
}

/** Its methods that change something are there for the form: a session never gets to them. */
function refuse(): never {
  throw new DaosError('NOTSUPPORTED', 'a pool service (RDB) replica is read-only');
}

function objectOf(number: bigint): UnitOid {
  return { oid: { hi: 0n, lo: number }, shard: 0, layoutVersion: 0 };
}

function nameOf(store: RdbPath): Uint8Array {
  return store.at(-1) ?? ROOT_NAME;
}

function textOf(store: RdbPath): string {
  return store.map((key) => Buffer.from(key).toString('hex')).join('/');
}
