import { internedBytes } from '@daos/gurt';

import type { BodyReader } from './body_reader.js';
import type { FieldType, Member } from './field.js';
import { uuidAt } from './uuid_codec.js';

type Read<T> = (reader: BodyReader) => T;

/**
 * The statements that read one value or header into a variable. They keep the position in a variable. The encodings that object I/O
 * consists of are defined here and nowhere else; the wider ones are methods of `BodyReader`.
 */
const STATEMENTS = {
  isNil: (into) => `if ((${into} = pos < end && buf[pos] === 0xc0)) pos++;`,
  bool: (into) => call(`${into} = reader.bool()`),
  u32: (into) => integer(into, 'wideU32'),
  int: (into) => integer(into, 'wideInt'),
  u64: (into) => `if (end - pos >= 9 && buf[pos] === 0xcf) { ${into} = view.getBigUint64(pos + 1); pos += 9; }
    else ${call(`${into} = BigInt(reader.u32())`)}`,
  str: (into) => call(`${into} = reader.str()`),
  bytes: (into) => `${binLength('at')} ${call(`${into} = reader.take(at)`)}`,
  interned: (into) => `${binLength('at')} ${into} = internedBytes(buf, pos, at); pos += at;`,
  uuid: (into) => `${binLength('at')} ${expect(16, 'bytes')} ${into} = uuidAt(view, pos); pos += 16;`,
  oid: (into) => `${binLength('at')} ${expect(16, 'bytes')}
    ${into} = { hi: view.getBigUint64(pos), lo: view.getBigUint64(pos + 8) }; pos += 16;`,
  arrayLength: (into) => `if (pos < end && (${into} = buf[pos] ^ 0x90) < 16) pos++; else ${call(`${into} = reader.wideArrayLength()`)}
    if (${into} > end - pos) reader.refuseLength('array');`,
  binLength,
} satisfies Record<string, (into: string) => string>;

const compiled = new Map<string, Read<unknown>>();

/** One of the statements as a function, for fields that a program defines itself. */
export function readerOf<T>(name: keyof typeof STATEMENTS): Read<T> {
  let read = compiled.get(name);
  if (!read) compiled.set(name, (read = compile(STATEMENTS[name]('result'), {})));
  return read as Read<T>;
}

/** One function for a whole message, nested arrays and structs included. `fields` has the members without a type. */
export function compileReader<T>(members: readonly Member[], fields: object): Read<T> {
  let variables = 0;
  const struct = (members: readonly Member[], into: string): string => {
    const named = members.map(([name, type]) => ({ name, type, own: `v${variables++}` }));
    const reads = named.map(
      ({ name, type, own }) => `let ${own}; ${type ? read(type, own) : call(`${own} = fields.${name}.read(reader)`)}`,
    );
    return `${STATEMENTS.arrayLength('at')} ${expect(members.length, 'fields')} ${reads.join('\n')}
      ${into} = { ${named.map(({ name, own }) => `${name}: ${own}`).join(', ')} };`;
  };
  const read = (type: FieldType, into: string): string => {
    if (type.kind === 'struct') return struct(type.members, into);
    if (type.kind === 'bytes' && type.isInterned) return STATEMENTS.interned(into);
    if (!('of' in type)) return STATEMENTS[type.kind](into);
    if (type.kind === 'nullable') return `${STATEMENTS.isNil('at')} else { ${read(type.of, into)} }`;
    const [i, element] = [`v${variables++}`, `v${variables++}`];
    return `${STATEMENTS.arrayLength('at')} ${into} = new Array(at);
      for (let ${i} = 0; ${i} < ${into}.length; ${i}++) { let ${element}; ${read(type.of, element)} ${into}[${i}] = ${element}; }`;
  };
  return compile(struct(members, 'result'), fields);
}

function compile<T>(statements: string, fields: object): Read<T> {
  const source = `'use strict'; return function read(reader) {
    const { buf, view, end } = reader; let { pos } = reader, at, result; ${statements} reader.pos = pos; return result; };`;
  return new Function('fields', 'uuidAt', 'internedBytes', source)(fields, uuidAt, internedBytes) as Read<T>;
}

/** A statement that moves the reader. */
function call(expression: string): string {
  return `{ reader.pos = pos; ${expression}; pos = reader.pos; }`;
}

function integer(into: string, wide: keyof BodyReader): string {
  return `if (pos < end && buf[pos] < 0x80) ${into} = buf[pos++]; else ${call(`${into} = reader.${wide}()`)}`;
}

function binLength(into: string): string {
  return `if (end - pos >= 2 && buf[pos] === 0xc4) { ${into} = buf[pos + 1]; pos += 2; } else ${call(`${into} = reader.wideBinLength()`)}
    if (${into} > end - pos) reader.refuseLength('string');`;
}

/** Checks the length in `at`. */
function expect(length: number, unit: string): string {
  return `if (at !== ${length}) reader.refuseCount(at, ${length}, '${unit}');`;
}
