import type { BodyWriter } from './body_writer.js';
import type { FieldType, Member } from './field.js';
import { uuidPut } from './uuid_codec.js';

/** The longest encoding of a value of fixed size: a UUID or an object ID. One fits at every position up to `last`. */
const FIXED_BYTES_MAX = 18;
const LOAD = `({ buf, view, pos } = out); last = buf.length - ${FIXED_BYTES_MAX};`;
const ROOM = `if (pos > last) ${call(`out.ensure(${FIXED_BYTES_MAX})`)}`;

type Write<T> = (out: BodyWriter, value: T) => void;

/**
 * The statements that write one value or header, given the variable that holds it. They keep the slab and the position in variables.
 * The encodings that object I/O consists of are defined here and nowhere else; the wider ones are methods of `BodyWriter`.
 */
const STATEMENTS = {
  nil: () => `${ROOM} buf[pos++] = 0xc0;`,
  bool: (value) => `${ROOM} buf[pos++] = ${value} ? 0xc3 : 0xc2;`,
  u32: (value) => integer(value, 'wideU32'),
  int: (value) => integer(value, 'wideInt'),
  u64: (value) => `if (${value} < 0n || ${value} > 0xffffffffffffffffn) out.refuse(${value}, 'a u64');
    ${ROOM} buf[pos] = 0xcf; view.setBigUint64(pos + 1, ${value}); pos += 9;`,
  str: (value) => call(`out.str(${value})`),
  bytes: (value) => `if (!(${value} instanceof Uint8Array)) out.refuse(${value}, 'a byte string');
    ${binHeader(`${value}.length`)} buf.set(${value}, pos); pos += ${value}.length;`,
  uuid: (value) => `${binHeader('16')} uuidPut(view, pos, ${value}); pos += 16;`,
  oid: (value) => `${binHeader('16')} view.setBigUint64(pos, ${value}.hi); view.setBigUint64(pos + 8, ${value}.lo); pos += 16;`,
  arrayHeader: (count) => `${ROOM} if (${count} < 16) buf[pos++] = 0x90 | ${count}; else ${call(`out.wideHeader(0xdc, ${count})`)}`,
  binHeader,
} satisfies Record<string, (value: string) => string>;

const compiled = new Map<string, Write<unknown>>();

/** One of the statements as a function, for fields that a program defines itself. */
export function writerOf(name: keyof typeof STATEMENTS): Write<unknown> {
  let write = compiled.get(name);
  if (!write) compiled.set(name, (write = compile(STATEMENTS[name]('value'), {})));
  return write;
}

/** One function for a whole message, nested arrays and structs included. `fields` has the members without a type. */
export function compileWriter<T>(members: readonly Member[], fields: object): Write<T> {
  let variables = 0;
  const struct = (members: readonly Member[], value: string): string => {
    const writes = members.map(([name, type]) =>
      type ? write(type, `${value}.${name}`) : call(`fields.${name}.write(out, ${value}.${name})`),
    );
    return `${STATEMENTS.arrayHeader(`${members.length}`)} ${writes.join('\n')}`;
  };
  const write = (type: FieldType, expression: string): string => {
    const value = `v${variables++}`;
    const declare = `const ${value} = ${expression};`;
    if (type.kind === 'struct') return `${declare} ${struct(type.members, value)}`;
    if (!('of' in type)) return `${declare} ${STATEMENTS[type.kind](value)}`;
    if (type.kind === 'nullable') return `${declare} if (${value} === undefined) { ${STATEMENTS.nil()} } else { ${write(type.of, value)} }`;
    const i = `v${variables++}`;
    return `${declare} ${STATEMENTS.arrayHeader(`${value}.length`)}
      for (let ${i} = 0; ${i} < ${value}.length; ${i}++) { ${write(type.of, `${value}[${i}]`)} }`;
  };
  return compile(struct(members, 'value'), fields);
}

function compile<T>(statements: string, fields: object): Write<T> {
  const source = `'use strict'; return function write(out, value) { let buf, view, pos, last; ${LOAD} ${statements} out.pos = pos; };`;
  return new Function('fields', 'uuidPut', source)(fields, uuidPut) as Write<T>;
}

/** A statement that writes through the writer, which may change its slab. */
function call(expression: string): string {
  return `{ out.pos = pos; ${expression}; ${LOAD} }`;
}

function integer(value: string, wide: keyof BodyWriter): string {
  return `${ROOM} if (typeof ${value} === 'number' && (${value} & 0x7f) === ${value}) buf[pos++] = ${value};
    else { out.pos = pos; out.${wide}(${value}); pos = out.pos; }`;
}

/** Also makes room for the bytes. */
function binHeader(length: string): string {
  return `if (pos + ${length} > last) ${call(`out.ensure(${length} + ${FIXED_BYTES_MAX})`)}
    if (${length} < 0x100) { buf[pos++] = 0xc4; buf[pos++] = ${length}; } else { out.pos = pos; out.wideHeader(0xc5, ${length}); pos = out.pos; }`;
}
