import type { Epoch, EpochRange, IodType } from '@daos/common';
import { vosHistoryRows, type VosExported, type VosHistoryRow, type VosMark, type VosShardExport, type VosVersion } from '@daos/vos';

import { nameOf, type DkeyHistory } from './settled.js';

/** `vosShardExport` of one shard. */
export type ReadOutline = (request: Pick<VosShardExport, 'epr' | 'dkeys' | 'anchor' | 'isOutline' | 'isInDoubt'>) => Promise<VosExported>;

export interface DkeyOutline {
  readonly key: Uint8Array;
  /** Undefined if it exceeds the limit. */
  readonly history: DkeyHistory | undefined;
}

/** Values and log entries of one dkey. Its comparison holds the target's thread, for about 50 µs each. */
const ENTRIES_MAX = 8192;

/**
 * The dkeys that have anything in a range of epochs, without bytes. An export also names those that clients have first written since. They
 * are left out, so that every scan finds the same.
 */
export async function* outlinesOf(read: ReadOutline, epr: EpochRange, dkeys?: readonly Uint8Array[]): AsyncGenerator<DkeyOutline> {
  let object: readonly VosMark[] = [];
  let last: OutlineBuilder | undefined;
  let anchor: Uint8Array | undefined;
  do {
    const part = await read({ epr, isOutline: true, ...(dkeys && { dkeys }), ...(anchor && { anchor }) });
    for (const row of vosHistoryRows(part)) {
      if (row.kind === 'object') object = row.marks;
      else if (row.kind === 'dkey' && (!last || Buffer.compare(last.key, row.key) !== 0)) {
        if (last?.entries) yield last.outline;
        last = new OutlineBuilder(Uint8Array.from(row.key), object);
      }
      last?.add(row);
    }
    anchor = part.next;
  } while (anchor);
  if (last?.entries) yield last.outline;
}

type Marks = Map<Epoch, VosMark>;

interface Akey {
  readonly key: Uint8Array;
  readonly type: IodType;
  readonly marks: Marks;
  readonly versions: VosVersion[];
}

/** Keys come again in each further part, and in each range of epochs that is reconstructed on its own. */
class OutlineBuilder {
  entries = 0;
  private readonly marks: Marks = new Map();
  private readonly akeys = new Map<string, Akey>();
  private akey: Akey | undefined;

  constructor(
    readonly key: Uint8Array,
    private readonly object: readonly VosMark[],
  ) {}

  get outline(): DkeyOutline {
    const { key, object } = this;
    if (this.entries > ENTRIES_MAX) return { key, history: undefined };
    const akeys = [...this.akeys.values()].map((akey) => ({ ...akey, marks: [...akey.marks.values()] }));
    return { key, history: { object, dkey: [...this.marks.values()], akeys } };
  }

  add(row: VosHistoryRow): void {
    if (this.entries > ENTRIES_MAX) return;
    if (row.kind === 'dkey') this.mark(this.marks, row.marks);
    else if (row.kind === 'akey') {
      const name = nameOf(row.key);
      this.akey = this.akeys.get(name) ?? { key: row.key, type: row.type, marks: new Map(), versions: [] };
      this.akeys.set(name, this.akey);
      this.mark(this.akey.marks, row.marks);
    } else if (row.kind === 'value') {
      this.akey?.versions.push(row.version);
      this.entries++;
    }
  }

  private mark(marks: Marks, more: readonly VosMark[]): void {
    const { size } = marks;
    for (const mark of more) marks.set(mark.epoch, mark);
    this.entries += marks.size - size;
  }
}
