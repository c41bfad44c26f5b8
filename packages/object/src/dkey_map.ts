import { objectIdToKey, type ObjectId } from '@daos/common';

const NOTHING: readonly never[] = [];

/** Values by object and dkey, found as a modification names them: by both, or by the object alone. */
export class DkeyMap<V> {
  private readonly objects = new Map<bigint, Map<string, V>>();

  get isEmpty(): boolean {
    return this.objects.size === 0;
  }

  get(oid: ObjectId, dkey: Uint8Array): V | undefined {
    return this.objects.get(objectIdToKey(oid))?.get(textOf(dkey));
  }

  set(oid: ObjectId, dkey: Uint8Array, value: V): void {
    const number = objectIdToKey(oid);
    const dkeys = this.objects.get(number);
    if (dkeys) dkeys.set(textOf(dkey), value);
    else this.objects.set(number, new Map([[textOf(dkey), value]]));
  }

  /** That of a dkey, or without one all of the object. */
  touchedBy(oid: ObjectId, dkey: Uint8Array | undefined): readonly V[] {
    const dkeys = this.objects.get(objectIdToKey(oid));
    if (!dkeys) return NOTHING;
    if (!dkey) return [...dkeys.values()];
    const value = dkeys.get(textOf(dkey));
    return value === undefined ? NOTHING : [value];
  }

  /** Forgets all values but these. */
  keep(stays: (value: V) => boolean): void {
    for (const [number, dkeys] of this.objects) {
      for (const [text, value] of dkeys) if (!stays(value)) dkeys.delete(text);
      if (dkeys.size === 0) this.objects.delete(number);
    }
  }
}

function textOf(key: Uint8Array): string {
  return (Buffer.isBuffer(key) ? key : Buffer.from(key.buffer, key.byteOffset, key.length)).toString('latin1');
}
