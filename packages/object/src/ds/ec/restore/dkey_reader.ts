import type { Epoch, EpochRange } from '@daos/common';
import { vosHistoryRows, type VosExported, type VosHistoryRow, type VosMark, type VosShardExport, type VosVersion } from '@daos/vos';

import type { AkeyHistory, DkeyHistory } from './settled.js';

/** `vosShardExport` of a member's shard. */
export type ReadMember = (member: number, request: Omit<VosShardExport, 'oid' | 'flavours'>) => Promise<VosExported>;

/** Of each member so much of a dkey is in memory, or what was written at one epoch. */
const HISTORY_BYTES_MAX = 2 * 1024 * 1024;

/** What is left out of a history. */
export type Detail = Required<Pick<VosShardExport, 'withoutData' | 'isOutline'>>;

/** Runs work that needs memory when there is room for it. */
export type InTurn = <T>(work: () => Promise<T>) => Promise<T>;

/** Reads the same epochs of one dkey from several members, a bounded part of them at a time. */
export class DkeyReader {
  constructor(
    private readonly readMember: ReadMember,
    private readonly members: readonly number[],
    private readonly key: Uint8Array,
    private readonly detail: Detail,
    private readonly inTurn: InTurn,
  ) {}

  /** What is made of the histories of all members, in their order, of one range of epochs after the other. */
  async *read<T>({ lo, hi }: EpochRange, make: (histories: readonly DkeyHistory[]) => T): AsyncGenerator<T> {
    for (let from = lo; from <= hi;) {
      const { made, end } = await this.inTurn(async () => {
        const { histories, end: last } = await this.readFrom({ lo: from, hi });
        return { made: make(histories), end: last };
      });
      yield made;
      from = end + 1n;
    }
  }

  /** So many epochs as there is room for. */
  private async readFrom(wanted: EpochRange): Promise<{ readonly histories: readonly DkeyHistory[]; readonly end: Epoch }> {
    let range = wanted;
    let found = await this.readRange(range, HISTORY_BYTES_MAX);
    for (let tries = 0; !found.isWhole; tries++) {
      const smaller = smallerRange(range, found.epochs, tries);
      range = smaller ?? range;
      found = await this.readRange(range, smaller ? HISTORY_BYTES_MAX : Infinity);
    }
    return { histories: found.histories, end: range.hi };
  }

  private async readRange(
    epr: EpochRange,
    bytesMax: number,
  ): Promise<{ readonly histories: readonly DkeyHistory[]; readonly isWhole: boolean; readonly epochs: readonly Epoch[] }> {
    const all = await Promise.all(this.members.map((member) => this.readOne(member, epr, bytesMax)));
    const isWhole = all.every((one) => one.isWhole);
    const histories = all.map(({ rows }) => historyOf(rows));
    if (isWhole) return { histories, isWhole, epochs: [] };
    const epochs = new Set(histories.flatMap(({ akeys }) => akeys.flatMap(({ versions }) => versions.map(({ epoch }) => epoch))));
    return { histories, isWhole, epochs: [...epochs].sort((a, b) => (a < b ? -1 : 1)) };
  }

  private async readOne(member: number, epr: EpochRange, bytesMax: number): Promise<{ rows: VosHistoryRow[]; isWhole: boolean }> {
    const { key, detail } = this;
    const rows: VosHistoryRow[] = [];
    let bytes = 0;
    let anchor: Uint8Array | undefined;
    do {
      const part = await this.readMember(member, { epr, dkeys: [key], ...detail, ...(anchor && { anchor }) });
      for (const row of vosHistoryRows(part)) rows.push(row);
      bytes += part.data.reduce((sum, { length }) => sum + length, part.rows.length);
      anchor = part.next;
    } while (anchor && bytes < bytesMax);
    return { rows, isWhole: !anchor };
  }
}

/** Fewer epochs, by some that there are. Undefined: it is one epoch. */
function smallerRange({ lo, hi }: EpochRange, epochs: readonly Epoch[], tries: number): EpochRange | undefined {
  if (lo === hi) return undefined;
  // what was written in order fits after the first try
  const middle = epochs[tries === 0 ? epochs.length - 2 : (epochs.length >> 1) - 1];
  if (middle !== undefined) return { lo, hi: middle };
  const [only] = epochs;
  if (only === undefined) return { lo, hi: lo + (hi - lo) / 2n };
  return only < hi ? { lo, hi: only } : { lo, hi: only - 1n };
}

/** Rows of one dkey from one shard: heads stand in each part that has something below them. */
export function historyOf(rows: readonly VosHistoryRow[]): DkeyHistory {
  let object: readonly VosMark[] = [];
  let dkey: readonly VosMark[] = [];
  const akeys: (Omit<AkeyHistory, 'versions'> & { readonly versions: VosVersion[] })[] = [];
  for (const row of rows) {
    if (row.kind === 'object') object = row.marks;
    else if (row.kind === 'dkey') dkey = row.marks;
    else if (row.kind === 'value') akeys.at(-1)?.versions.push(row.version);
    else {
      const last = akeys.at(-1);
      if (last && Buffer.compare(last.key, row.key) === 0) continue;
      akeys.push({ key: row.key, type: row.type, marks: row.marks, versions: [] });
    }
  }
  return { object, dkey, akeys };
}
