import type { KvsTable } from './kvs_table.js';

/** Changes over another table, visible to reads through this one; the other one gets them on `write`. */
export class StagedTable implements KvsTable {
  /** Row key as latin1 text -> new value, undefined for a removed row. */
  private readonly changes = new Map<string, Uint8Array | undefined>();
  /** The keys of `changes` in byte order. */
  private readonly keys: string[] = [];
  /** By the start of a range: the changes hide all rows below up to this key. A queue would otherwise read its removed head each time. */
  private readonly hiddenUpTo = new Map<string, string>();

  constructor(private readonly base: KvsTable) {}

  get(row: Uint8Array): Uint8Array | undefined {
    if (this.changes.size === 0) return this.base.get(row);
    const text = latin1(row);
    return this.changes.has(text) ? this.changes.get(text) : this.base.get(row);
  }

  range(start: Uint8Array, end: Uint8Array, limit: number, reverse = false): { key: Uint8Array; value: Uint8Array }[] {
    const changed = this.changedKeys(latin1(start), latin1(end), reverse);
    if (changed.length === 0) return this.base.range(start, end, limit, reverse);
    const found: { key: Uint8Array; value: Uint8Array }[] = [];
    const from = latin1(start);
    const hidden = reverse ? undefined : this.hiddenUpTo.get(from);
    const below = this.baseRows(hidden !== undefined && hidden < latin1(end) ? Buffer.from(hidden, 'latin1') : start, end, limit, reverse);
    let row = below.next().value;
    for (let i = 0; found.length < limit;) {
      const own = changed[i];
      const other = row?.text;
      if (own === undefined && other === undefined) break;
      if (own !== undefined && (other === undefined || own === other || own < other !== reverse)) {
        const value = this.changes.get(own);
        if (value) found.push({ key: Buffer.from(own, 'latin1'), value });
        if (own === other && found.length === 0 && !reverse) this.hiddenUpTo.set(from, own);
        if (own === other) row = below.next().value;
        i++;
      } else {
        if (row) found.push({ key: row.key, value: row.value });
        row = below.next().value;
      }
    }
    return found;
  }

  put(row: Uint8Array, value: Uint8Array): void {
    this.change(latin1(row), value);
  }

  remove(row: Uint8Array): void {
    this.change(latin1(row), undefined);
  }

  /** Hands the changes to the table below; `discard` forgets them here. `onChange` precedes each. */
  write(onChange?: (row: Uint8Array, before: Uint8Array | undefined, after: Uint8Array | undefined) => void): void {
    for (const text of this.keys) {
      const row = Buffer.from(text, 'latin1');
      const value = this.changes.get(text);
      onChange?.(row, this.base.get(row), value);
      if (value) this.base.put(row, value);
      else this.base.remove(row);
    }
  }

  discard(): void {
    this.changes.clear();
    this.hiddenUpTo.clear();
    this.keys.length = 0;
  }

  private change(text: string, value: Uint8Array | undefined): void {
    if (!this.changes.has(text)) this.keys.splice(this.placeOf(text), 0, text);
    this.changes.set(text, value);
  }

  /** Number of keys before this one. */
  private placeOf(text: string): number {
    let low = 0;
    for (let high = this.keys.length; low < high;) {
      const middle = (low + high) >>> 1;
      if ((this.keys[middle] ?? '') < text) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private changedKeys(from: string, to: string, reverse: boolean): string[] {
    const keys = this.keys.slice(this.placeOf(from), this.placeOf(to));
    return reverse ? keys.reverse() : keys;
  }

  /** Rows of the table below, read as they are asked for: changes may hide any number of them. */
  private *baseRows(
    start: Uint8Array,
    end: Uint8Array,
    limit: number,
    reverse: boolean,
  ): Generator<{ key: Uint8Array; value: Uint8Array; text: string }, undefined> {
    for (let [from, to] = [start, end]; ;) {
      const rows = this.base.range(from, to, limit, reverse);
      for (const { key, value } of rows) yield { key, value, text: latin1(key) };
      const last = rows.at(-1)?.key;
      if (!last || rows.length < limit) return undefined;
      if (reverse) to = last;
      else from = Buffer.concat([last, Buffer.of(0)]);
    }
  }
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
}
