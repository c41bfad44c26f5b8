import { EPOCH_MAX, type Epoch } from '@daos/common';

import type { CodedGroup } from '../ec/restore/cells.js';
import { outside } from '../ec/restore/pieces.js';
import { AkeyPlan } from './akey_plan.js';
import { ascending, groupBy, newest, uppermost, type Member } from './members.js';
import { DkeyUnion } from './union.js';

/** The state of a dkey that all members are to have. */
export interface DkeyPlan {
  readonly dkey: DkeyUnion;
  readonly akeys: readonly AkeyPlan[];
  /** The oldest visible write that cannot be completed. */
  readonly firstTorn: Epoch | undefined;
}

export interface PlanRules {
  readonly coded: CodedGroup | undefined;
  readonly snapshots: readonly Epoch[];
  readonly mayRollBack: boolean;
}

/** Chooses the newest state if it can be completed, or else an earlier one that is certainly whole, or else the newest with its losses. */
export function planDkey(members: readonly Member[], rules: PlanRules): DkeyPlan {
  const latest = planUpTo(members, EPOCH_MAX, rules);
  // A corrupt value is never replaced by an older one, so a repeat reports the same loss.
  if (latest.firstTorn === undefined || !rules.mayRollBack || latest.akeys.some(({ isMarked }) => isMarked)) return latest;
  const last = latest.firstTorn - 1n;
  for (const cut of ascending([last, ...members.map(({ horizon }) => horizon).filter((horizon) => horizon < last)]).reverse()) {
    const plan = planUpTo(members, cut, rules);
    if (plan.firstTorn === undefined && isWitnessed(plan.dkey, rules)) return plan;
  }
  return latest;
}

function planUpTo(members: readonly Member[], cut: Epoch, { snapshots, coded }: PlanRules): DkeyPlan {
  const dkey = new DkeyUnion(members, cut, snapshots, coded !== undefined);
  const akeys = dkey.akeys.map((akey) => new AkeyPlan(akey, snapshots, coded));
  return { dkey, akeys, firstTorn: ascending(akeys.flatMap(({ torn }) => [...torn]))[0] };
}

/** All writes that are visible at the cut are known if a parity shard, or every data shard, has received and kept them. */
function isWitnessed({ members, cut }: DkeyUnion, { coded, snapshots }: PlanRules): boolean {
  const last = newest(
    members.flatMap((member) => [...member.epochs, ...akeyCreations(member)]),
    cut,
  );
  const witnesses = members.filter((member) => member.age.isComplete && member.knows(last) && hasKept(member, cut, last, snapshots));
  return witnesses.some(({ isParity }) => isParity) || witnesses.length === coded?.code.dataCells;
}

/** The creation of an akey proves a write, even if aggregation has removed its value. */
function akeyCreations({ settled }: Member): Epoch[] {
  return [...settled.akeys.values()].flatMap(({ events }) => [...events].flatMap(([epoch, { isMade }]) => (isMade ? [epoch] : [])));
}

/** Whether aggregation has left the member's state at the cut alone. `last`: the newest modification of that state. */
function hasKept(member: Member, cut: Epoch, last: Epoch, snapshots: readonly Epoch[]): boolean {
  const { aggregatedTo } = member.age;
  if (aggregatedTo <= cut || member.horizon <= cut) return true;
  const next = member.epochs.find((epoch) => epoch > cut);
  // A punch that was aggregated leaves no trace, but also nothing older.
  if (next === undefined || next > aggregatedTo) return last === 0n || member.epochs.some((epoch) => epoch <= cut);
  // Aggregation would have removed a version that the next write has replaced.
  const snapshot = newest(snapshots, next - 1n);
  return [...member.claims.values()].some((claims) => {
    const replacing = uppermost(claims.filter(({ epoch, isCoded, version }) => epoch === next && (isCoded || !version.recx)));
    const older = groupBy(
      claims.filter(({ epoch }) => snapshot < epoch && epoch <= cut),
      ({ version }) => version,
    );
    return [...older.values()].some((parts) =>
      parts.every(
        (part) =>
          outside(
            [part],
            replacing.filter(({ lane }) => lane === part.lane),
          ).length === 0,
      ),
    );
  });
}
