import type { DcObject } from '../object.js';

/** @deprecated Does nothing: a shared lease of a `LeaseSession` proves that a dkey is absent. */
export function dcObjKeepRoster(obj: DcObject): void {
  obj.check(false);
}

/** @deprecated Always false, which means that it takes a fetch to know. */
export function dcObjLacks(obj: DcObject, _dkey: Uint8Array): boolean {
  obj.check(false);
  return false;
}
