import { DaosError, type Iod } from '@daos/common';
import type { DtxHandle, VosFetch, VosFetchedIod, VosObjects } from '@daos/vos';

import type { ObjContent } from '../verify_values.js';

/** Where values are expected. */
type ValuesPlace = Pick<VosFetch, 'oid' | 'flavours' | 'dkey'>;

/** Throws DER_TX_RESTART unless these values are what a transaction sees at its epoch. Of size 0: nothing is expected. */
export function expectValues(
  container: VosObjects,
  dtx: DtxHandle,
  { oid, flavours, dkey }: ValuesPlace,
  content: ObjContent,
): void | Promise<void> {
  const found = container.fetch({ oid, flavours, epoch: dtx.epoch, flags: 0, dkey, iods: content.iods }, dtx);
  return found instanceof Promise ? found.then((values) => compareValues(content, values)) : compareValues(content, found);
}

/** Throws DER_TX_RESTART unless these values were found. */
export function compareValues({ iods, values }: ObjContent, found: readonly VosFetchedIod[]): void {
  for (let i = 0; i < iods.length; i++) {
    if (holds(iods[i] as Iod, values[i], found[i])) continue;
    throw new DaosError('TX_RESTART', `value ${i} of a dkey does not match the value that the transaction expects`);
  }
}

function holds({ size }: Iod, value: Uint8Array | undefined, found: VosFetchedIod | undefined): boolean {
  if (found?.size !== size || !value) return false;
  if (size === 0) return true;
  let at = 0;
  for (const { data } of found.pieces) {
    if (Buffer.compare(value.subarray(at, at + data.length), data) !== 0) return false;
    at += data.length;
  }
  return at === value.length;
}
