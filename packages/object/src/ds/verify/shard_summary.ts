import { isDaosError, type Epoch, type UnitOid } from '@daos/common';
import { forEachLimit } from '@daos/gurt';
import type { KeyFlavours, VosShardExport } from '@daos/vos';
import { vosPositionCompare, type AkeyPlace } from '@daos/vos/internal';

import { KeyDamage, type KeyContent, type KeySummary, type ShardSummary, type SummaryRange } from '../../rpc/verify.js';
import { settle } from '../ec/restore/settled.js';
import { repairAkey, type RepairHost } from '../repair/repair_akey.js';
import { keyStates, type KeyState } from './akey_states.js';
import { cellContent, lifeOf, replicaContent } from './key_summary.js';
import { keyOutlines, positionOf, type KeyOutline } from './outline.js';
import { ValueReader, type ReaderHost } from './value_reader.js';

/** A page ends after so much. One that is to reach another shard's end may be `PAGE_SLACK` times as large. */
const PAGE_KEYS = 1024;
const PAGE_BYTES = 16 * 1024 * 1024;
const PAGE_SLACK = 4;
/** Their reads overlap. */
const AKEYS_IN_FLIGHT = 4;
const NO_CONTENT: KeyContent = { lanes: [], prints: [] };

export interface SummaryHost extends ReaderHost, RepairHost, Pick<VosShardExport, 'isInDoubt'> {
  /** No aggregation has gone beyond this epoch. A shard that was just opened knows no bound but the present. */
  aggregationLimit(): Epoch;
  /** An I/O error is then a bad block, which is repaired like corruption. Otherwise it fails the summary. */
  isDeviceServing(): boolean;
}

/**
 * Summarizes the next keys of an object on this shard. It reads all that the views show, and repairs what does not match its checksums.
 * DER_INPROGRESS while a transaction is undecided, unless it is in doubt.
 */
export async function summarizeShard(
  host: SummaryHost,
  shard: { readonly oid: UnitOid; readonly flavours: KeyFlavours },
  range: SummaryRange,
): Promise<Omit<ShardSummary, 'isBusy'>> {
  const { views } = range;
  const upTo = views.at(-1) ?? 0n;
  const counts = { bytes: 0, repaired: 0, hasDoubts: false };
  const counting: SummaryHost = {
    ...host,
    verified(bytes, checksums) {
      counts.bytes += bytes;
      return host.verified(bytes, checksums);
    },
    repaired(place, version) {
      counts.repaired++;
      host.repaired(place, version);
    },
    isInDoubt(dtx) {
      const isInDoubt = host.isInDoubt?.(dtx) === true;
      counts.hasDoubts ||= isInDoubt;
      return isInDoubt;
    },
  };
  const { outlines, next } = await readPage(counting, shard, range);
  const summaries = new Map<KeyOutline, KeySummary>();
  await forEachLimit(outlines, AKEYS_IN_FLIGHT, async (outline) => {
    const place = { ...shard, dkey: outline.dkey, akey: outline.akey };
    summaries.set(outline, await summarizeKey(counting, place, outline, views, () => counts.hasDoubts));
  });
  const keys = outlines.flatMap((outline) => summaries.get(outline) ?? []).filter(({ life }) => life.length > 0);
  const isOutdated = upTo < host.aggregationLimit() && (await host.withShard((vos) => upTo < vos.unchangedFrom()));
  return { keys, next, isOutdated, ...counts };
}

async function readPage(
  host: SummaryHost,
  { oid, flavours }: Pick<AkeyPlace, 'oid' | 'flavours'>,
  { views, only, to, ...range }: SummaryRange,
): Promise<{ outlines: KeyOutline[]; next: ShardSummary['next'] }> {
  const from = only ? positionOf(only, flavours) : range.from;
  const request = { oid, flavours, upTo: views.at(-1) ?? 0n, from, dkey: only?.dkey, ...(host.isInDoubt && { isInDoubt: host.isInDoubt }) };
  const scale = to ? PAGE_SLACK : 1;
  const outlines: KeyOutline[] = [];
  let bytes = 0;
  for await (const outline of keyOutlines(host, request)) {
    const { position, isCollision } = outline;
    const order = vosPositionCompare(position, from);
    if (only && order > 0) break;
    if (only ? Buffer.compare(outline.akey, only.akey) !== 0 : order < 0 && !isCollision) continue;
    if (to && !isCollision && vosPositionCompare(position, to) >= 0) break;
    const isFull = outlines.length >= scale * PAGE_KEYS || bytes >= scale * PAGE_BYTES;
    if (isFull && order > 0 && !isCollision) return { outlines, next: position };
    outlines.push(outline);
    bytes += outline.dkey.length + outline.akey.length;
    for (const { size, recx } of outline.history.akeys[0]?.versions ?? []) bytes += size * Number(recx?.nr ?? 1n);
  }
  return { outlines, next: undefined };
}

async function summarizeKey(
  host: SummaryHost,
  place: AkeyPlace,
  { history }: KeyOutline,
  views: readonly Epoch[],
  hasDoubts: () => boolean,
): Promise<KeySummary> {
  const { object, dkey, akeys } = settle(history);
  const [akey] = akeys.values();
  const levels = akey ? [object, dkey, akey.events] : [object, dkey];
  const summary = { dkey: place.dkey, akey: place.akey, life: lifeOf([...keyStates(levels, views)]), ...NO_CONTENT, lostAt: 0n };
  if (!akey) return { ...summary, damage: KeyDamage.NONE };
  let hasBadBlocks = false;
  const read = (): Promise<KeyContent | undefined> =>
    contentOf(host, place, keyStates(levels, views, akey.layers), views).catch((error: unknown) => {
      if (isDaosError(error, 'NVME_IO') && host.isDeviceServing()) hasBadBlocks = true;
      else if (!isDaosError(error, 'CSUM')) throw error;
      return undefined;
    });
  try {
    let content = await read();
    const left = content ? undefined : await repairAkey(host, place, hasBadBlocks);
    if ((content ??= await read())) return { ...summary, ...content, damage: KeyDamage.NONE };
    if (left?.lostAt !== undefined) return { ...summary, damage: KeyDamage.LOST, lostAt: left.lostAt };
    return { ...summary, damage: left?.isDisputed ? KeyDamage.DISPUTED : KeyDamage.CORRUPT };
  } catch (error) {
    if (!isDaosError(error, 'INPROGRESS') || !hasDoubts()) throw error;
    return { ...summary, damage: KeyDamage.UNDECIDED };
  }
}

function contentOf(host: SummaryHost, place: AkeyPlace, states: Iterable<KeyState>, views: readonly Epoch[]): Promise<KeyContent> {
  const { erasure } = host;
  const reader = new ValueReader(host, place);
  if (!erasure) return replicaContent(states, views, reader);
  return cellContent(states, views, reader, erasure, erasure.cellAt(place.dkey, place.oid.shard % erasure.stripes.cellCount));
}
