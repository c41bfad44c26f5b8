import { DaosError, type Epoch, type EpochRange, type UnitOid } from '@daos/common';
import { COSTLY_ASSERTS, assert } from '@daos/gurt';

import { stateOf } from '../container.js';
import { dtxIdText } from '../dtx/dtx_id.js';
import type { KeyFlavours, VosContainer } from '../types.js';
import { logMissingCreations } from './creations.js';
import { vosShardMaxWrite, vosShardSince, type VosExported, type VosShardExport } from './export.js';
import type { VosShardDigests, VosShardDigestsRequest } from './digests.js';
import { importPart, type InTurn } from './import.js';
import { renew } from './renew.js';
import { Replacement } from './replacement.js';

/** An object that this shard is to have as another one has it. */
export interface VosShardCopy {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  /** All that was modified until then is copied. What is newer comes here by itself, as it does there. */
  readonly epoch: Epoch;
  /** Until then the other shard surely has everything: what is here of that time goes first. With `epoch` itself, see `Replacement`. */
  readonly settled: Epoch;
  /** @deprecated The copy needs no clock. */
  now?(): Epoch;
  /** `vosShardExport` at the other shard. */
  read(request: VosShardExport): Promise<VosExported>;
  /** `vosShardDigests` at the other shard. Given when this one may have an earlier state of the object: what is the same there stays here. */
  digests?(request: VosShardDigestsRequest): Promise<VosShardDigests>;
  /**
   * In place of `digests`: the dkeys that differ up to `epoch`, a few at a time, or undefined for all. The others stay. It is asked for more
   * when those before are replaced.
   */
  outdated?(): AsyncIterable<readonly Uint8Array[] | undefined>;
  /** Called once for each part that `read` gave: it is written, or not wanted any more. */
  written?(part: VosExported): void;
  /** Called when writes of a transaction in doubt have arrived: the caller has to find out its outcome. */
  readonly onDoubt?: () => void;
  /** Default: at once. */
  readonly inTurn?: InTurn;
  /** Called for each failure: waits when it is worth trying again, else throws. */
  retry(error: unknown): Promise<void>;
}

export interface VosCopied {
  readonly records: number;
  readonly bytes: number;
}

/**
 * Copies an object while clients go on modifying it here and there. Cut short, or done twice, it does no harm. Each range of epochs is fixed
 * before it is read, so the copy ends whatever clients do. See docs/migration.md.
 */
export async function vosShardCopy(container: VosContainer, copy: VosShardCopy): Promise<VosCopied> {
  const { oid, epoch } = copy;
  const newestWrite = (): Epoch => {
    const newest = vosShardMaxWrite(container, oid);
    return newest > epoch ? newest : epoch;
  };
  return stateOf(container).fills.run(oid, newestWrite, async (fill, newest) => {
    const early = newest > epoch ? { lo: epoch + 1n, hi: newest } : undefined;
    if (early) await untilDecided(container, copy, early);
    const copied = await copyOlder(container, copy);
    if (early) await completeEffects(container, copy, early);
    const deferred = fill.stopDeferring();
    if (deferred) {
      await untilDecided(container, copy, deferred);
      await completeEffects(container, copy, deferred);
    }
    return copied;
  });
}

/** Adds to modifications that this shard has applied itself those effects that depend on older state. */
async function completeEffects(container: VosContainer, copy: VosShardCopy, epr: EpochRange): Promise<void> {
  const { oid, flavours } = copy;
  await copyRange(container, copy, { epr, withoutData: true });
  await patiently(copy, () => logMissingCreations(container, { oid, flavours, epr }));
}

/** Replaces what the shard has up to the copy's epoch with the source's state. */
async function copyOlder(container: VosContainer, copy: VosShardCopy): Promise<VosCopied> {
  const { oid, flavours, epoch, settled, digests } = copy;
  const isHere = vosShardMaxWrite(container, oid) > 0n;
  const epr = { lo: 0n, hi: epoch };
  const total = { records: 0, bytes: 0 };
  const copyAll = async (dkeys?: readonly Uint8Array[], replacement?: Replacement): Promise<void> => {
    const { records, bytes } = await copyRange(container, copy, dkeys ? { epr, dkeys } : { epr }, replacement);
    total.records += records;
    total.bytes += bytes;
  };
  const replace = async (dkeys?: readonly Uint8Array[]): Promise<void> => {
    const replacement = new Replacement(stateOf(container), { oid, flavours, epr, dkeys });
    await patiently(copy, () => replacement.begin());
    await copyAll(dkeys, replacement);
    await patiently(copy, () => replacement.end());
  };
  if (isHere && copy.outdated) {
    // the punches of the object itself, which make no dkey stale
    await copyAll([]);
    for await (const dkeys of copy.outdated()) await replace(dkeys);
    return total;
  }
  if (isHere && (digests || settled >= epoch)) {
    const renewal = digests && {
      oid,
      flavours,
      epr,
      digests,
      copy: replace,
      patiently: <T>(work: () => Promise<T>) => patiently(copy, work),
    };
    if (!renewal || !(await renew(container, renewal))) await replace();
    return total;
  }
  // mostly clients have begun to write it here since: a discard would find nothing, and keep them waiting
  if (isHere && settled > 0n && vosShardSince(container, oid) <= settled)
    await patiently(copy, () => container.discard({ lo: 0n, hi: settled }, oid));
  await copyAll();
  return total;
}

/** A transaction that is prepared here may not have reached the source yet. One that has committed has. */
function untilDecided(container: VosContainer, copy: VosShardCopy, { lo, hi }: EpochRange): Promise<void> {
  return patiently(copy, async () => {
    for (const { id, epoch, isCommittable } of stateOf(container).dtx.open()) {
      if (lo <= epoch && epoch <= hi && !isCommittable)
        throw new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} is not decided yet`);
    }
  });
}

async function copyRange(
  container: VosContainer,
  copy: VosShardCopy,
  what: Pick<VosShardExport, 'epr' | 'dkeys' | 'withoutData'>,
  replacement?: Replacement,
): Promise<VosCopied> {
  const { oid, flavours, inTurn = (work) => work(), onDoubt } = copy;
  const mode = { onDoubt, overwrites: replacement !== undefined };
  const read = (anchor?: Uint8Array): Promise<VosExported> =>
    patiently(copy, () => copy.read({ oid, flavours, ...what, ...(anchor && { anchor }) }));
  const total = { records: 0, bytes: 0 };
  let reading: Promise<VosExported> | undefined = read();
  try {
    while (reading) {
      const part: VosExported = await reading;
      if (COSTLY_ASSERTS)
        assert(stateOf(container).fills.of(oid), 'modifications do not rely on the state of an object that is being copied');
      // the next part is read while this one is written
      reading = part.next && read(part.next);
      reading?.catch(() => undefined);
      try {
        if (replacement) await patiently(copy, () => replacement.expect(part));
        const { records, bytes } = await patiently(copy, () => importPart(container, oid, part, inTurn, mode));
        if (replacement) await patiently(copy, () => replacement.prune());
        total.records += records;
        total.bytes += bytes;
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
