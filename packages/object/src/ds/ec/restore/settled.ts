import { DaosError, type Epoch, type IodType } from '@daos/common';
import type { VosMark, VosVersion } from '@daos/vos';
import { MINOR_RESTATED } from '@daos/vos/internal';

import { isSound } from '../../repair/chunks.js';
import { over, sorted, type Piece } from './pieces.js';

/** What a shard has of one akey, in a range of epochs. */
export interface AkeyHistory {
  readonly key: Uint8Array;
  readonly type: IodType;
  readonly marks: readonly VosMark[];
  readonly versions: readonly VosVersion[];
}

/** What a shard has of one dkey, in a range of epochs. */
export interface DkeyHistory {
  readonly object: readonly VosMark[];
  readonly dkey: readonly VosMark[];
  readonly akeys: readonly AkeyHistory[];
}

/** What became of a key at an epoch: first it was punched, then it was made. */
export interface Event {
  readonly isPunched: boolean;
  readonly isMade: boolean;
}
export type Events = ReadonlyMap<Epoch, Event>;

/** What one epoch has left of an akey's values. */
export interface Layer {
  /** Of an array: ascending, none over another. */
  readonly pieces: readonly Piece[];
  readonly single?: VosVersion;
}

export interface SettledAkey {
  readonly key: Uint8Array;
  readonly type: IodType;
  readonly events: Events;
  readonly layers: ReadonlyMap<Epoch, Layer>;
}

/**
 * A history in which each epoch is resolved: its punches come first, and its writes are disjoint. Engines up to 0.7.0 have instead numbered the
 * modifications that each shard received, so only settled histories of several shards can be put together.
 */
export interface SettledDkey {
  readonly object: Events;
  readonly dkey: Events;
  readonly akeys: ReadonlyMap<string, SettledAkey>;
}

/** Minor epoch of the last punch at an epoch, of an object, or of a key or what is above it. */
type PunchedAt = (epoch: Epoch) => number;

const NOT_PUNCHED: PunchedAt = () => 0;

export function settle({ object, dkey, akeys }: DkeyHistory): SettledDkey {
  const objectPunch = punchesOf(object, NOT_PUNCHED);
  const dkeyPunch = punchesOf(dkey, objectPunch);
  return {
    object: eventsOf(object, NOT_PUNCHED),
    dkey: eventsOf(dkey, objectPunch),
    akeys: new Map(akeys.map((akey) => [nameOf(akey.key), settleAkey(akey, dkeyPunch)])),
  };
}

export function nameOf(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1');
}

function punchesOf(marks: readonly VosMark[], above: PunchedAt): PunchedAt {
  const own = new Map(marks.filter(({ punchMinor }) => punchMinor > 0).map(({ epoch, punchMinor }) => [epoch, punchMinor]));
  return own.size === 0 ? above : (epoch) => Math.max(own.get(epoch) ?? 0, above(epoch));
}

function eventsOf(marks: readonly VosMark[], above: PunchedAt): Events {
  const events = new Map<Epoch, Event>();
  for (const { epoch, updateMinor, punchMinor } of marks) {
    const event = { isPunched: punchMinor > 0, isMade: updateMinor > Math.max(punchMinor, above(epoch)) };
    if (event.isPunched || event.isMade) events.set(epoch, event);
  }
  return events;
}

function settleAkey({ key, type, marks, versions }: AkeyHistory, above: PunchedAt): SettledAkey {
  const punch = punchesOf(marks, above);
  const epochs = new Map<Epoch, VosVersion[]>();
  for (const version of versions) {
    if (version.minor <= punch(version.epoch)) continue;
    const same = epochs.get(version.epoch);
    if (same) same.push(version);
    else epochs.set(version.epoch, [version]);
  }
  const layers = new Map([...epochs].map(([epoch, same]) => [epoch, layerOf(same)]));
  return { key, type, events: eventsOf(marks, above), layers };
}

function layerOf(versions: readonly VosVersion[]): Layer {
  const [first] = versions;
  if (first && !first.recx) return { pieces: [], single: { ...first, isDamaged: isDamaged(first) } };
  const byMinor = new Map<number, Piece[]>();
  for (const version of versions) {
    const { recx, size, data: bytes, checksums: form, minor } = version;
    if (!recx) throw new DaosError('MISC', 'found a single value in an array');
    const piece = { ...recx, size, bytes, isDamaged: isDamaged(version), form, isRestated: minor === MINOR_RESTATED, version };
    const same = byMinor.get(minor);
    if (same) same.push(piece);
    else byMinor.set(minor, [piece]);
  }
  const newestFirst = [...byMinor].sort(([a], [b]) => b - a).map(([, pieces]) => apart(sorted(pieces)));
  return { pieces: newestFirst.reduce((seen, pieces) => over(seen, pieces)) };
}

/** What came twice, cut differently, counts once. */
function apart(pieces: readonly Piece[]): readonly Piece[] {
  const isApart = pieces.every(({ idx }, i) => i === 0 || idx >= (pieces[i - 1] as Piece).idx + (pieces[i - 1] as Piece).nr);
  return isApart ? pieces : pieces.reduce<readonly Piece[]>((seen, piece) => over(seen, [piece]), []);
}

export function isDamaged(version: VosVersion): boolean {
  return !isSound(version);
}
