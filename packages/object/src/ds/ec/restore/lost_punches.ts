import { EPOCH_MAX, type Epoch } from '@daos/common';
import type { VosMark } from '@daos/vos';
import { MINOR_PUNCH } from '@daos/vos/internal';

import { ascending, firstNotBelow, groupBy, newest, punchEpochs } from '../../merge/members.js';
import { dkeyEvents, unionOfEvents } from './events.js';
import { nameOf, settle, type DkeyHistory, type SettledDkey } from './settled.js';

/** By the name of an akey. */
export type AkeyPunches = ReadonlyMap<string, readonly Epoch[]>;

/** The writes to an akey in one shard that the same punch hides. */
interface Life {
  readonly shard: number;
  first: Epoch;
  last: Epoch;
  /** That punch; EPOCH_MAX if there is none. */
  readonly end: Epoch;
  /** It is a punch of the dkey that does not count for the group. */
  readonly endsLocally: boolean;
}

export interface LostPunch {
  readonly epoch: Epoch;
  /** The first snapshot that can tell, or the present. */
  readonly view: Epoch;
}

/**
 * Finds punches that no log of a data shard names any more. Such a shard punches its dkey along with its last akey, and its aggregation then
 * keeps only the last of these marks, which does not count for the group. No snapshot lies between the real punch and that mark, so an epoch just
 * after the last hidden write and the last snapshot shows every reader the same.
 */
export class LostPunches {
  /** By akey, and then by shard and end. */
  private readonly lives = new Map<string, Map<string, Life>>();

  /** `common`: the punches of the dkey that count for the group. */
  constructor(private readonly common: ReadonlySet<Epoch>) {}

  /** Takes a data shard's history, or a part of it with complete logs. */
  add(shard: number, { object, dkey, akeys }: SettledDkey): void {
    const [ofObject, ofDkey] = [punchEpochs(object), punchEpochs(dkey)];
    for (const [name, { events, layers }] of akeys) {
      const real = new Set([...ofObject, ...punchEpochs(events), EPOCH_MAX]);
      const ends = ascending([...real, ...ofDkey]);
      const creations = [...events].flatMap(([epoch, { isMade }]) => (isMade ? [epoch] : []));
      const lives = this.lives.get(name) ?? new Map<string, Life>();
      this.lives.set(name, lives);
      let at = 0;
      for (const epoch of ascending([...creations, ...layers.keys()])) {
        while ((ends[at] as Epoch) <= epoch) at++;
        const end = ends[at] as Epoch;
        const life = lives.get(`${shard} ${end}`) ?? {
          shard,
          first: epoch,
          last: epoch,
          end,
          endsLocally: !real.has(end) && !this.common.has(end),
        };
        if (epoch < life.first) life.first = epoch;
        if (epoch > life.last) life.last = epoch;
        lives.set(`${shard} ${end}`, life);
      }
    }
  }

  /** The akeys for which `of` may find something. */
  get names(): string[] {
    return [...this.lives].flatMap(([name, lives]) => ([...lives.values()].some(({ endsLocally }) => endsLocally) ? [name] : []));
  }

  /** `knows`: whether a shard has received the modifications up to an epoch. */
  of(name: string, snapshots: readonly Epoch[], knows: (shard: number, epoch: Epoch) => boolean = () => true): LostPunch[] {
    const lives = [...(this.lives.get(name)?.values() ?? [])];
    const local = lives.filter(({ endsLocally }) => endsLocally);
    if (local.length === 0) return [];
    const views = ascending(snapshots);
    const shards = [...groupBy(lives, ({ shard }) => shard)].map(([shard, own]) => ({ shard, lastEndBefore: lastEnds(own) }));
    return local.flatMap(({ last, end }) => {
      const next = firstNotBelow(views, end);
      const epoch = newest([last, views[next - 1] ?? 0n]) + 1n;
      const view = views[next] ?? EPOCH_MAX - 1n;
      // A real punch has reached every shard that knows of its time.
      return shards.some(({ shard, lastEndBefore }) => lastEndBefore(epoch) > view && knows(shard, end)) ? [] : [{ epoch, view }];
    });
  }
}

/** Returns a search for the last end of the lives that begin before an epoch; 0 if there is none. */
function lastEnds(lives: readonly Life[]): (epoch: Epoch) => Epoch {
  const inOrder = lives.toSorted((a, b) => Number(a.first - b.first));
  const firsts = inOrder.map(({ first }) => first);
  let latest = 0n;
  const ends = inOrder.map(({ end }) => (latest = newest([latest, end])));
  return (epoch) => ends[firstNotBelow(firsts, epoch) - 1] ?? 0n;
}

/** The data shards of one dkey, of a group without parity. */
export interface DataShards {
  /** Of each: the complete logs of the object and the dkey. */
  readonly heads: readonly DkeyHistory[];
  /** The whole history of the shard with that place in `heads`, in parts. It needs no bytes. */
  outline(index: number): AsyncIterable<DkeyHistory>;
  snapshots(): Promise<readonly Epoch[]>;
}

/** Reads nothing if all punches of the dkey count for the group. */
export async function readLostPunches(shards: DataShards): Promise<AkeyPunches> {
  const heads = shards.heads.map(settle);
  const all = heads.map(({ dkey }) => dkey);
  const common = new Set(punchEpochs(dkeyEvents(all, unionOfEvents(heads.map(({ object }) => object)))));
  if (all.every((events) => punchEpochs(events).every((epoch) => common.has(epoch)))) return new Map();
  const lost = new LostPunches(common);
  for (const index of heads.keys()) for await (const part of shards.outline(index)) lost.add(index, settle(part));
  const { names } = lost;
  const snapshots = names.length > 0 ? await shards.snapshots() : [];
  return new Map(names.map((name) => [name, lost.of(name, snapshots).map(({ epoch }) => epoch)]));
}

/** The history with these punches in the logs of its akeys. */
export function withPunches(history: DkeyHistory, punches: AkeyPunches): DkeyHistory {
  if (punches.size === 0) return history;
  const akeys = history.akeys.map((akey) => {
    const marks = new Map(akey.marks.map((mark): [Epoch, VosMark] => [mark.epoch, mark]));
    for (const epoch of punches.get(nameOf(akey.key)) ?? []) {
      const known = marks.get(epoch);
      marks.set(epoch, { epoch, updateMinor: known?.updateMinor ?? 0, punchMinor: known?.punchMinor || MINOR_PUNCH });
    }
    return { ...akey, marks: [...marks.values()] };
  });
  return { ...history, akeys };
}
