// The verifier: see docs/verify.md.
import { isDeepStrictEqual } from 'node:util';

import { EPOCH_MAX, type Epoch } from '@daos/common';
import type { KeyFlavours } from '@daos/vos';
import { vosPositionCompare, type VosKeyPosition } from '@daos/vos/internal';

import type { Erasure } from '../../dc/ec/erasure.js';
import { GroupState, KeyDamage, type KeyName, type ShardSummary, type SummaryRange } from '../../rpc/verify.js';
import { nameOf } from '../ec/restore/settled.js';
import { differenceOf, type Witness } from './compare.js';
import { NO_KEY, positionOf } from './outline.js';

export const FIRST_POSITION: VosKeyPosition = { dkey: NO_KEY, akey: NO_KEY };
/** For a key that changes below the epoch at which it is read. */
const CONFIRM_TRIES_MAX = 5;
/** A key's first bytes are enough to find it. */
const SHOWN_KEY_BYTES = 64;

export interface GroupMember {
  readonly shard: number;
  readonly rank: number;
  /** A rebuild has filled it. It takes the place of the other member with its shard, if there is one. */
  readonly isSuccessor?: boolean;
  /** `summarizeShard` there. Undefined: the group is verified without it. */
  summarize(range: SummaryRange): Promise<ShardSummary | undefined>;
}

export interface VerifiedGroup {
  readonly flavours: KeyFlavours;
  readonly erasure: Erasure | undefined;
  /** By the current pool map. The first chooses the end of each page. */
  members(): Promise<readonly GroupMember[]>;
  /** The snapshots and a new epoch, ascending; or one fixed epoch. */
  views(): readonly Epoch[];
  readonly isFixed?: boolean;
  /** Asks the container's service. False if the snapshots have changed, or a rollback may be undone: members then differ for a while. */
  isSettled(): Promise<boolean>;
  /** After a page has failed: resolves when it is to be repeated, or throws. */
  retry(error: unknown): Promise<void>;
  onPage?(page: VerifiedPage): Promise<void>;
}

export interface VerifiedPage {
  /** Where a later verification could go on. */
  readonly next: VosKeyPosition | undefined;
  /** Read on all members. */
  readonly bytes: number;
  /** Clients keep some member busy. */
  readonly isBusy: boolean;
  readonly verdict: GroupVerdict;
}

export interface GroupFinding {
  /** A `GroupState`. */
  readonly state: number;
  readonly detail: string;
  readonly position: VosKeyPosition;
  /** Members with a corrupt copy of the key. */
  readonly corruptCount: number;
  /** A snapshot that shows the loss, if the present does not; else 0. */
  readonly snapshot: Epoch;
}

export interface GroupVerdict {
  /** The first of the worst kind. */
  finding: GroupFinding | undefined;
  /** Corrupt values that were repaired. */
  repaired: number;
  /** Some member or key could not be verified. */
  isPartial: boolean;
  /** The successor differs from the member that it replaces, or from all others. */
  isSuccessorWrong: boolean;
}

export interface VerifiedRange {
  readonly from?: VosKeyPosition | undefined;
  readonly to?: VosKeyPosition | undefined;
  readonly stopsAtFinding?: boolean;
}

/** The keys of one dkey. */
export function rangeOfDkey(dkey: Uint8Array, flavours: KeyFlavours): VerifiedRange {
  const from = positionOf({ dkey, akey: NO_KEY }, flavours);
  return { from, to: { dkey: Buffer.concat([from.dkey, Uint8Array.of(0)]), akey: NO_KEY } };
}

/** Compares the members of a group page by page, while clients, aggregation and rebuilds go on. */
export async function verifyGroup(
  group: VerifiedGroup,
  { from = FIRST_POSITION, to, stopsAtFinding }: VerifiedRange = {},
): Promise<GroupVerdict> {
  const verification = new Verification(group);
  const { verdict } = verification;
  for (let at: VosKeyPosition | undefined = from; at && !(stopsAtFinding && verdict.finding);) {
    const page: VerifiedPage | void = await verification.page(at, to).catch((error: unknown) => group.retry(error));
    if (!page) continue;
    await group.onPage?.(page);
    at = page.next;
  }
  return verdict;
}

