import type { FieldType, Member } from './field.js';

/** The longest encoding of a value of fixed size: a UUID or an object ID. One fits at every position up to `last`. */
const FIXED_BYTES_MAX = 18;
const LOAD = `({ buf, view, pos } = out); last = buf.length - ${FIXED_BYTES_MAX};`;

/** Generates the body of a function that writes `value` to `out`, a `BodyWriter`. It keeps the slab and the position in variables. */
export class WriteCode {
  private variables = 0;

  message(members: readonly Member[]): string {
    return `let buf, view, pos, last; ${LOAD} ${this.struct(members, 'value')} out.pos = pos;`;
  }

  private struct(members: readonly Member[], value: string): string {
    const writes = members.map(([name, type]) =>
      type ? this.write(type, `${value}.${name}`) : call(`fields.${name}.write(out, ${value}.${name})`),
    );
    return `${arrayHeader(`${members.length}`)} ${writes.join('\n')}`;
  }

  private write(type: FieldType, expression: string): string {
    const value = this.variable();
    return `const ${value} = ${expression}; ${this.writeVariable(type, value)}`;
  }

  private writeVariable(type: FieldType, value: string): string {
    const byWriter = call(`out.${type.kind}(${value})`);
    switch (type.kind) {
      case 'u32':
      case 'int':
        return `if (pos <= last && typeof ${value} === 'number' && (${value} & 0x7f) === ${value}) buf[pos++] = ${value}; else ${byWriter}`;
      case 'u64':
        return `if (pos <= last && ${value} >= 0n && ${value} <= 0xffffffffffffffffn) {
          buf[pos] = 0xcf; view.setBigUint64(pos + 1, ${value}); pos += 9; } else ${byWriter}`;
      case 'uuid':
        return sixteenBytes(`uuidPut(view, pos + 2, ${value});`);
      case 'oid':
        return sixteenBytes(`view.setBigUint64(pos + 2, ${value}.hi); view.setBigUint64(pos + 10, ${value}.lo);`);
      case 'bytes':
        return `if (${value} instanceof Uint8Array && ${value}.length < 0x100 && pos + ${value}.length <= last) {
          buf[pos] = 0xc4; buf[pos + 1] = ${value}.length; buf.set(${value}, pos + 2); pos += 2 + ${value}.length; } else ${byWriter}`;
      case 'nullable':
        return `if (${value} !== undefined) { ${this.writeVariable(type.of, value)} } else if (pos <= last) buf[pos++] = 0xc0; else ${call('out.nil()')}`;
      case 'array': {
        const i = this.variable();
        return `${arrayHeader(`${value}.length`)} for (let ${i} = 0; ${i} < ${value}.length; ${i}++) { ${this.write(type.of, `${value}[${i}]`)} }`;
      }
      case 'struct':
        return this.struct(type.members, value);
      case 'bool':
      case 'str':
        return byWriter;
    }
  }

  private variable(): string {
    return `v${this.variables++}`;
  }
}

/** A statement that writes through the writer, which may change its slab. */
function call(expression: string): string {
  return `{ out.pos = pos; ${expression}; ${LOAD} }`;
}

function arrayHeader(count: string): string {
  return `if (pos <= last && ${count} < 16) buf[pos++] = 0x90 | ${count}; else ${call(`out.arrayHeader(${count})`)}`;
}

function sixteenBytes(fill: string): string {
  return `if (pos > last) ${call(`out.ensure(${FIXED_BYTES_MAX})`)} view.setUint16(pos, 0xc410); ${fill} pos += ${FIXED_BYTES_MAX};`;
}
