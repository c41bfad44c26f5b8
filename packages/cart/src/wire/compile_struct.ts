import type { BodyReader } from './body_reader.js';
import type { BodyWriter } from './body_writer.js';
import type { Field, FieldType } from './field.js';

/**
 * Generates one function that writes a whole message, nested arrays and structs included, and one that reads it. Each message type thus has
 * call sites and object shapes of its own, and knows no encoding: it calls one method of `BodyWriter` or `BodyReader` per value. The names
 * were checked when the fields were declared.
 */
export function compileStruct<T>(fields: Readonly<Record<string, unknown>>): Field<T> {
  const members = Object.entries(fields as Readonly<Record<string, Field<unknown>>>);
  const code = new Code();
  const writes = members.map(([name, { type }]) =>
    type ? code.write(type, `value.${name}`) : `fields.${name}.write(out, value.${name});`,
  );
  const reads = members.map(([name, { type }]) => [name, type ?? `fields.${name}.read(reader)`] as const);
  const source = `'use strict';
return {
  write(out, value) { out.arrayHeader(${members.length}); ${writes.join('\n')} },
  read(reader) { let result; ${code.object(reads, 'result')} return result; },
};`;
  return new Function('fields', source)(fields) as Field<T>;
}

/** Statements, with variables that are unique in their function. */
class Code {
  private variables = 0;

  /** Writes the value of an expression. */
  write(type: FieldType, value: string): string {
    const own = this.variable();
    switch (type.kind) {
      case 'nullable':
        return `const ${own} = ${value}; if (${own} === undefined) out.nil(); else { ${this.write(type.of, own)} }`;
      case 'array': {
        const i = this.variable();
        const loop = `for (let ${i} = 0; ${i} < ${own}.length; ${i}++) { ${this.write(type.of, `${own}[${i}]`)} }`;
        return `const ${own} = ${value}; out.arrayHeader(${own}.length); ${loop}`;
      }
      case 'struct': {
        const members = type.members.map(([name, member]) => this.write(member, `${own}.${name}`));
        return `const ${own} = ${value}; out.arrayHeader(${members.length}); ${members.join('\n')}`;
      }
      default:
        return `out.${type.kind satisfies keyof BodyWriter}(${value});`;
    }
  }

  /** Reads a struct into a variable. A member without a type is read by an expression. */
  object(members: readonly (readonly [name: string, type: FieldType | string])[], into: string): string {
    const named = members.map(([name, type]) => ({ name, type, own: this.variable() }));
    const reads = named.map(({ type, own }) => `let ${own}; ${typeof type === 'string' ? `${own} = ${type};` : this.read(type, own)}`);
    const literal = named.map(({ name, own }) => `${name}: ${own}`).join(', ');
    return `reader.expectArray(${members.length}); ${reads.join('\n')} ${into} = { ${literal} };`;
  }

  private read(type: FieldType, into: string): string {
    switch (type.kind) {
      case 'bytes':
        return `${into} = reader.${(type.isInterned ? 'copiedBytes' : 'bytes') satisfies keyof BodyReader}();`;
      case 'nullable':
        return `if (!reader.skipNil()) { ${this.read(type.of, into)} }`;
      case 'array': {
        const [i, element] = [this.variable(), this.variable()];
        const body = `let ${element}; ${this.read(type.of, element)} ${into}[${i}] = ${element};`;
        return `${into} = new Array(reader.arrayLength()); for (let ${i} = 0; ${i} < ${into}.length; ${i}++) { ${body} }`;
      }
      case 'struct':
        return this.object(type.members, into);
      default:
        return `${into} = reader.${type.kind satisfies keyof BodyReader}();`;
    }
  }

  private variable(): string {
    return `v${this.variables++}`;
  }
}
