import type { Epoch } from '@daos/common';

import type { DtxIdentity } from '../dtx/active_dtx.js';
import { PartWriter, partRowBytes, partRows, type AkeyRow, type CopiedLog, type DkeyRow, type VosShardPart } from './part.js';

/** Stands for the log of the object, beside the names of its dkeys. */
const OBJECT = Symbol('object');

/**
 * Carries transactions in doubt from the shards of an object over to one that is computed from them. The computation keeps dkeys and
 * epochs, and these identify what a transaction has written.
 */
export class VosDoubts {
  private readonly noted = new Map<string | typeof OBJECT, Map<Epoch, DtxIdentity>>();

  /** Takes a part that the computation reads. */
  note({ rows }: VosShardPart): void {
    let scope: string | typeof OBJECT = OBJECT;
    for (const row of partRows(rows)) {
      if (row.kind === 'object') scope = OBJECT;
      else if (row.kind === 'dkey') scope = nameOf(row);
      for (const dtx of row.doubts ?? []) {
        this.noted.set(scope, (this.noted.get(scope) ?? new Map<Epoch, DtxIdentity>()).set(dtx.epoch, dtx));
      }
    }
  }

  /** Returns a computed part in which the writes of the noted transactions are in doubt. */
  mark<Part extends VosShardPart>(part: Part): Part {
    if (this.noted.size === 0) return part;
    const pieces: Uint8Array[] = [];
    let dkey: DkeyRow | undefined;
    let akey: AkeyRow | undefined;
    for (const { row, bytes } of partRowBytes(part.rows)) {
      if (row.kind === 'object') dkey = undefined;
      else if (row.kind === 'dkey') dkey = row;
      else if (row.kind === 'akey') akey = row;
      const doubts = [...(this.noted.get(dkey ? nameOf(dkey) : OBJECT)?.values() ?? [])];
      const writer = new PartWriter();
      if (row.kind === 'value' && dkey && akey && doubts.some(({ epoch }) => epoch < row.record.epoch)) {
        // Only the first write has created the keys, and an abort of that must not hide this one.
        writer.doubts(doubts);
        writer.dkey(dkey.key, withCreation(dkey.log, row.record));
        writer.doubts(doubts);
        writer.akey(akey.key, akey.type, withCreation(akey.log, row.record));
      }
      writer.doubts(doubts);
      pieces.push(writer.end(), bytes);
    }
    return { ...part, rows: Buffer.concat(pieces) };
  }
}

function withCreation(log: CopiedLog, { epoch, minor }: { readonly epoch: Epoch; readonly minor: number }): CopiedLog {
  return { ...log, entries: [...log.entries, { epoch, owner: 0, updateMinor: minor, punchMinor: 0 }] };
}

function nameOf({ key }: DkeyRow): string {
  return Buffer.from(key).toString('latin1');
}
