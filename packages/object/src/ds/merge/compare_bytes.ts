import type { VosVersion } from '@daos/vos';

import { endOf } from '../ec/restore/pieces.js';
import type { DkeyPlan } from './dkey_plan.js';
import { ascending, within, type Claim } from './members.js';
import type { ReadClaim, Sources } from './sources.js';

/** Finds members that have different bytes for the same write. Without checksums, nothing else shows that. */
export class ByteComparison {
  /** Outvoted copies, and parity that does not match its data. */
  readonly wrong = new Set<VosVersion>();
  /** Replicas differ, and none has a majority. */
  isUndecided = false;
  /** The data has won over the parity for no other reason than that reads return it. */
  isUnverified = false;

  constructor(private readonly read: ReadClaim) {}

  async run({ akeys }: DkeyPlan): Promise<void> {
    for (const { needed, sources } of akeys) {
      for (const claim of needed.filter(({ size }) => size > 0)) {
        const held = sources.holdings(claim);
        if (claim.isCoded) await this.compareCells(sources, [...new Map(held.map((cell) => [cell.member, cell])).values()]);
        else {
          const borders = ascending(held.flatMap((copy) => [copy.idx, endOf(copy)]));
          for (const [i, idx] of borders.slice(0, -1).entries())
            await this.vote(sources, within(held, { idx, nr: (borders[i + 1] as bigint) - idx }));
        }
      }
    }
  }

  /** Two parity cells locate one wrong cell of any kind. Otherwise the data counts, which is what reads have returned. */
  private async compareCells(sources: Sources, cells: readonly Claim[]): Promise<void> {
    const mismatched = await this.mismatched(sources, cells);
    for (const suspect of mismatched.length > 1 ? cells : []) {
      if (
        (
          await this.mismatched(
            sources,
            cells.filter((cell) => cell !== suspect),
          )
        ).length > 0
      )
        continue;
      this.wrong.add(suspect.version);
      return;
    }
    if (mismatched.length === 0) return;
    const isConfirmed = await this.isConfirmed(
      sources,
      cells.filter((cell) => !mismatched.includes(cell)),
    );
    this.isUnverified ||= !isConfirmed;
    // Up to 0.7.0, a cell of an encoded stripe could be reconstructed from a stale copy. Unlike the others, it is not marked as encoded.
    const reconstructed = cells.filter(({ isDerived }) => !isDerived);
    const isLocated = isConfirmed && mismatched.length === 1 && reconstructed.length === 1;
    for (const { version } of isLocated ? reconstructed : mismatched) this.wrong.add(version);
  }

  /** Whether parity or a checksum confirms the data among members that agree. */
  private async isConfirmed(sources: Sources, agreeing: readonly Claim[]): Promise<boolean> {
    return agreeing.some(({ member }) => member.isParity) || (await sources.stored(agreeing[0] as Claim)(this.read)).form !== undefined;
  }

  /** The cells that differ from what the first k give. */
  private async mismatched(sources: Sources, cells: readonly Claim[]): Promise<Claim[]> {
    const found: Claim[] = [];
    for (const claim of cells) {
      const before = cells.filter(({ member }) => member.cell < claim.member.cell);
      const expected = sources.decoded(claim, claim.member.cell, new Map(before.map((one) => [one.member.cell, sources.stored(one)])));
      if (expected && Buffer.compare((await expected(this.read)).bytes, (await sources.stored(claim)(this.read)).bytes) !== 0)
        found.push(claim);
    }
    return found;
  }

  /** In a tie, a data cell wins over its copies on parity shards. */
  private async vote(sources: Sources, copies: readonly Claim[]): Promise<void> {
    const read = await Promise.all(copies.map(async (copy) => ({ ...copy, ...(await sources.stored(copy)(this.read)) })));
    const weightOf = (claims: readonly Claim[]): number => claims.reduce((sum, { member }) => sum + (member.isParity ? 2 : 3), 0);
    const parties = read.map(({ bytes }) => read.filter((other) => Buffer.compare(other.bytes, bytes) === 0));
    const majority = parties.find((party) => 2 * weightOf(party) > weightOf(read));
    if (majority) for (const { version } of read.filter((copy) => !majority.includes(copy))) this.wrong.add(version);
    else if (read.length > 0) this.isUndecided = true;
    if (majority?.length === 1 && read.length > 1) this.isUnverified ||= !(await this.isConfirmed(sources, majority));
  }
}
