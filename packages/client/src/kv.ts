import { Cond, DaosError, IodType, isDaosError, objectIdToString, objectTypeIsKv, type Iod, type ObjectId, type Recx } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import {
  dcObjFetch,
  dcObjFindMany,
  dcObjListDkeys,
  dcObjOpen,
  dcObjPunch,
  dcObjPunchDkey,
  dcObjPunchMany,
  dcObjUpdate,
  dcObjUpdateMany,
  type DcObject,
  type DkeyUpdate,
} from '@daos/object/dc';

import { keyBytes, valueBytes } from './keys.js';
import { eachOf } from './object.js';
import { readOptions, writeOptions } from './tx.js';
import type { DkeyListOptions, Key, KvObject, ListPage, OpOptions, Tx, Value } from './types.js';

/** A value lives below its key (the dkey) in this akey. */
const VALUE_AKEY = Buffer.from('0');
const NO_RECXS: readonly Recx[] = [];
const FETCH_IODS: readonly Iod[] = [{ akey: VALUE_AKEY, type: IodType.SINGLE, size: 0, recxs: NO_RECXS }];

type ReadOptions = OpOptions & { readonly tx?: Tx };

/** A flat key-value object: each key is a dkey that holds one single value. */
export class ClientKv implements KvObject {
  readonly dc: DcObject;

  /** DER_INVAL when the id's type is not a key-value type. */
  constructor(
    cont: DcCont,
    readonly oid: ObjectId,
    mode: 'ro' | 'rw',
  ) {
    this.dc = dcObjOpen(cont, oid, { writable: mode === 'rw' });
    if (!objectTypeIsKv(this.dc.type)) {
      throw new DaosError('INVAL', `object ${objectIdToString(oid)} is not a key-value object (type ${this.dc.type})`);
    }
  }

  async put(key: Key, value: Value, options: OpOptions & { tx?: Tx; flags?: number } = {}): Promise<void> {
    const { dkey, iods, values } = updateOf(key, value);
    await dcObjUpdate(this.dc, dkey, iods, values, writeOptions(options.tx, options));
  }

  async putMany(entries: Iterable<readonly [Key, Value]>, options: OpOptions & { tx?: Tx } = {}): Promise<void> {
    const updates = listOf(entries, 'putMany', 'a Map or an array of [key, value] pairs, such as Object.entries(object)').map(
      (entry, i) => {
        if (!Array.isArray(entry)) throw new DaosError('INVAL', `entry ${i} of putMany is not a [key, value] pair`);
        return updateOf(checkedKey(entry[0], i), entry[1]);
      },
    );
    await dcObjUpdateMany(this.dc, updates, writeOptions(options.tx, unconditional(options)));
  }

  get(key: Key, options: BufferEncoding | (ReadOptions & { encoding: BufferEncoding })): Promise<string | undefined>;
  get(key: Key, options?: ReadOptions): Promise<Buffer | undefined>;
  async get(key: Key, given: BufferEncoding | (ReadOptions & { encoding?: BufferEncoding }) = {}): Promise<Buffer | string | undefined> {
    const options = typeof given === 'string' ? { encoding: given } : given;
    const found = await this.find(key, false, options);
    const value = found && bufferOf(found.data);
    return options.encoding ? value?.toString(options.encoding) : value;
  }

  getMany(keys: Iterable<Key>, options: BufferEncoding | (ReadOptions & { encoding: BufferEncoding })): Promise<(string | undefined)[]>;
  getMany(keys: Iterable<Key>, options?: ReadOptions): Promise<(Buffer | undefined)[]>;
  async getMany(
    keys: Iterable<Key>,
    given: BufferEncoding | (ReadOptions & { encoding?: BufferEncoding }) = {},
  ): Promise<(Buffer | string | undefined)[]> {
    const options = typeof given === 'string' ? { encoding: given } : given;
    const found = await dcObjFindMany(this.dc, keysOf(keys, 'getMany'), FETCH_IODS, readOptions(options.tx, options));
    return found.map((fetched) => {
      const value = fetched?.[0] && bufferOf(fetched[0].data);
      return options.encoding ? value?.toString(options.encoding) : value;
    });
  }

  async size(key: Key, options: OpOptions & { tx?: Tx } = {}): Promise<number | undefined> {
    const found = await this.find(key, true, options);
    return found?.size;
  }

  async remove(key: Key, options: OpOptions & { tx?: Tx; flags?: number } = {}): Promise<void> {
    await dcObjPunchDkey(this.dc, keyBytes(key), writeOptions(options.tx, options));
  }

  async removeMany(keys: Iterable<Key>, options: OpOptions & { tx?: Tx } = {}): Promise<void> {
    await dcObjPunchMany(this.dc, keysOf(keys, 'removeMany'), writeOptions(options.tx, unconditional(options)));
  }

  async list(options: DkeyListOptions & { tx?: Tx } = {}): Promise<ListPage<Buffer>> {
    const { items, next } = await dcObjListDkeys(this.dc, readOptions(options.tx, options));
    return { items: items.map(bufferOf), next };
  }

  keys(options: OpOptions & { tx?: Tx } = {}): AsyncIterable<Buffer> {
    return eachOf((anchor) => this.list({ ...options, anchor }));
  }

  async destroy(options: OpOptions & { tx?: Tx } = {}): Promise<void> {
    await dcObjPunch(this.dc, writeOptions(options.tx, options));
  }

  async close(): Promise<void> {
    this.dc.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.dc.isClosed) await this.close();
  }

  /** The condition tells an absent key from an empty value. */
  private async find(
    key: Key,
    sizeOnly: boolean,
    options: OpOptions & { tx?: Tx },
  ): Promise<{ size: number; data: Uint8Array } | undefined> {
    try {
      const { signal, timeoutMs, tx, epoch } = readOptions(options.tx, options);
      const read = { signal, timeoutMs, tx, epoch, sizeOnly, flags: Cond.DKEY_FETCH };
      const [found] = await dcObjFetch(this.dc, keyBytes(key), FETCH_IODS, [], read);
      return found;
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) return undefined;
      throw error;
    }
  }
}

function updateOf(key: Key, value: Value): DkeyUpdate {
  const dkey = keyBytes(key);
  const bytes = value instanceof Uint8Array ? value : valueBytes(value, `key "${Buffer.from(dkey).toString()}"`);
  return { dkey, iods: [{ akey: VALUE_AKEY, type: IodType.SINGLE, size: bytes.length, recxs: NO_RECXS }], values: [bytes] };
}

/** A string is iterable too, but its characters are not what the caller means. */
function listOf<T>(items: Iterable<T>, method: string, expected: string): T[] {
  if (typeof items !== 'object' || typeof items?.[Symbol.iterator] !== 'function')
    throw new DaosError('INVAL', `${method} takes ${expected}`);
  return [...items];
}

function keysOf(keys: Iterable<Key>, method: string): Uint8Array[] {
  return listOf(keys, method, 'an array or another iterable of keys').map((key, i) => keyBytes(checkedKey(key, i)));
}

function checkedKey(key: unknown, index: number): Key {
  if (typeof key === 'string' || key instanceof Uint8Array) return key;
  throw new DaosError('INVAL', `key ${index} is ${key === null ? 'null' : typeof key}, not a string or Uint8Array`);
}

function unconditional<T extends object>(options: T): T {
  if ('flags' in options && options.flags) throw new DaosError('INVAL', 'conditions apply to one key at a time: use put or remove');
  return options;
}

/** The same bytes as a Buffer, which knows encodings. */
function bufferOf(data: Uint8Array): Buffer {
  return Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.length);
}