/** The summaries of the members that have replied. */
type Replies = ReadonlyMap<GroupMember, ShardSummary>;
type MemberWitness = Witness & { readonly member: GroupMember };

class Verification {
  readonly verdict: GroupVerdict = { finding: undefined, repaired: 0, isPartial: false, isSuccessorWrong: false };

  constructor(private readonly group: VerifiedGroup) {}

  async page(from: VosKeyPosition, to: VosKeyPosition | undefined): Promise<VerifiedPage> {
    const { flavours } = this.group;
    const members = await this.group.members();
    const range = { views: this.group.views(), from, to, only: undefined };
    const first = await this.ask(members.slice(0, 1), range);
    const replies = new Map([...first, ...(await this.ask(members.slice(1), { ...range, to: [...first.values()][0]?.next ?? to }))]);
    const summaries = [...replies.values()];
    const [next] = summaries.flatMap((summary) => summary.next ?? []).sort(vosPositionCompare);
    for (const [name, witnesses] of this.witnessesIn(replies)) {
      if (next && vosPositionCompare(positionOf(name, flavours), next) >= 0) continue;
      this.noteDamage(name, witnesses);
      if (this.isOpen(witnesses) && differenceOf(witnesses, this.group.erasure?.code)) await this.confirm(members, name);
    }
    const bytes = summaries.reduce((sum, summary) => sum + summary.bytes, 0);
    return { next, bytes, isBusy: summaries.some(({ isBusy }) => isBusy), verdict: this.verdict };
  }

  /** Whether a difference would tell anything new. */
  private isOpen(witnesses: readonly MemberWitness[]): boolean {
    const { finding, isSuccessorWrong } = this.verdict;
    return (finding?.state ?? 0) < GroupState.INCONSISTENT || (!isSuccessorWrong && witnesses.some(({ member }) => member.isSuccessor));
  }

  /**
   * Members are read at different moments, so a write, an encoding or an aggregation may have come in between. A difference counts only
   * if two rounds give the same summaries: all members then had them at one moment, at which the container was settled.
   */
  private async confirm(members: readonly GroupMember[], name: KeyName): Promise<void> {
    const { group } = this;
    for (let tries = 0; tries < CONFIRM_TRIES_MAX; tries++) {
      const range = { views: group.views(), from: FIRST_POSITION, to: undefined, only: name };
      const before = await this.ask(members, range);
      const [[, witnesses] = [name, []]] = this.witnessesIn(before);
      const difference = differenceOf(witnesses, group.erasure?.code);
      if (!difference) return;
      if ([...before.values()].some(({ hasDoubts }) => hasDoubts)) break;
      if (!(await group.isSettled())) continue;
      const after = await this.ask(members, range);
      const isOutdated = !group.isFixed && [...after.values()].some((summary) => summary.isOutdated);
      if (isOutdated || !isDeepStrictEqual(keysIn(before), keysIn(after))) continue;
      const ranks = witnesses.map(({ member }) => member.rank).join(', ');
      const detail = `its ${group.erasure ? 'cells' : 'replicas'} on ranks ${ranks} have different ${difference}`;
      this.note(name, { state: GroupState.INCONSISTENT, detail, corruptCount: 0, snapshot: 0n });
      this.verdict.isSuccessorWrong ||= this.isSuccessorWrong(witnesses);
      return;
    }
    this.verdict.isPartial = true;
  }

  private isSuccessorWrong(witnesses: readonly MemberWitness[]): boolean {
    const code = this.group.erasure?.code;
    const shard = witnesses.find(({ member }) => member.isSuccessor)?.member.shard;
    const pair = witnesses.filter(({ member }) => member.shard === shard);
    const others = witnesses.filter(({ member }) => !member.isSuccessor);
    return shard !== undefined && (differenceOf(pair, code) !== undefined || differenceOf(others, code) === undefined);
  }

