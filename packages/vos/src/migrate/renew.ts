import { isDaosError, type EpochRange, type UnitOid } from '@daos/common';

import { Discard } from '../aggregate/discard.js';
import { stateOf } from '../container.js';
import { CollapseMode, collapse } from '../ilog/collapse.js';
import { NO_PUNCH } from '../ilog/punch_mark.js';
import { Intent } from '../dtx/view.js';
import type { KeyFlavours, VosContainer } from '../types.js';
import { vosShardDigests, type VosShardDigests, type VosShardDigestsRequest } from './digests.js';
import { keyName } from './replacement.js';

/** An object of which this shard has an earlier state. */
export interface Renewal {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly epr: EpochRange;
  /** `vosShardDigests` at the other shard. */
  digests(request: VosShardDigestsRequest): Promise<VosShardDigests>;
  /** Replaces some dkeys, and copies what the object itself is. */
  copy(dkeys: readonly Uint8Array[]): Promise<void>;
  /** Repeats what fails for a while. */
  patiently<T>(work: () => Promise<T>): Promise<T>;
}

/**
 * Makes of an earlier state what the other shard has: dkeys that are the same stay, and all others are replaced or removed. It does not matter what
 * happened to either shard meanwhile, nor whether this was cut short before. False when some of it is not decided here: then nothing is known
 * of it.
 */
export async function renew(container: VosContainer, renewal: Renewal): Promise<boolean> {
  try {
    await compare(container, renewal);
    return true;
  } catch (error) {
    if (error instanceof Undecided) return false;
    throw error;
  }
}

class Undecided extends Error {}

async function compare(container: VosContainer, renewal: Renewal): Promise<void> {
  const { oid, flavours, epr, patiently } = renewal;
  let from: Uint8Array | undefined;
  do {
    const range = { oid, flavours, epr, ...(from && { from }) };
    const theirs = await patiently(() => renewal.digests(range));
    const wanted = new Map(theirs.dkeys.map((dkey) => [keyName(dkey.key), dkey]));
    let isSameObject = false;
    let at = from;
    do {
      const own = await ownDigests(container, { ...range, ...(at && { from: at }), ...(theirs.next && { to: theirs.next }) });
      isSameObject ||= own.object !== undefined && theirs.object !== undefined && Buffer.compare(own.object, theirs.object) === 0;
      for (const { key, digest } of own.dkeys) {
        const name = keyName(key);
        const other = wanted.get(name);
        if (other && Buffer.compare(other.digest, digest) === 0) wanted.delete(name);
        else if (!other) await patiently(() => forgetDkey(container, renewal, key));
      }
      at = own.next;
    } while (at);
    if (!isSameObject) forgetLog(container, renewal);
    if (!isSameObject || wanted.size > 0) await renewal.copy([...wanted.values()].map(({ key }) => key));
    from = theirs.next;
  } while (from);
}

async function ownDigests(container: VosContainer, request: VosShardDigestsRequest): Promise<VosShardDigests> {
  try {
    return await vosShardDigests(container, request);
  } catch (error) {
    if (isDaosError(error, 'INPROGRESS')) throw new Undecided();
    throw error;
  }
}

/** Discards the versions of one dkey in a range of epochs. */
export function forgetDkey(
  container: VosContainer,
  { oid, flavours, epr }: Pick<Renewal, 'oid' | 'flavours' | 'epr'>,
  key: Uint8Array,
): Promise<void> {
  const state = stateOf(container);
  return state.runSliced(() => new Discard(state, epr, {}).runForDkey(oid, key, flavours.dkey));
}

/** What the object itself was, apart from its dkeys. */
function forgetLog(container: VosContainer, { oid, epr }: Renewal): void {
  const { heads, no, dtx, store, ledger } = stateOf(container);
  const object = heads.findObject(no, oid);
  if (!object) return;
  const { version } = object.log;
  store.umem.touch();
  ledger.mark(object);
  collapse(object.log, CollapseMode.DISCARD, epr, NO_PUNCH, dtx.view(Intent.DISCARD));
  if (object.log.version !== version) heads.modified(object);
}
