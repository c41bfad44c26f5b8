import type { Field, Member } from './field.js';
import { compileReader } from './read_code.js';
import { compileWriter } from './write_code.js';

/**
 * Generates one function that writes a whole message and one that reads it. Each message type thus has call sites and object shapes of its
 * own. The names were checked when the fields were declared.
 */
export function compileStruct<T>(fields: Readonly<Record<string, unknown>>): Field<T> {
  const members = Object.entries(fields as Readonly<Record<string, Field<unknown>>>).map(([name, { type }]): Member => [name, type]);
  return { write: compileWriter(members, fields), read: compileReader(members, fields) };
}
