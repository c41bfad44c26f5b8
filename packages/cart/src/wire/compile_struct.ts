import type { Field, Member } from './field.js';
import { ReadCode } from './read_code.js';
import { uuidAt, uuidPut } from './uuid_codec.js';
import { WriteCode } from './write_code.js';

/**
 * Generates one function that writes a whole message, nested arrays and structs included, and one that reads it. Each message type thus has
 * call sites and object shapes of its own. The shortest encoding of each value is handled in place; all others, and all errors, are left to
 * `BodyWriter` and `BodyReader`. The names were checked when the fields were declared.
 */
export function compileStruct<T>(fields: Readonly<Record<string, unknown>>): Field<T> {
  const members = Object.entries(fields as Readonly<Record<string, Field<unknown>>>).map(([name, { type }]): Member => [name, type]);
  const source = `'use strict';
return {
  write(out, value) { ${new WriteCode().message(members)} },
  read(reader) { ${new ReadCode().message(members)} },
};`;
  return new Function('fields', 'uuidPut', 'uuidAt', source)(fields, uuidPut, uuidAt) as Field<T>;
}
