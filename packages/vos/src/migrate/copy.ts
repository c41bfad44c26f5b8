import type { Epoch, UnitOid } from '@daos/common';

import type { KeyFlavours, VosContainer } from '../types.js';
import { vosShardMaxWrite, vosShardSince, type VosExported, type VosShardExport } from './export.js';
import type { VosShardDigests, VosShardDigestsRequest } from './digests.js';
import { vosShardImport } from './import.js';
import { renew } from './renew.js';

/** An object that this shard is to have as another one has it. */
export interface VosShardCopy {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  /** All that was modified until then is copied. What is newer comes here by itself, as it does there. */
  readonly epoch: Epoch;
  /** Until then the other shard surely has everything: what is here of that time goes first. Older than `epoch`. */
  readonly settled: Epoch;
  /** This target's clock. */
  now(): Epoch;
  /** `vosShardExport` at the other shard. */
  read(request: VosShardExport): Promise<VosExported>;
  /** `vosShardDigests` at the other shard. Given when this one may have an earlier state of the object: what is the same there stays here. */
  digests?(request: VosShardDigestsRequest): Promise<VosShardDigests>;
  /** Called once for each part that `read` gave: it is written, or not wanted any more. */
  written?(part: VosExported): void;
  /** Begins a piece of work, of a millisecond or so, when this target may do it; ends with it. Default: at once. */
  inTurn?<T>(work: () => Promise<T>): Promise<T>;
  /** Called for each failure: waits when it is worth trying again, else throws. */
  retry(error: unknown): Promise<void>;
}

export interface VosCopied {
  readonly records: number;
  readonly bytes: number;
}

/**
 * Copies an object while clients go on modifying it here and there. Cut short, or done twice, it does no harm.
 *
 * Where older data is missing, some modifications leave something else than they should: a punch of the last akey punches the dkey, and
 * a wide hole lies only over what is there. So logs and holes of newer epochs are copied as well, in rounds, until a round changes no
 * key's existence: from then on, all modifications have the same effect on both shards.
 */
export async function vosShardCopy(container: VosContainer, copy: VosShardCopy): Promise<VosCopied> {
  const { oid, flavours, epoch, settled, digests } = copy;
  const isHere = vosShardMaxWrite(container, oid) > 0n;
  const epr = { lo: 0n, hi: epoch };
  const total = { records: 0, bytes: 0 };
  const copyAll = async (dkeys?: readonly Uint8Array[]): Promise<void> => {
    const { records, bytes } = await copyRange(container, copy, dkeys ? { epr, dkeys } : { epr });
    total.records += records;
    total.bytes += bytes;
  };
  const renewed = isHere &&
    digests && { oid, flavours, epr, digests, copy: copyAll, patiently: <T>(work: () => Promise<T>) => patiently(copy, work) };
  if (!renewed || !(await renew(container, renewed))) {
    const hi = digests ? epoch : settled;
    // mostly clients have begun to write it here since: a discard would find nothing, and keep them waiting
    if (isHere && hi > 0n && vosShardSince(container, oid) <= hi) await patiently(copy, () => container.discard({ lo: 0n, hi }, oid));
    await copyAll();
  }
  let done = epoch;
  while (vosShardMaxWrite(container, oid) > done) {
    const hi = copy.now();
    const { changes } = await copyRange(container, copy, { epr: { lo: done + 1n, hi }, withoutData: true });
    if (changes === 0) break;
    done = hi;
  }
  return total;
}

async function copyRange(
  container: VosContainer,
  copy: VosShardCopy,
  what: Pick<VosShardExport, 'epr' | 'dkeys' | 'withoutData'>,
): Promise<VosCopied & { changes: number }> {
  const { oid, flavours } = copy;
  const read = (anchor?: Uint8Array): Promise<VosExported> =>
    patiently(copy, () => copy.read({ oid, flavours, ...what, ...(anchor && { anchor }) }));
  const total = { records: 0, bytes: 0, changes: 0 };
  let reading: Promise<VosExported> | undefined = read();
  try {
    while (reading) {
      const part: VosExported = await reading;
      // the next part is read while this one is written
      reading = part.next && read(part.next);
      reading?.catch(() => undefined);
      try {
        const write = () => vosShardImport(container, oid, part);
        const { records, bytes, changes } = await patiently(copy, () => (copy.inTurn ? copy.inTurn(write) : write()));
        total.records += records;
        total.bytes += bytes;
        total.changes += changes;
      } finally {
        copy.written?.(part);
      }
    }
  } catch (error) {
    reading?.then(copy.written?.bind(copy), () => undefined);
    throw error;
  }
  return total;
}

async function patiently<T>(copy: VosShardCopy, work: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      await copy.retry(error);
    }
  }
}
