import { IodType, iodChecksums, recxChecksums } from '@daos/common';
import type { VosVersion } from '@daos/vos';
import { MINOR_WRITE } from '@daos/vos/internal';

import { partBytes } from '../../ec/parts.js';
import { PARITY_INDEX } from '../../ec/stripes.js';
import type { CodedGroup } from '../ec/restore/cells.js';
import { cutPiece, inBoth, minorOf, outside, sorted, type Piece, type Run } from '../ec/restore/pieces.js';
import { voidedIfDamaged } from '../repair/chunks.js';
import type { Fill } from './akey_plan.js';
import { NO_BYTES, overlaps, uppermost, type Claim } from './members.js';
import type { ReadClaim } from './sources.js';

/** Where a member stores an array's claim. */
export function storedRuns({ member, lane, isCoded, idx, nr }: Claim, coded: CodedGroup | undefined): Run[] {
  if (!coded || !member.isParity) return [{ idx, nr }];
  return isCoded ? [{ idx: PARITY_INDEX + idx, nr }] : [...coded.stripes.seenAs(lane, { idx, nr })];
}

/** The records for the fills of one member, akey and epoch. Those that it has as `corrupt` are replaced if all that is needed of them is known. */
export async function filledVersions(
  fills: readonly Fill[],
  corrupt: readonly VosVersion[],
  coded: CodedGroup | undefined,
  read: ReadClaim,
): Promise<VosVersion[]> {
  const [first] = fills;
  if (!first) return [];
  if (!first.version.recx) return first.source || corrupt.length === 0 ? [await singleOf(first, coded, read)] : [];
  const { epoch } = first;
  const present = uppermost(corrupt.map(({ recx }) => ({ ...first, ...recx })));
  const versions: VosVersion[] = [];
  const all: Piece[] = [];
  for (const fill of fills) {
    const pieces = await piecesOf(fill, coded, read);
    const minor = minorOf({ size: fill.size, isRestated: fill.isCoded && fill.isDerived });
    const lacking = outside(pieces, present);
    // A cell is stored in one record.
    for (const piece of fill.isCoded && lacking.length > 0 ? pieces : lacking) versions.push(extentOf(piece, { epoch, minor }));
    for (const piece of pieces) all.push(piece);
  }
  return [...versions, ...corrupt.flatMap((version) => replacementOf(version, sorted(all)))];
}

async function singleOf({ member, epoch, version, source }: Fill, coded: CodedGroup | undefined, read: ReadClaim): Promise<VosVersion> {
  const { wholeSize } = version;
  const size = coded && wholeSize !== undefined ? partBytes(coded.code.dataCells, wholeSize, member.cell) : version.size;
  const { bytes: data, form } = (await source?.(read)) ?? { bytes: new Uint8Array(size), form: undefined };
  const checksums =
    form && size > 0 && iodChecksums(form.type, form.chunkBytes, { akey: NO_BYTES, type: IodType.SINGLE, size, recxs: [] }, data);
  return { ...version, epoch, minor: MINOR_WRITE, size, data, isDamaged: !source, ...(checksums && { checksums }) };
}

async function piecesOf(fill: Fill, coded: CodedGroup | undefined, read: ReadClaim): Promise<Piece[]> {
  const { size, source } = fill;
  const { bytes, form } = (await source?.(read)) ?? { bytes: new Uint8Array(size * Number(fill.nr)), form: undefined };
  const runs = storedRuns(fill, coded).flatMap((run) => (coded && !fill.isCoded ? coded.stripes.apart(run, []) : [run]));
  let at = 0;
  return runs.map((run) => ({
    ...run,
    size,
    form,
    isDamaged: size > 0 && !source,
    bytes: bytes.subarray(at, (at += size * Number(run.nr))),
  }));
}

/** What the pieces leave out of the record is covered at every epoch that can be read. */
function replacementOf(version: VosVersion, all: readonly Piece[]): VosVersion[] {
  const { recx, size } = version;
  const pieces = all.filter((piece) => recx && overlaps(piece, recx));
  const [first] = pieces;
  if (!recx || !first || pieces.some(({ isDamaged }) => isDamaged)) return [];
  const bytes = new Uint8Array(size * Number(recx.nr));
  for (const piece of pieces) {
    for (const { idx, nr } of inBoth([piece], [recx])) bytes.set(cutPiece(piece, idx, nr).bytes, size * Number(idx - recx.idx));
  }
  return [extentOf({ ...first, ...recx, size, bytes }, version)];
}

function extentOf(
  { idx, nr, size, bytes: data, form, isDamaged }: Piece,
  { epoch, minor }: Pick<VosVersion, 'epoch' | 'minor'>,
): VosVersion {
  const recx = { idx, nr };
  const checksums = form && size > 0 && recxChecksums(form.type, form.chunkBytes, size, recx, data);
  return voidedIfDamaged({ epoch, minor, recx, size, data, isDamaged, ...(checksums && { checksums }) });
}
