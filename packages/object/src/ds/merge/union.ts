import { EPOCH_MAX, type Epoch } from '@daos/common';

import { LostPunches } from '../ec/restore/lost_punches.js';
import { nameOf } from '../ec/restore/settled.js';
import { ascending, groupBy, newest, overlaps, punchEpochs, uppermost, type Claim, type Member } from './members.js';

/** The history of a dkey that the members of its group know together, without the modifications after `cut`. */
export class DkeyUnion {
  readonly objectPunches: readonly Epoch[];
  readonly punches: readonly Epoch[];
  readonly lostPunches: LostPunches;
  readonly akeys: readonly AkeyUnion[];

  constructor(
    readonly members: readonly Member[],
    readonly cut: Epoch,
    readonly snapshots: readonly Epoch[],
    isCoded: boolean,
  ) {
    this.objectPunches = ascending(members.flatMap(({ settled }) => punchEpochs(settled.object)));
    this.punches = ascending(
      members.flatMap((member) => punchEpochs(member.settled.dkey).filter((epoch) => epoch <= cut && !this.isLocalPunch(member, epoch))),
    );
    this.lostPunches = new LostPunches(new Set(this.punches));
    for (const { shard, isParity, settled } of members) if (!isParity && isCoded) this.lostPunches.add(shard, settled);
    const keys = new Map(members.flatMap(({ history }) => history.akeys.map(({ key }) => [nameOf(key), key] as const)));
    this.akeys = [...keys].map(([name, key]) => new AkeyUnion(this, name, key));
  }

  /** A shard punches its dkey along with the last akey that it has, although other shards may have more. */
  private isLocalPunch(member: Member, epoch: Epoch): boolean {
    if (member.isParity && member.age.isComplete) return false;
    const hasAkeyPunch = [...member.settled.akeys.values()].some(({ events }) => events.get(epoch)?.isPunched);
    if (hasAkeyPunch && !endsAkey(member, epoch)) return true;
    // Aggregation may have removed that akey, or its punch.
    const isContradicting = (other: Member): boolean => {
      // If it has aggregated that punch away, a shard cannot prove that it has received it.
      const mayKnow = other.knows(epoch) || !other.age.isComplete || epoch <= member.age.aggregatedTo;
      if (other.cell === member.cell || !mayKnow) return false;
      const punched = newest(punchEpochs(other.settled.dkey), epoch);
      return [...other.claims.values()].some((claims) => claims.some((claim) => punched <= claim.epoch && claim.epoch < epoch));
    };
    return !member.isParity && this.members.some(isContradicting);
  }
}

/** Whether a punch of the dkey hides a write that no other punch does. One that a shard has derived does not, until aggregation. */
function endsAkey({ claims, settled: { object, dkey, akeys } }: Member, punch: Epoch): boolean {
  const above = newest([...punchEpochs(object), newest(punchEpochs(dkey), punch - 1n)], punch);
  return [...claims].some(([name, own]) => {
    const punched = newest([above, ...punchEpochs(akeys.get(name)?.events)], punch);
    return own.some(({ epoch }) => punched <= epoch && epoch < punch);
  });
}

/** One akey of a `DkeyUnion`. */
export class AkeyUnion {
  readonly claims: readonly Claim[];
  /** Of the akey itself. */
  readonly punches: Epoch[];
  private readonly byEpoch: ReadonlyMap<Epoch, readonly Claim[]>;

  constructor(
    readonly dkey: DkeyUnion,
    readonly name: string,
    readonly key: Uint8Array,
  ) {
    const { members, cut } = dkey;
    this.claims = members.flatMap(({ claims }) => claims.get(name) ?? []).filter(({ epoch }) => epoch <= cut);
    this.byEpoch = groupBy(this.claims, ({ epoch }) => epoch);
    this.punches = ascending(members.flatMap(({ settled }) => punchEpochs(settled.akeys.get(name)?.events))).filter(
      (epoch) => epoch <= cut,
    );
    const knows = (shard: number, epoch: Epoch): boolean => members.some((member) => member.shard === shard && member.knows(epoch));
    for (const { epoch, view } of dkey.lostPunches.of(name, dkey.snapshots, knows)) {
      if (view <= cut && newest(this.allPunches, view) < epoch) this.punches.push(epoch);
    }
    // An akey changes the type or the record size of its values only after it was aggregated away.
    const data = this.claims.filter(({ size }) => size > 0).sort((a, b) => Number(b.epoch - a.epoch));
    const shapeOf = (claim?: Claim): number => (claim?.version.recx ? claim.size : 0);
    const former = data.find((claim) => shapeOf(claim) !== shapeOf(data[0]));
    if (former && newest(this.allPunches) <= former.epoch) this.punches.push(former.epoch + 1n);
    if (cut === EPOCH_MAX) for (let punch; (punch = this.aggregatedPunch());) this.punches.push(punch);
  }

  /** Its own, and those of the dkey and the object. */
  get allPunches(): Epoch[] {
    return [...this.dkey.objectPunches, ...this.dkey.punches, ...this.punches];
  }

  claimsAt(epoch: Epoch): readonly Claim[] {
    return this.byEpoch.get(epoch) ?? [];
  }

  /** What a read at an epoch returns, holes included. */
  visibleAt(view: Epoch, among = this.claims): Claim[] {
    const punched = newest(this.allPunches, view);
    return uppermost(among.filter(({ epoch }) => punched <= epoch && epoch <= view));
  }

  /** The epochs at which it can be read: the earliest for each state, since its keys must exist by then. */
  viewsOf(snapshots: readonly Epoch[]): Epoch[] {
    const changes = [...this.byEpoch.keys(), ...this.allPunches];
    const states = groupBy(ascending([...snapshots, EPOCH_MAX]), (view) => newest(changes, view));
    return [...states.values()].flatMap((views) => views.slice(0, 1));
  }

  /**
   * If a newer member has received a visible write, and has nothing that old any more, the akey was punched and aggregated away there.
   * Returns an epoch for that punch. No snapshot lies before the real one, or the write would have been kept.
   */
  private aggregatedPunch(): Epoch | undefined {
    const punched = newest(this.allPunches);
    const live = groupBy(
      this.claims.filter(({ epoch }) => epoch >= punched),
      ({ member }) => member,
    );
    let visible: Claim[] | undefined;
    for (const [holder, claims] of live) {
      const last = newest(claims.map(({ epoch }) => epoch));
      for (const other of this.dkey.members) {
        if (!other.age.isComplete || other.age.moment <= holder.horizon || live.get(other)?.some(({ epoch }) => epoch <= last)) continue;
        visible ??= this.visibleAt(EPOCH_MAX);
        // A data shard drops its cell of a stripe that was overwritten, which the other lanes may not show.
        const replacing = (live.get(other) ?? []).filter(({ isCoded, size }) => isCoded || size === 0);
        const isMissed = (claim: Claim): boolean =>
          other.takesPartIn(claim) && !(claim.isCoded && !other.isParity && replacing.some((newer) => overlaps(newer, claim)));
        // A shard need not keep a hole, so a missing one is no reason to remove data.
        const hasData = visible.some(({ size, epoch }) => size > 0 && epoch <= last);
        if (visible.some((claim) => claim.member === holder && (claim.size > 0 || !hasData) && !claim.isDamaged && isMissed(claim)))
          return last + 1n;
      }
    }
    return undefined;
  }
}
