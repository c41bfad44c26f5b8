import { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import type { Field, Struct } from '../api/table.js';

/** An array of numbers is of 64-bit elements. Text is cut so that a zero follows. */
type FieldValue = number | bigint | string | Uint8Array | readonly (number | bigint)[];

export type StructValues<S extends Struct> = { readonly [Name in keyof S['fields']]?: FieldValue | undefined };

/** Reads and writes the fields of a C structure in place. */
export class StructView<S extends Struct> {
  constructor(
    private readonly layout: S,
    readonly bytes: Buffer = Buffer.allocUnsafe(layout.size).fill(0),
  ) {
    if (bytes.length < layout.size) throw new DaosError('INVAL', 'a structure is missing');
  }

  bigint(name: keyof S['fields']): bigint {
    const field = this.field(name);
    return field.length === 8 ? field.readBigUInt64LE() : BigInt(field.readUIntLE(0, field.length));
  }

  number(name: keyof S['fields']): number {
    return Number(this.bigint(name));
  }

  text(name: keyof S['fields']): string {
    const field = this.field(name);
    const end = field.indexOf(0);
    return field.toString('utf8', 0, end < 0 ? field.length : end);
  }

  set(values: StructValues<S>): this {
    const { bytes, layout } = this;
    const view = new DataView(bytes.buffer, bytes.byteOffset, layout.size);
    for (const name in values) {
      const value: FieldValue | undefined = values[name];
      const [, offset, size] = layout.fields[name] as Field;
      if (typeof value === 'number' || typeof value === 'bigint') writeInteger(view, offset, size, BigInt(value));
      else if (typeof value === 'string')
        this.field(name)
          .fill(0)
          .write(value, 0, size - 1);
      else if (value instanceof Uint8Array) this.field(name).set(value);
      else if (value) writeWords(view, offset, size, value);
    }
    return this;
  }

  private field(name: keyof S['fields']): Buffer {
    const [, offset, size] = this.layout.fields[name as string] as Field;
    return this.bytes.subarray(offset, offset + size);
  }
}

/** A structure whose other fields are zero. */
export function structBytes<S extends Struct>(layout: S, values: StructValues<S>): Buffer {
  return new StructView(layout).set(values).bytes;
}

/** Keeps the lower `size` bytes. */
function writeInteger(view: DataView, at: number, size: number, value: bigint): void {
  if (size === 8) view.setBigUint64(at, value, true);
  else for (let i = 0, word = Number(BigInt.asUintN(32, value)); i < size; i++) view.setUint8(at + i, word >>> (8 * i));
}

function writeWords(view: DataView, at: number, size: number, words: readonly (number | bigint)[]): void {
  assert(8 * words.length <= size, 'an array fits its field');
  for (let i = 0; i < words.length; i++) view.setBigUint64(at + 8 * i, BigInt(words[i] as bigint), true);
}
