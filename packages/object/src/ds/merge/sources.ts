import { partFrom } from '../../ec/parts.js';
import type { CodedGroup } from '../ec/restore/cells.js';
import { cutPiece, outside, type Piece } from '../ec/restore/pieces.js';
import { overlaps, uppermost, within, type Claim } from './members.js';
import type { AkeyUnion } from './union.js';

export type Content = Pick<Piece, 'bytes' | 'form'>;
/** Reads the bytes of a claim from its member. */
export type ReadClaim = (akey: string, claim: Claim) => Promise<Content>;
/** Reads or computes a value. */
export type Source = (read: ReadClaim) => Promise<Content>;

/** Finds out, without I/O, where the bytes of an akey's versions can be had. Undefined always means that too little is left. */
export class Sources {
  constructor(
    private readonly akey: AkeyUnion,
    private readonly coded: CodedGroup | undefined,
  ) {}

  /** The whole cell in which a part of a coded claim lies. */
  cellAround(claim: Claim): Claim {
    if (!this.coded || !claim.version.recx) return claim;
    const nr = BigInt(this.coded.stripes.shape.cellRecords);
    return { ...claim, idx: claim.idx - (claim.idx % nr), nr };
  }

  /** What the members have intact of the same write: all cells of a coded claim, or the copies of another. */
  holdings(wanted: Claim): Claim[] {
    const isSame = ({ isCoded, lane, size }: Claim): boolean =>
      wanted.isCoded ? isCoded : !isCoded && lane === wanted.lane && size === wanted.size;
    return within(this.akey.claimsAt(wanted.epoch), wanted).filter((claim) => !claim.isDamaged && isSame(claim));
  }

  /** Records that are stored as they were written. */
  copy(wanted: Claim): Source | undefined {
    const parts = uppermost(this.holdings(wanted));
    return outside([wanted], parts).length > 0 ? this.derivedAgain(wanted) : concatenated(parts.map((part) => this.stored(part)));
  }

  /** One cell of the stripe, or one fragment of the single value, to which a whole coded claim belongs. */
  cell(wanted: Claim, cell: number): Source | undefined {
    const known = new Map(this.holdings(wanted).map((claim) => [claim.member.cell, this.stored(claim)]));
    const dataCells = this.coded?.code.dataCells ?? 0;
    for (let lane = 0; lane < dataCells && known.size < dataCells && !known.has(cell); lane++) {
      const source = known.get(lane) ?? this.derivedAgain({ ...wanted, lane });
      if (source) known.set(lane, source);
    }
    return known.get(cell) ?? this.decoded(wanted, cell, known);
  }

  stored(claim: Claim): Source {
    return (read) => read(this.akey.name, claim);
  }

  /** Computes a cell from other cells. */
  decoded({ version: { wholeSize } }: Claim, cell: number, known: ReadonlyMap<number, Source>): Source | undefined {
    const code = this.coded?.code;
    if (!code || known.size < code.dataCells) return undefined;
    const used = [...known].sort(([a], [b]) => a - b).slice(0, code.dataCells);
    return async (read) => {
      const contents = await Promise.all(used.map(([, source]) => source(read)));
      const cells = new Map(used.map(([number], i) => [number, (contents[i] as Content).bytes]));
      const { form, bytes: first } = contents[0] as Content;
      if (wholeSize !== undefined) return { form, bytes: partFrom(code, wholeSize, cell, cells) };
      const missing = Array.from({ length: code.dataCells + code.parityCells }, (_, one) => one).filter((one) => !cells.has(one));
      const recovery = code.recoveryOf([cell], missing);
      const bytes = new Uint8Array(first.length);
      code.recover(
        recovery,
        recovery.sources.map((one) => cells.get(one) as Uint8Array),
        [bytes],
      );
      return { form, bytes };
    };
  }

  /** What encoding or aggregation has made on one member, another may still have as the original writes. */
  private derivedAgain(wanted: Claim): Source | undefined {
    const { akey } = this;
    const { epoch, lane } = wanted;
    const derived = akey.claimsAt(epoch).filter((claim) => claim.isDerived && overlaps(claim, wanted));
    const witnesses = akey.dkey.members.filter((member) => member.takesPartIn({ lane, isCoded: false }) && member.knows(epoch));
    if (derived.length === 0 || witnesses.every((witness) => derived.some(({ member }) => member === witness))) return undefined;
    const originals = akey.claims.filter((claim) => claim.lane === lane && !(claim.epoch === epoch && (claim.isDerived || claim.isCoded)));
    const parts = akey.visibleAt(epoch, within(originals, wanted)).filter(({ size }) => size === wanted.size);
    if (outside([wanted], parts).length > 0 || parts.some((part) => part.epoch === epoch && part.isDamaged)) return undefined;
    return concatenated(parts.map((part) => (part.isCoded ? this.partOfCell(part) : this.copy(part))));
  }

  private partOfCell(part: Claim): Source | undefined {
    const whole = this.cellAround(part);
    const source = this.cell(whole, part.lane);
    return source && (async (read) => cutPiece({ ...whole, ...(await source(read)) }, part.idx, part.nr));
  }
}

function concatenated(sources: readonly (Source | undefined)[]): Source | undefined {
  if (!sources.every((source) => source !== undefined)) return undefined;
  return async (read) => {
    const contents: Content[] = [];
    for (const source of sources) contents.push(await source(read));
    return { bytes: Buffer.concat(contents.map(({ bytes }) => bytes)), form: contents[0]?.form };
  };
}
