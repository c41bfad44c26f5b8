import { EPOCH_MAX, objectIdIsErasureCoded } from '@daos/common';
import { forEachLimit } from '@daos/gurt';
import { mergeDkey, type MergedGroup, type ShardAge } from '@daos/object/internal';
import type { VosShardDigests } from '@daos/vos';

import { flavoursOf } from '../target/serve_reads.js';
import type { ObjectCalls, ShardAddress } from './calls.js';

/** Each has the bytes of about one write in memory. */
const DKEYS_IN_FLIGHT = 4;

export type GroupMember = ShardAddress & ShardAge;
export type MergeRules = Pick<MergedGroup, 'cellRecords' | 'snapshots' | 'repairsUpTo'>;

/** What a merge has done, in dkeys. */
export interface MergeCounts {
  /** Not counting those that are lost. */
  repaired: number;
  unverified: number;
  lost: number;
  ambiguous: number;
  rolledBack: number;
  /** Of those that were merged. */
  visible: number;
  /** The ranks whose shards were modified. */
  readonly ranks: Set<number>;
}

/** Runs `mergeDkey` for all dkeys in which the members may differ. */
export async function mergeGroup(object: ObjectCalls, members: readonly GroupMember[], rules: MergeRules): Promise<MergeCounts> {
  const at = (shard: number): GroupMember => members.find((member) => member.shard === shard) as GroupMember;
  const group: MergedGroup = {
    ...rules,
    unit: object.unit,
    flavours: flavoursOf(object.unit.oid),
    shards: members,
    read: (shard, request) => object.read(at(shard), request),
    write: (shard, part) => object.write(at(shard), part),
    discardAfter: (shard, dkey, epoch) => object.discard(at(shard), epoch + 1n, dkey),
    deleteAkey: (shard, dkey, akey) => object.discard(at(shard), 0n, dkey, akey),
  };
  const counts: MergeCounts = { repaired: 0, unverified: 0, lost: 0, ambiguous: 0, rolledBack: 0, visible: 0, ranks: new Set() };
  await forEachLimit(dkeysOf(object, members, rules), DKEYS_IN_FLIGHT, async (dkey) => {
    const { changed, isLost, isUnverified, isRolledBack, isAmbiguous, isEmpty } = await object.calls.patiently(() =>
      mergeDkey(group, dkey),
    );
    if (isLost) counts.lost++;
    else if (changed.length > 0) counts.repaired++;
    if (isUnverified) counts.unverified++;
    if (isAmbiguous) counts.ambiguous++;
    if (isRolledBack) counts.rolledBack++;
    if (!isEmpty) counts.visible++;
    for (const shard of changed) counts.ranks.add(at(shard).rank);
  });
  return counts;
}

/** Each dkey of any member once. Digests leave out the bytes of large values, so a repair does not rely on them. */
async function* dkeysOf(object: ObjectCalls, members: readonly GroupMember[], { repairsUpTo }: MergeRules): AsyncGenerator<Uint8Array> {
  let skipsEqual = repairsUpTo === undefined && !objectIdIsErasureCoded(object.unit.oid);
  let from: Uint8Array | undefined;
  do {
    const range = { epr: { lo: 0n, hi: repairsUpTo ?? EPOCH_MAX }, ...(from && { from }) };
    const pagesTo = (to?: Uint8Array): Promise<VosShardDigests[]> =>
      Promise.all(members.map((at) => object.digests(at, { ...range, ...(to && { to }) })));
    let pages = await pagesTo();
    from = undefined;
    // Pages end at different dkeys: they are cut to the shortest.
    for (let end; (end = pages.flatMap(({ next }) => (next ? [next] : [])).sort((a, b) => Buffer.compare(a, b))[0]);)
      pages = await pagesTo((from = end));
    skipsEqual &&= new Set(pages.map((page) => textOf(page.object))).size === 1;
    const digests = pages.map(({ dkeys }) => new Map(dkeys.map(({ key, digest }) => [textOf(key), textOf(digest)])));
    for (const name of new Set(digests.flatMap((page) => [...page.keys()]))) {
      if (!skipsEqual || new Set(digests.map((page) => page.get(name))).size > 1) yield Buffer.from(name, 'latin1');
    }
  } while (from);
}

function textOf(bytes: Uint8Array | undefined): string {
  return Buffer.from(bytes ?? []).toString('latin1');
}