  private noteDamage(name: KeyName, witnesses: readonly MemberWitness[]): void {
    const damageOf = ({ key }: Witness): number => key?.damage ?? KeyDamage.NONE;
    this.verdict.isPartial ||= witnesses.some((one) => damageOf(one) === KeyDamage.UNDECIDED);
    const corrupt = witnesses.filter((one) => damageOf(one) >= KeyDamage.CORRUPT);
    if (corrupt.length === 0) return;
    const successor = corrupt.find(({ member }) => member.isSuccessor);
    const isIntact = (one: MemberWitness): boolean => one.member.shard === successor?.member.shard && damageOf(one) === KeyDamage.NONE;
    this.verdict.isSuccessorWrong ||= witnesses.some(isIntact);
    const worst = Math.max(...corrupt.map(damageOf));
    // A replica that has merged its extents otherwise may be of no use for a repair, and yet serve all reads.
    const isReadable = !this.group.erasure && witnesses.some((one) => one.key?.damage === KeyDamage.NONE);
    const lostAt = corrupt.reduce((newest, { key }) => (key && key.lostAt > newest ? key.lostAt : newest), 0n);
    const where = `rank ${corrupt.map(({ member }) => member.rank).join(', ')}`;
    const found = { corruptCount: new Set(corrupt.map(({ member }) => member.shard)).size, snapshot: 0n };
    if (worst === KeyDamage.LOST && !isReadable) {
      const snapshot = lostAt === EPOCH_MAX ? 0n : lostAt;
      this.note(name, { ...found, state: GroupState.LOST, detail: `it is corrupt on ${where}, and has no intact copy`, snapshot });
    } else if (worst === KeyDamage.DISPUTED) {
      this.note(name, {
        ...found,
        state: GroupState.INCONSISTENT,
        detail: `it is corrupt on ${where}, and the other shards have other data`,
      });
    } else this.note(name, { ...found, state: GroupState.DAMAGED, detail: `it is corrupt on ${where}, and could not be repaired` });
  }

  private note(name: KeyName, found: Omit<GroupFinding, 'position'>): void {
    const { verdict } = this;
    if (verdict.finding && severityOf(verdict.finding) >= severityOf(found)) return;
    const keys = [name.dkey, name.akey].filter(({ length }) => length > 0);
    const shown = keys.map((key) => JSON.stringify(Buffer.from(key.subarray(0, SHOWN_KEY_BYTES)).toString()));
    verdict.finding = { ...found, detail: `${found.detail} below ${shown.join('/')}`, position: positionOf(name, this.group.flavours) };
  }

  private async ask(members: readonly GroupMember[], range: SummaryRange): Promise<Replies> {
    const outcomes = await Promise.allSettled(members.map((member) => member.summarize(range)));
    const replies = new Map<GroupMember, ShardSummary>();
    for (const [i, outcome] of outcomes.entries()) {
      if (outcome.status === 'rejected') throw outcome.reason;
      if (outcome.value) replies.set(members[i] as GroupMember, outcome.value);
      this.verdict.isPartial ||= !outcome.value;
      this.verdict.repaired += outcome.value?.repaired ?? 0;
    }
    return replies;
  }

  private witnessesIn(replies: Replies): [KeyName, MemberWitness[]][] {
    const { erasure } = this.group;
    const textOf = ({ dkey, akey }: KeyName): string => `${dkey.length} ${nameOf(dkey)}${nameOf(akey)}`;
    const held = [...replies].map(([member, { keys }]) => ({ member, keys: new Map(keys.map((key) => [textOf(key), key])) }));
    return [...new Map(held.flatMap(({ keys }) => [...keys]))].map(([text, { dkey, akey }]) => [
      { dkey, akey },
      held.map(({ member, keys }) => ({
        member,
        cell: erasure?.cellAt(dkey, member.shard % erasure.stripes.cellCount) ?? 0,
        key: keys.get(text),
      })),
    ]);
  }
}

/** Orders findings: by their state, a loss in the present above one in a snapshot, then by their corrupt copies. */
export function severityOf({ state, snapshot, corruptCount }: Pick<GroupFinding, 'state' | 'snapshot' | 'corruptCount'>): number {
  return 1000 * state + (snapshot === 0n ? 500 : 0) + corruptCount;
}

function keysIn(replies: Replies): unknown[] {
  return [...replies.values()].map(({ keys }) => keys);
}
