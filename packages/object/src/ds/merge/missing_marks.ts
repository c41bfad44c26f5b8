import { EPOCH_MAX, type Epoch } from '@daos/common';
import type { VosMark } from '@daos/vos';
import { MINOR_PUNCH, MINOR_WRITE } from '@daos/vos/internal';

import type { Events } from '../ec/restore/settled.js';
import type { AkeyPlan } from './akey_plan.js';
import type { DkeyPlan } from './dkey_plan.js';
import { ascending, newest, punchEpochs, type Member } from './members.js';

/** The incarnation log of an object or a key on one member, with the entries that it is to get. */
class Log {
  readonly added: VosMark[] = [];
  readonly punches: Epoch[];
  private readonly creations: Epoch[];

  constructor(events: Events | undefined) {
    this.punches = punchEpochs(events);
    this.creations = [...(events ?? [])].flatMap(([epoch, { isMade }]) => (isMade ? [epoch] : []));
  }

  punch(epoch: Epoch): void {
    this.punches.push(epoch);
    this.added.push({ epoch, updateMinor: 0, punchMinor: MINOR_PUNCH });
  }

  isCreatedIn(lo: Epoch, hi: Epoch): boolean {
    return this.creations.some((epoch) => lo <= epoch && epoch <= hi);
  }

  create(epoch: Epoch): void {
    this.creations.push(epoch);
    this.added.push({ epoch, updateMinor: MINOR_WRITE, punchMinor: 0 });
  }
}

/** The punches and creations that a member lacks for a plan. */
export class MissingMarks {
  readonly object: Log;
  readonly dkey: Log;
  readonly akeys: ReadonlyMap<AkeyPlan, Log>;
  /** The epochs from and until which the member has visible values. */
  private readonly lives: { readonly epoch: Epoch; readonly until: Epoch | undefined }[] = [];

  constructor(
    private readonly member: Member,
    private readonly plan: DkeyPlan,
  ) {
    const { object, dkey, akeys } = member.settled;
    this.object = new Log(object);
    this.dkey = new Log(dkey);
    this.akeys = new Map(plan.akeys.map((one) => [one, new Log(akeys.get(one.akey.name)?.events)]));
    for (const [akey, log] of this.akeys) this.addPunches(akey, log);
    for (const akey of plan.akeys) this.findLives(akey);
    this.correctLocalPunches();
    for (const [akey, log] of this.akeys) this.addCreations(akey, log);
  }

  get isEmpty(): boolean {
    return [this.object, this.dkey, ...this.akeys.values()].every(({ added }) => added.length === 0);
  }

  /** Only those that hide something here: the member may have aggregated the others. */
  private addPunches({ akey, fills }: AkeyPlan, own: Log): void {
    const writes = [...akey.claims, ...fills].flatMap(({ member, epoch }) => (member === this.member ? [epoch] : []));
    const { objectPunches, punches } = this.plan.dkey;
    for (const punch of ascending(akey.allPunches)) {
      const written = newest(writes, punch - 1n);
      if (written === 0n || newest([...this.object.punches, ...this.dkey.punches, ...own.punches], punch) > written) continue;
      if (objectPunches.includes(punch)) this.object.punch(punch);
      else (punches.includes(punch) ? this.dkey : own).punch(punch);
    }
  }

  private findLives(plan: AkeyPlan): void {
    const punches = ascending(plan.akey.allPunches);
    for (const { epoch } of this.oldestVisible(plan)) this.lives.push({ epoch, until: punches.find((punch) => punch > epoch) });
  }

  /** A shard's dkey is punched with its last akey. Importing an akey's punch alone takes the dkey's punch of that epoch back. */
  private correctLocalPunches(): void {
    const isAliveAt = (at: Epoch): boolean => this.lives.some(({ epoch, until }) => epoch < at && (until === undefined || until > at));
    const logs = [...this.akeys.values()];
    const writes = new Set([...this.member.claims.values()].flat().map(({ epoch }) => epoch));
    const added = ascending(logs.flatMap((log) => log.added.map(({ epoch }) => epoch)));
    for (const epoch of this.dkey.punches) {
      if (epoch <= this.plan.dkey.cut && isAliveAt(epoch)) logs.find(({ punches }) => punches.includes(epoch))?.punch(epoch);
    }
    // After a modification that the member had missed, one of its own punches may turn out to be that of the last akey.
    const filled = this.plan.akeys.flatMap(({ fills }) => fills).flatMap(({ member, epoch }) => (member === this.member ? [epoch] : []));
    const [firstMissed = EPOCH_MAX] = ascending([...added, ...filled]);
    const later = logs
      .flatMap(({ punches }) => punches)
      .filter((epoch) => epoch > firstMissed && epoch <= this.plan.dkey.cut && !this.dkey.punches.includes(epoch));
    for (const epoch of ascending([...added, ...later])) if (!isAliveAt(epoch) && !writes.has(epoch)) this.dkey.punch(epoch);
  }

  private addCreations(plan: AkeyPlan, own: Log): void {
    const { objectPunches, punches } = this.plan.dkey;
    const dkeyPunches = [...objectPunches, ...punches, ...this.dkey.punches];
    const levels = [
      [this.object, objectPunches],
      [this.dkey, dkeyPunches],
      [own, [...dkeyPunches, ...plan.akey.punches]],
    ] as const;
    const filled = new Set(plan.fills.flatMap(({ member, epoch }) => (member === this.member ? [epoch] : [])));
    for (const { epoch, view } of this.oldestVisible(plan)) {
      // A degraded read fetches cells at their own epoch.
      for (const [log, above] of levels) if (!log.isCreatedIn(newest(above, epoch), filled.has(epoch) ? epoch : view)) log.create(epoch);
    }
  }

  /** For each view, the oldest visible write that the member has or gets. */
  private oldestVisible({ akey, fills, views }: AkeyPlan): { readonly epoch: Epoch; readonly view: Epoch }[] {
    const own = new Set([...akey.claims, ...fills].flatMap(({ member, epoch }) => (member === this.member ? [epoch] : [])));
    return [...views].flatMap(([view, claims]) => {
      const [epoch] = ascending(claims.map((claim) => claim.epoch).filter((one) => own.has(one)));
      return epoch === undefined ? [] : [{ epoch, view }];
    });
  }
}
