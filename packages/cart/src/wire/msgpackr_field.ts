import { isUtf8 } from 'node:buffer';

// This entry point does not load the optional native addon, so the workspace and the bundles run the same code.
import { Packr, RESET_BUFFER_MODE } from 'msgpackr/pack';

import { malformed, type BodyReader } from './body_reader.js';
import type { Field, FieldType } from './field.js';
import { scanValue } from './msgpack_subset.js';
import { fromPlain, toPlain, type Plain } from './plain_value.js';

const TAG_UINT64 = 0xcf;
const SIGN_BIT = 0x80;

const packr = new Packr({ useRecords: false, int64AsType: 'bigint' });

/** A field of `type` that msgpackr encodes and decodes. Its bytes are those of the field in `f` that has this type. */
export function msgpackrField<T>(type: FieldType): Field<T> {
  return {
    type,
    write: (out, value) => out.encoded(pack(toPlain(type, value), type)),
    read: (reader) => fromPlain(type, unpack(reader, type)) as T,
  };
}

/** The result is valid until the next call. */
function pack(plain: Plain, type: FieldType): Uint8Array {
  const bytes = packr.pack(plain, RESET_BUFFER_MODE);
  // msgpackr writes every bigint below 2^63 as int 64 and has no option for uint 64, the only wide form that `BodyReader.u64`, and so
  // every earlier release, accepts. For a value that is not negative the two differ in the tag alone.
  scanValue(bytes, type, {
    int64(start) {
      if ((bytes[start] as number) < SIGN_BIT) bytes[start - 1] = TAG_UINT64;
    },
  });
  return bytes;
}

/**
 * The bytes are untrusted, and msgpackr has no strict mode: it recurses without a limit, replaces invalid UTF-8, and evaluates extensions
 * that compile functions and regular expressions. So it sees only what has passed the scan.
 */
function unpack(reader: BodyReader, type: FieldType): Plain {
  const unread = reader.peek();
  let textCount = 0;
  let withBom: Map<number, string> | undefined;
  const length = scanValue(unread, type, {
    text(start, end) {
      const text = unread.subarray(start, end);
      if (!isUtf8(text)) throw malformed('text that is not UTF-8');
      if (text[0] === 0xef && text[1] === 0xbb && text[2] === 0xbf) (withBom ??= new Map()).set(textCount, Buffer.from(text).toString());
      textCount++;
    },
  });
  const plain = packr.unpack(reader.take(length)) as Plain;
  return withBom ? restoreTexts(plain, withBom) : plain;
}

/** msgpackr drops U+FEFF from the start of a long string, which would change a name. `texts`: by position among the strings of `root`. */
function restoreTexts(root: Plain, texts: ReadonlyMap<number, string>): Plain {
  let position = 0;
  const restore = (plain: Plain): Plain => {
    if (typeof plain === 'string') return texts.get(position++) ?? plain;
    return Array.isArray(plain) ? plain.map(restore) : plain;
  };
  return restore(root);
}
