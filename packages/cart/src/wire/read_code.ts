import type { FieldType, Member } from './field.js';

/** Generates the body of a function that reads a message from `reader`, a `BodyReader`. It keeps the position in a variable. */
export class ReadCode {
  private variables = 0;

  message(members: readonly Member[]): string {
    return `const { buf, view, end } = reader; let { pos } = reader, at, result; ${this.struct(members, 'result')} reader.pos = pos; return result;`;
  }

  private struct(members: readonly Member[], into: string): string {
    const count = members.length;
    const expect = call(`reader.expectArray(${count})`);
    const header = count < 16 ? `if (end - pos > ${count} && buf[pos] === ${0x90 | count}) pos++; else ${expect}` : expect;
    const named = members.map(([name, type]) => ({ name, type, own: this.variable() }));
    const reads = named.map(
      ({ name, type, own }) => `let ${own}; ${type ? this.read(type, own) : call(`${own} = fields.${name}.read(reader)`)}`,
    );
    return `${header} ${reads.join('\n')} ${into} = { ${named.map(({ name, own }) => `${name}: ${own}`).join(', ')} };`;
  }

  private read(type: FieldType, into: string): string {
    const byReader = call(`${into} = reader.${type.kind}()`);
    switch (type.kind) {
      case 'u32':
      case 'int':
        return `if (pos < end && buf[pos] < 0x80) ${into} = buf[pos++]; else ${byReader}`;
      case 'u64':
        return `if (end - pos >= 9 && buf[pos] === 0xcf) { ${into} = view.getBigUint64(pos + 1); pos += 9; } else ${byReader}`;
      case 'uuid':
        return `${SIXTEEN_BYTES} ${into} = uuidAt(view, at);`;
      case 'oid':
        return `${SIXTEEN_BYTES} ${into} = { hi: view.getBigUint64(at), lo: view.getBigUint64(at + 8) };`;
      case 'bytes':
        return `if (end - pos >= 2 && buf[pos] === 0xc4 && buf[pos + 1] <= end - pos - 2) { pos += 2; ${call(`${into} = reader.take(buf[pos - 1])`)} }
          else ${byReader}`;
      case 'nullable':
        return `if (pos < end && buf[pos] === 0xc0) pos++; else { ${this.read(type.of, into)} }`;
      case 'array': {
        const [i, element] = [this.variable(), this.variable()];
        return `if (pos < end && (at = buf[pos] ^ 0x90) < 16 && at < end - pos) pos++; else ${call('at = reader.arrayLength()')}
          ${into} = new Array(at);
          for (let ${i} = 0; ${i} < ${into}.length; ${i}++) { let ${element}; ${this.read(type.of, element)} ${into}[${i}] = ${element}; }`;
      }
      case 'struct':
        return this.struct(type.members, into);
      case 'bool':
      case 'str':
        return byReader;
    }
  }

  private variable(): string {
    return `v${this.variables++}`;
  }
}

/** A statement that moves the reader. */
function call(expression: string): string {
  return `{ reader.pos = pos; ${expression}; pos = reader.pos; }`;
}

/** Passes a byte string of that length, and leaves its start in `at`. */
const SIXTEEN_BYTES = `if (end - pos >= 18 && view.getUint16(pos) === 0xc410) { at = pos + 2; pos += 18; } else ${call('at = reader.fixedBytes(16)')}`;
