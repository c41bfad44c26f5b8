import { EMPTY } from '../../layout/bytes.js';
import { IndexKey } from '../../layout/index_key.js';
import { compareKey } from '../integrity/checked_rows.js';
import type { LmdbStore, StoreKey } from '../lmdb_store.js';
import { StoreSeek } from '../store_seek.js';
import { AFTER_DKEYS, FIRST_DKEY, isSameObject, objectPrefix } from './level_keys.js';

/**
 * Recognizes the new dkeys that follow all dkeys of their object in the base: those of a new object, and ascending ones. They share pages
 * there, so a level would save nothing. A transaction writes in key order, so it seeks once per object, and once for all new objects.
 */
export class BaseEnds {
  private readonly seek: StoreSeek;
  private lastOfAll: Uint8Array | undefined;
  /** The object that `lastOfObject` belongs to. */
  private readonly object = new IndexKey();
  private lastOfObject: Uint8Array = EMPTY;
  private readonly end = new IndexKey();

  constructor(store: LmdbStore) {
    this.seek = new StoreSeek(store);
  }

  /** Call it before each transaction. */
  forget(): void {
    this.lastOfAll = undefined;
    this.object.length = 0;
  }

  /** DER_CSUM. */
  isAppended(key: StoreKey): boolean {
    this.lastOfAll ??= this.findLast(FIRST_DKEY, AFTER_DKEYS);
    if (compareKey(this.lastOfAll, key) < 0) return true;
    if (!isSameObject(this.object, key)) {
      this.lastOfObject = this.findLast(objectPrefix(key, this.object), objectPrefix(key, this.end).toPrefixEnd());
    }
    return compareKey(this.lastOfObject, key) < 0;
  }

  private findLast(from: StoreKey, to: StoreKey): Uint8Array {
    return this.seek.findLast(from, to)?.key ?? EMPTY;
  }
}
