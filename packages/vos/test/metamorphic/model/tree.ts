import { IodType, type Epoch, type KeyFlavour } from '@daos/common';

import type { Log } from './log.js';

export interface ModelRecord {
  epoch: Epoch;
  tx: number;
  lo: number;
  hi: number;
  /** Undefined: a hole. */
  data: Uint8Array | undefined;
  size: number;
}

export interface ModelAkey {
  key: Uint8Array;
  log: Log;
  kind: IodType;
  recordSize: number;
  singles: Map<Epoch, { data: Uint8Array; tx: number }>;
  records: ModelRecord[];
  removedAt: Set<Epoch>;
}

export interface ModelDkey {
  key: Uint8Array;
  log: Log;
  akeys: Map<string, ModelAkey>;
}

export interface ModelObject {
  log: Log;
  maxWrite: Epoch;
  /** The same of transactions that are not decided, by their numbers. */
  openWrites: Map<number, Epoch>;
  dkeys: Map<string, ModelDkey>;
}

/** Notes the newest write. `tx`: the transaction whose it is, unless that is decided. */
export function wrote(object: ModelObject, epoch: Epoch, tx: number): void {
  if (tx !== 0) object.openWrites.set(tx, epoch);
  else if (epoch > object.maxWrite) object.maxWrite = epoch;
}

const names = new WeakMap<Uint8Array, string>();

/** A key as text. A program has few keys and asks for them all the time. */
export function hex(bytes: Uint8Array): string {
  let name = names.get(bytes);
  if (name === undefined) names.set(bytes, (name = Buffer.from(bytes).toString('hex')));
  return name;
}

export function compareKeys(a: Uint8Array, b: Uint8Array, flavour: KeyFlavour): number {
  if (flavour === 'uint64') return Buffer.compare(Buffer.from(a).reverse(), Buffer.from(b).reverse());
  return Buffer.compare(a, b);
}

export function makeAkey(dkey: ModelDkey, key: Uint8Array): ModelAkey {
  let akey = dkey.akeys.get(hex(key));
  if (!akey) {
    akey = {
      key,
      log: new Map(),
      kind: IodType.NONE,
      recordSize: 0,
      singles: new Map(),
      records: [],
      removedAt: new Set(),
    };
    dkey.akeys.set(hex(key), akey);
  }
  return akey;
}
