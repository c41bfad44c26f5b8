import { DaosError, objectIdToString, type Epoch } from '@daos/common';

import { stateOf } from '../container.js';
import type { IncarnationLog } from '../ilog/incarnation_log.js';
import { NO_PUNCH, PunchMark } from '../ilog/punch_mark.js';
import { MINOR_HOLE, MINOR_WRITE, endsWithPunch } from '../order.js';
import type { VosContainer } from '../types.js';
import { vosShardExport, type VosShardExport } from './export.js';
import { vosHistoryPart, vosHistoryRows, type VosHistoryRow, type VosVersion } from './history.js';
import { vosShardImport } from './import.js';

type Range = Pick<VosShardExport, 'oid' | 'flavours' | 'epr'>;
type AkeyRow = VosHistoryRow & { readonly kind: 'akey' };

/**
 * Logs the creations that the values of a range of epochs lack. An update logs none for a key that exists, and a copy may since have
 * brought a punch of that key. Idempotent.
 *
 * DER_MISMATCH if a punch hides a write of its own epoch, which no transaction does. DER_INPROGRESS while the range has undecided writes.
 */
export async function logMissingCreations(container: VosContainer, range: Range): Promise<void> {
  let anchor: Uint8Array | undefined;
  do {
    const part = await vosShardExport(container, { ...range, isOutline: true, ...(anchor && { anchor }) });
    for (const { dkey, akey, versions } of byAkey(vosHistoryRows(part))) {
      for (const version of versions.sort((a, b) => Number(a.epoch - b.epoch))) {
        const rows = missingFor(container, range, dkey, akey, version);
        if (rows) await vosShardImport(container, range.oid, vosHistoryPart(range.flavours, rows));
      }
    }
    anchor = part.next;
    if (anchor) await new Promise((resolve) => setImmediate(resolve));
  } while (anchor);
}

function byAkey(rows: readonly VosHistoryRow[]): { dkey: Uint8Array; akey: AkeyRow; versions: VosVersion[] }[] {
  const akeys: ReturnType<typeof byAkey> = [];
  let dkey: Uint8Array | undefined;
  for (const row of rows) {
    if (row.kind === 'dkey') dkey = row.key;
    else if (row.kind === 'akey' && dkey) akeys.push({ dkey, akey: row, versions: [] });
    else if (row.kind === 'value') akeys.at(-1)?.versions.push(row.version);
  }
  return akeys;
}

/** The rows that create the keys of one value, or undefined if these exist. */
function missingFor(
  container: VosContainer,
  { oid, flavours }: Range,
  key: Uint8Array,
  row: AkeyRow,
  { epoch, minor }: VosVersion,
): VosHistoryRow[] | undefined {
  const { heads, no } = stateOf(container);
  const object = heads.findObject(no, oid);
  const dkey = object && heads.findDkey(object.no, key, flavours.dkey);
  const akey = dkey && heads.findAkey(dkey.no, row.key, flavours.akey);
  if (!object || !dkey || !akey) return undefined;
  let punch = NO_PUNCH;
  const [ofObject = [], ofDkey = [], ofAkey = []] = [object, dkey, akey].map(({ log }) => {
    const state = stateAt(log, epoch, punch);
    punch = state.punch;
    return state.exists ? [] : [{ epoch, updateMinor: MINOR_WRITE, punchMinor: 0 }];
  });
  if (punch.hides(epoch, minor)) {
    if (minor !== MINOR_WRITE && minor !== MINOR_HOLE) return undefined;
    throw new DaosError('MISMATCH', `a punch at epoch ${epoch} hides a write of the same transaction in ${objectIdToString(oid.oid)}`);
  }
  if (ofObject.length + ofDkey.length + ofAkey.length === 0) return undefined;
  return [
    { kind: 'object', marks: ofObject },
    { kind: 'dkey', key, marks: ofDkey },
    { ...row, marks: ofAkey },
  ];
}

/** What a write at `epoch` can rely on however open transactions end: their punches count, and only its own creations. */
function stateAt(log: IncarnationLog, epoch: Epoch, above: PunchMark): { readonly exists: boolean; readonly punch: PunchMark } {
  let exists = false;
  for (let at = log.count - 1; at >= 0; at--) {
    const entry = log.entry(at);
    if (entry.epoch > epoch) continue;
    if (above.hides(entry.epoch, Math.max(entry.updateMinor, entry.punchMinor))) break;
    exists ||= !endsWithPunch(entry) && (entry.owner === 0 || entry.epoch === epoch);
    if (entry.punchMinor > 0 && !above.hides(entry.epoch, entry.punchMinor))
      return { exists, punch: new PunchMark(entry.epoch, entry.punchMinor) };
  }
  return { exists, punch: above };
}
