import type { Claim, Member } from './members.js';

/**
 * Up to 0.7.0, a reconstruction could store a partial write in one record per cell, as only a full stripe may. A parity shard that has
 * copies of that write, and no parity, shows what it is. This corrects the claims of the data shards.
 */
export function correctCopiedCells(members: readonly Member[], cellRecords: bigint): void {
  const cellOf = (name: string, { epoch, lane }: Claim, idx: bigint): string => `${epoch} ${lane} ${idx / cellRecords} ${name}`;
  const isData = ({ size, version }: Claim): boolean => size > 0 && version.recx !== undefined;
  const [copied, encoded] = [new Set<string>(), new Set<string>()];
  for (const [name, claims] of members.flatMap((member) => (member.isParity ? [...member.claims] : []))) {
    for (const claim of claims.filter(isData)) {
      // a copy has no whole cell, so it touches two at most
      for (const idx of [claim.idx, claim.idx + claim.nr - 1n]) (claim.isCoded ? encoded : copied).add(cellOf(name, claim, idx));
    }
  }
  for (const [name, claims] of members.flatMap((member) => (member.isParity ? [] : [...member.claims]))) {
    for (const [i, claim] of claims.entries()) {
      if (!claim.isCoded || claim.isDerived || !isData(claim)) continue;
      const cell = cellOf(name, claim, claim.idx);
      if (copied.has(cell) && !encoded.has(cell)) claims[i] = { ...claim, isCoded: false };
    }
  }
}
