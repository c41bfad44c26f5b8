import { Cond, DaosError, IodType, isDaosError, objectIdToString, objectTypeIsKv, type Iod, type ObjectId, type Recx } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import { dcObjFetch, dcObjListDkeys, dcObjOpen, dcObjPunch, dcObjPunchDkey, dcObjUpdate, type DcObject } from '@daos/object/dc';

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
    const dkey = keyBytes(key);
    const bytes = value instanceof Uint8Array ? value : valueBytes(value, `key "${Buffer.from(dkey).toString()}"`);
    const iod: Iod = { akey: VALUE_AKEY, type: IodType.SINGLE, size: bytes.length, recxs: NO_RECXS };
    await dcObjUpdate(this.dc, dkey, [iod], [bytes], writeOptions(options.tx, options));
  }

  get(key: Key, options: BufferEncoding | (ReadOptions & { encoding: BufferEncoding })): Promise<string | undefined>;
  get(key: Key, options?: ReadOptions): Promise<Buffer | undefined>;
  async get(key: Key, given: BufferEncoding | (ReadOptions & { encoding?: BufferEncoding }) = {}): Promise<Buffer | string | undefined> {
    const options = typeof given === 'string' ? { encoding: given } : given;
    const found = await this.find(key, false, options);
    const value = found && bufferOf(found.data);
    return options.encoding ? value?.toString(options.encoding) : value;
  }

  async size(key: Key, options: OpOptions & { tx?: Tx } = {}): Promise<number | undefined> {
    const found = await this.find(key, true, options);
    return found?.size;
  }

  async remove(key: Key, options: OpOptions & { tx?: Tx; flags?: number } = {}): Promise<void> {
    await dcObjPunchDkey(this.dc, keyBytes(key), writeOptions(options.tx, options));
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

/** The same bytes as a Buffer, which knows encodings. */
function bufferOf(data: Uint8Array): Buffer {
  return Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.length);
}
