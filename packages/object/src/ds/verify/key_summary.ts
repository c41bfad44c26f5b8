// What one shard shows of one key, in a form that neither aggregation nor the boundaries of its records change: see docs/verify.md.
import { createHash } from 'node:crypto';

import type { Epoch, Recx } from '@daos/common';
import type { VosPiece, VosVersion } from '@daos/vos';

import { partBytes } from '../../ec/parts.js';
import { pictureOf, type LayerPiece } from '../../ec/picture.js';
import { PARITY_INDEX } from '../../ec/stripes.js';
import type { CellPrint, KeyContent } from '../../rpc/verify.js';
import type { CodedGroup } from '../ec/restore/cells.js';
import { cutPiece, endOf, wholeCells, type Piece, type Run } from '../ec/restore/pieces.js';
import { uppermost, type KeyState } from './akey_states.js';
import { ContentDigest } from './content_digest.js';
import { signatureOf } from './signature.js';
import type { ValueReader } from './value_reader.js';

const DIGEST_BYTES = 16;
const NOTHING = new Uint8Array(0);

/** Records that were written at one epoch. */
interface Written extends Run {
  readonly epoch: Epoch;
}

/** The views in which a key begins or ceases to exist. */
export function lifeOf(states: readonly KeyState[]): number[] {
  return states.flatMap(({ view, exists }, i) => (exists === (states[i - 1]?.exists ?? false) ? [] : view));
}

/** One digest of each view's extents, and of the bytes that are new in it. Epochs are left out, because merged extents have others. */
export async function replicaContent(states: Iterable<KeyState>, views: readonly Epoch[], reader: ValueReader): Promise<KeyContent> {
  const digest = new ContentDigest();
  const take = ({ data }: VosPiece): void => digest.add(data);
  let [before, isEmpty] = ['', true];
  for (const { view, pieces, single, after } of states) {
    const data = pieces.filter(({ size }) => size > 0);
    const fresh = joined(data.filter((piece) => epochOf(piece) > after).map(({ idx, nr }) => ({ idx, nr, epoch: 0n })));
    const shape = single ? `single ${single.size}` : textOf(joined(data.map(({ idx, nr }) => ({ idx, nr, epoch: 0n }))), data[0]?.size);
    const isFreshSingle = single !== undefined && single.epoch > after;
    if (shape === before && fresh.length === 0 && !isFreshSingle) continue;
    [before, isEmpty] = [shape, false];
    digest.add(Buffer.from(`${view} ${shape} ${textOf(fresh, 0)};`));
    if (isFreshSingle) await reader.single(views[view] as Epoch, take);
    else if (data[0]) await reader.array(views[view] as Epoch, fresh, data[0].size, take);
  }
  return { lanes: [isEmpty ? NOTHING : digest.end()], prints: [] };
}

/**
 * For each data cell of which a shard knows, a digest of its extents and their epochs in each view; and a signature of each piece that is
 * new in a view, and of each cell of a full stripe.
 */
export async function cellContent(
  states: Iterable<KeyState>,
  views: readonly Epoch[],
  reader: ValueReader,
  group: CodedGroup,
  cell: number,
): Promise<KeyContent> {
  const summary = new CellSummary(reader, group, cell);
  for (const state of states) await summary.add(state, views[state.view] as Epoch);
  return summary.end();
}

class CellSummary {
  private readonly isParity: boolean;
  private readonly cellRecords: bigint;
  private readonly lanes: { readonly lane: number; shape: string; digest: Uint8Array }[];
  private readonly prints = new Map<string, CellPrint>();

  constructor(
    private readonly reader: ValueReader,
    private readonly group: CodedGroup,
    private readonly cell: number,
  ) {
    const { dataCells, cellRecords } = group.stripes.shape;
    this.isParity = cell >= dataCells;
    this.cellRecords = BigInt(cellRecords);
    const lanes = this.isParity ? Array.from({ length: dataCells }, (_, lane) => lane) : [cell];
    this.lanes = lanes.map((lane) => ({ lane, shape: '', digest: NOTHING }));
  }

  async add(state: KeyState, view: Epoch): Promise<void> {
    const { single, after } = state;
    const size = state.pieces.find((piece) => piece.size > 0)?.size ?? 0;
    const shapes = single ? [] : this.isParity ? await this.addParity(state, view, size) : [await this.addData(state, view, size)];
    if (single && single.epoch > after) await this.addSingle(single, view);
    for (const [i, own] of this.lanes.entries()) {
      // The other data shards may keep the fragments of an older value.
      const shape = single && own.lane === 0 ? `single ${single.epoch} ${single.wholeSize ?? single.size}` : textOf(shapes[i] ?? [], size);
      if (shape === own.shape) continue;
      own.shape = shape;
      own.digest = createHash('sha256')
        .update(`${Buffer.from(own.digest).toString('hex')} ${state.view} ${shape}`)
        .digest()
        .subarray(0, DIGEST_BYTES);
    }
  }

