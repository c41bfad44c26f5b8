import type { Epoch } from '@daos/common';

import type { CodedGroup } from '../ec/restore/cells.js';
import { outside } from '../ec/restore/pieces.js';
import { groupBy, newest, uppermost, within, type Claim, type Member } from './members.js';
import { Sources, type Source } from './sources.js';
import type { AkeyUnion } from './union.js';

/** A claim that its member lacks. Data without a source is written as corrupt, so that reading it fails. */
export interface Fill extends Claim {
  readonly source: Source | undefined;
}

/** What each member needs so that an akey reads the same on all, now and in every snapshot. */
export class AkeyPlan {
  readonly sources: Sources;
  /** What is visible at each epoch that can be read. */
  readonly views: ReadonlyMap<Epoch, readonly Claim[]>;
  /** The same, each write once; of a stripe, one whole cell. */
  readonly needed: readonly Claim[];
  readonly fills: Fill[] = [];
  /** The epochs of visible writes that cannot be completed. */
  readonly torn = new Set<Epoch>();

  constructor(
    readonly akey: AkeyUnion,
    snapshots: readonly Epoch[],
    private readonly coded: CodedGroup | undefined,
  ) {
    this.sources = new Sources(akey, coded);
    this.views = new Map(akey.viewsOf(snapshots).map((view) => [view, akey.visibleAt(view)]));
    const writes = [...groupBy([...this.views.values()].flat(), ({ epoch }) => epoch).values()];
    this.needed = writes.flatMap((claims) => [
      ...uppermost(claims.filter(({ isCoded }) => isCoded).map((claim) => ({ ...this.sources.cellAround(claim), lane: 0 }))),
      ...uppermost(claims.filter(({ isCoded }) => !isCoded)),
    ]);
    const isHole = ({ size, version }: Claim): boolean => size === 0 && version.recx !== undefined;
    for (const claim of this.needed) {
      if (claim.isCoded) this.planCells(claim);
      else if (!isHole(claim)) this.planCopies(claim);
    }
    for (const hole of this.needed.filter(isHole)) this.planHole(hole);
    // A write of full stripes may have begun or ended in a partial one.
    for (const claims of writes) this.planUnknownCells(claims.filter(({ version }) => version.recx));
  }

  /** A torn write is marked corrupt already. */
  get isMarked(): boolean {
    return [...this.torn].some((epoch) => this.akey.claimsAt(epoch).some(({ isDamaged }) => isDamaged));
  }

  private get members(): readonly Member[] {
    return this.akey.dkey.members;
  }

  private planCells(claim: Claim): void {
    const holders = new Set(this.sources.holdings(claim).map(({ member }) => member));
    for (const member of this.members) {
      if (!holders.has(member)) this.add({ ...claim, member, source: this.sources.cell(claim, member.cell) });
    }
  }

  private planCopies(claim: Claim): void {
    for (const member of this.members.filter((one) => one.takesPartIn(claim))) {
      for (const part of this.lacking(member, claim)) this.add({ ...part, member, source: this.sources.copy(part) });
    }
  }

  /** A hole may be of any width, and matters only over older data, or if it has created the akey. */
  private planHole(hole: Claim): void {
    const punched = newest(this.akey.allPunches, hole.epoch);
    for (const member of this.members.filter((one) => one.takesPartIn(hole))) {
      const isBelow = (claim: Claim): boolean =>
        claim.member === member && claim.size > 0 && claim.epoch < hole.epoch && (claim.isCoded || claim.lane === hole.lane);
      const events = [...(member.settled.akeys.get(this.akey.name)?.events ?? [])];
      const exists = events.some(([epoch, { isMade }]) => isMade && punched <= epoch && epoch <= hole.epoch);
      for (const part of this.lacking(member, hole)) {
        const below = within([...this.akey.claims, ...this.fills].filter(isBelow), part);
        if (!exists) below.push({ ...part, nr: 1n });
        for (const covered of uppermost(below.map(({ idx, nr }) => ({ ...part, idx, nr }))))
          this.fills.push({ ...covered, member, source: undefined });
      }
    }
  }

  /**
   * Only parity shards record the whole extent of a write. Without one, it may reach into the cells of older members: on either side of
   * each known cell, up to the next cell of that lane.
   */
  private planUnknownCells(write: readonly Claim[]): void {
    const { akey, coded, members } = this;
    const epoch = write[0]?.epoch;
    const isData = ({ size, isDamaged }: Claim): boolean => size > 0 && !isDamaged;
    if (!coded || epoch === undefined || members.some(({ isParity, horizon }) => isParity && horizon >= epoch)) return;
    for (let lane = 0; lane < coded.code.dataCells; lane++) {
      if (members.some(({ cell, horizon }) => cell === lane && horizon >= epoch)) continue;
      this.torn.add(epoch);
      const older = akey.claims.filter((claim) => claim.lane === lane && claim.epoch < epoch && isData(claim));
      const cells = akey
        .claimsAt(epoch)
        .filter(isData)
        .map((claim) => this.sources.cellAround(claim));
      const adjacent = cells
        .map((cell) => ({ ...cell, idx: cell.idx + BigInt(Math.sign(cell.lane - lane)) * cell.nr }))
        .filter(({ idx }) => idx >= 0n);
      const inLane = (claims: Claim[]): Claim[] =>
        uppermost(claims.map((one) => ({ ...one, lane, epoch, isCoded: false, isDerived: false })));
      const unknown = outside(inLane([...older, ...adjacent, ...cells]), inLane(cells.filter(({ isCoded }) => isCoded))) as Claim[];
      for (const claim of unknown) {
        for (const member of members) if (member.takesPartIn(claim)) this.add({ ...claim, member, source: undefined });
      }
    }
  }

  private lacking(member: Member, claim: Claim): Claim[] {
    return outside([claim], uppermost(this.sources.holdings(claim).filter((held) => held.member === member))) as Claim[];
  }

  private add(fill: Fill): void {
    this.fills.push(fill);
    if (!fill.source) this.torn.add(fill.epoch);
  }
}
