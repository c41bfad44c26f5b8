import { IodType, type Epoch, type Iod } from '@daos/common';

import type { Container } from '../container_state.js';
import type { AkeyHead } from '../layout/head.js';
import { SPACE_PER_VALUE_BYTES } from '../space.js';
import { maxOf, minOf } from '../value/extent/extent_ref.js';

/**
 * Records how much of an existing akey an update is about to hide. It reads no rows of the array, so a write into a gap between its
 * extents counts as an overwrite.
 */
export function countSuperseded(container: Container, akey: AkeyHead, iod: Iod, epoch: Epoch): void {
  if (iod.type === IodType.SINGLE) return countOverwritten(container, akey.values[0]?.size ?? 0, epoch);
  const bounds = container.store.extents.bounds(akey);
  if (!bounds) return;
  for (const { idx, nr } of iod.recxs) {
    if (idx > bounds.hi || idx + nr <= bounds.lo) continue;
    const bytes = Number(minOf(idx + nr - 1n, bounds.hi) - maxOf(idx, bounds.lo) + 1n) * akey.recordSize;
    if (iod.size > 0) countOverwritten(container, bytes, epoch);
    else container.superseded.punched(epoch, bytes);
  }
}

function countOverwritten({ superseded, store }: Container, bytes: number, epoch: Epoch): void {
  const isInFile = store.data.takes(bytes);
  superseded.overwritten('scm', SPACE_PER_VALUE_BYTES + (isInFile ? 0 : bytes), epoch);
  if (isInFile) superseded.overwritten('nvme', bytes, epoch);
}