  end(): KeyContent {
    return { lanes: this.lanes.map(({ digest }) => digest), prints: [...this.prints.values()] };
  }

  private async addSingle({ epoch, wholeSize }: VosVersion, view: Epoch): Promise<void> {
    const length = wholeSize === undefined ? undefined : partBytes(this.group.code.dataCells, wholeSize, 0);
    const print = { cell: wholeSize === undefined ? 0 : this.cell, name: `${epoch} ${wholeSize ?? 'whole'}` };
    await this.reader.single(view, ({ data }) => this.keep({ ...print, signature: signatureOf(data, length) }));
  }

  private async addData({ pieces, after, layers }: KeyState, view: Epoch, size: number): Promise<Written[]> {
    const shape = joined(pieces.filter((piece) => piece.size > 0).map(writtenOf));
    const cellsOf = (piece: Piece): Piece[] => wholeCells([piece], this.cellRecords, false).map(({ idx, nr }) => cutPiece(piece, idx, nr));
    for (const piece of uppermost(layers.map((layer) => layer.flatMap(cellsOf))))
      for (const run of this.inCells(writtenOf(piece))) await this.sign(this.cell, run, run.epoch, run, piece.size);
    for (const run of shape.filter(({ epoch }) => epoch > after).flatMap((one) => this.inCells(one)))
      await this.sign(this.cell, run, view, run, size);
    return shape;
  }

  private async addParity({ pieces, after }: KeyState, view: Epoch, size: number): Promise<Written[][]> {
    const { stripes } = this.group;
    const layerOf = (isParity: boolean): LayerPiece[] =>
      pieces
        .filter(({ idx }) => idx >= PARITY_INDEX === isParity)
        .map((piece) => ({ recx: { idx: piece.idx, nr: piece.nr }, epoch: epochOf(piece), isHole: piece.size === 0 }));
    const picture = pictureOf(stripes, { idx: 0n, nr: PARITY_INDEX }, layerOf(false), layerOf(true));
    const inLane = (lane: number, { recx, epoch }: Pick<LayerPiece, 'recx' | 'epoch'>): Written[] => {
      const held = stripes.heldBy(lane, recx);
      return held ? [{ ...held, epoch }] : [];
    };
    for (const piece of picture.filter(({ epoch }) => epoch > after)) {
      const { recx, epoch } = piece;
      if (piece.isParity) {
        for (const run of inLane(0, { recx: stripes.stripesOf(recx), epoch }).flatMap((one) => this.inCells(one)))
          await this.sign(this.cell, run, epoch, { idx: PARITY_INDEX + run.idx, nr: run.nr }, size);
        continue;
      }
      for (const { lane } of this.lanes) {
        for (const run of inLane(lane, piece).flatMap((one) => this.inCells(one)))
          await this.sign(lane, run, view, stripes.seenAs(lane, run).next().value as Recx, size);
      }
    }
    return this.lanes.map(({ lane }) => joined(picture.flatMap((piece) => inLane(lane, piece))));
  }

  /** Adds no signature unless a read at `epoch` returns all of `stored` as of that write, as a degraded read demands. */
  private async sign(cell: number, { epoch: written, idx, nr }: Written, epoch: Epoch, stored: Recx, size: number): Promise<void> {
    const name = `${written} ${idx} ${nr}`;
    if (this.prints.has(`${cell} ${name}`)) return;
    const length = size * Number(nr);
    let [bytes, found]: [Uint8Array | undefined, number] = [undefined, 0];
    await this.reader.array(epoch, [{ idx: stored.idx, nr }], size, ({ data, epoch: actual }) => {
      if (actual !== written || found + data.length > length) return;
      if (data.length < length) (bytes ??= new Uint8Array(length)).set(data, found);
      if ((found += data.length) === length) this.keep({ cell, name, signature: signatureOf(bytes ?? data) });
    });
  }

  private keep(print: CellPrint): void {
    this.prints.set(`${print.cell} ${print.name}`, print);
  }

  private inCells({ idx, nr, epoch }: Written): Written[] {
    const runs: Written[] = [];
    for (let at = idx, next; at < idx + nr; at = next) {
      next = at - (at % this.cellRecords) + this.cellRecords;
      runs.push({ idx: at, nr: (next < idx + nr ? next : idx + nr) - at, epoch });
    }
    return runs;
  }
}

function epochOf({ version }: Piece): Epoch {
  return (version as VosVersion).epoch;
}

function writtenOf(piece: Piece): Written {
  return { idx: piece.idx, nr: piece.nr, epoch: epochOf(piece) };
}

function joined(runs: readonly Written[]): Written[] {
  const all: Written[] = [];
  for (const run of runs) {
    const last = all.at(-1);
    if (last?.epoch === run.epoch && endOf(last) === run.idx) all[all.length - 1] = { ...last, nr: last.nr + run.nr };
    else all.push(run);
  }
  return all;
}

function textOf(runs: readonly Written[], size: number | undefined): string {
  return runs.map(({ idx, nr, epoch }) => `${idx}+${nr}x${size}@${epoch}`).join();
}
