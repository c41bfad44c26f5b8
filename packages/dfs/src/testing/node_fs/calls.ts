import { constants } from 'node:fs';
import { pathToFileURL } from 'node:url';

import type { Random } from '@daos/gurt';

/** One call of `node:fs/promises`, or with `slot` of the file handle kept there. An `open` with a slot fills it. */
export interface Call {
  readonly name: string;
  readonly args: readonly unknown[];
  readonly slot?: number;
}

export const HANDLE_SLOTS = 3;
export const NOT_UTF8 = Buffer.from([0x63, 0xe9]);

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_DIRECTORY, O_NOFOLLOW } = constants;
const NAMES = ['a', 'b', 'c', 'ü'];
const FLAGS = [
  ...['r', 'r+', 'r+', 'rs+', 'w', 'w+', 'w+', 'wx', 'xw+', 'a', 'a+', 'ax', 'as+', undefined],
  ...[O_WRONLY | O_TRUNC | O_NOFOLLOW, O_RDWR | O_CREAT, O_RDWR | O_CREAT | O_NOFOLLOW, O_RDONLY | O_CREAT, O_RDONLY | O_TRUNC],
  ...[O_DIRECTORY, O_DIRECTORY | O_NOFOLLOW, O_RDWR | O_EXCL, O_WRONLY | O_APPEND],
];
const CP_SWITCHES = ['force', 'errorOnExist', 'dereference', 'verbatimSymlinks', 'preserveTimestamps'];

/** Generates calls on a few names below `root`, so that they collide. About one argument in 25 is invalid. */
export class CallGenerator {
  private readonly isRoot = process.geteuid?.() === 0;

  constructor(
    private readonly random: Random,
    private readonly root: string,
    /** The current entries, relative to `root`. */
    private readonly existing: () => readonly { path: string; isFile: boolean }[],
  ) {}

  next(): Call {
    if (this.chance(4)) {
      const [name, args] = this.pick(this.handleCalls);
      return { name, args: args(), slot: this.random.below(HANDLE_SLOTS) };
    }
    const [name, args] = this.pick(this.pathCalls);
    return { name, args: args(), ...(name === 'open' && { slot: this.random.below(HANDLE_SLOTS) }) };
  }

  private readonly pathCalls = table({
    'open open open open': () => [this.path(), this.flags(), this.optional(this.mode())],
    'writeFile writeFile writeFile appendFile': () => [this.path(), this.data(), this.writeOptions()],
    'readFile readFile': () => [this.path(), this.chance(2) ? this.encoding() : { flag: this.flags(), signal: this.signal() }],
    'mkdir mkdir mkdir': () => [
      this.path(),
      this.pick([undefined, this.mode(), { recursive: this.flag(true), mode: this.optional(this.mode()) }]),
    ],
    'symlink symlink symlink': () => [this.target(), this.path()],
    'rename rename link': () => [this.path(), this.path()],
    copyFile: () => [this.path(), this.path(), this.orInvalid(this.pick([undefined, 0, 1, 2]), [8, -1, '1'])],
    'cp cp cp': () => [this.path(), this.path(), this.copyOptions()],
    rm: () => [this.path(), this.orInvalid({ recursive: this.flag(), force: this.flag() }, [null, 'x', { maxRetries: -1 }])],
    'unlink rmdir': () => [this.path()],
    'stat lstat': () => [this.path(), this.optional({ bigint: this.chance(2) })],
    statfs: () => [this.path()],
    'readlink realpath': () => [this.path(), this.chance(3) ? 'buffer' : this.encoding()],
    readdir: () => [
      this.path(),
      this.chance(3) ? this.pick(['buffer', 'hex']) : { withFileTypes: this.chance(2), recursive: this.chance(2) },
    ],
    opendir: () => [this.path(), this.optional({ recursive: this.chance(2) })],
    mkdtemp: () => [this.path()],
    truncate: () => [this.path(), this.length()],
    access: () => [this.path(), this.orInvalid(this.optional(this.random.below(8)), [8, -1, 'r'])],
    chmod: () => [this.path(), this.mode()],
    'chown lchown': () => [this.path(), ...this.owner()],
    'utimes lutimes': () => [this.path(), this.time(), this.time()],
  });

  private readonly handleCalls = table({
    'read read': () => this.range(Buffer.alloc(8, '-')),
    'write write': () => (this.chance(2) ? this.range(Buffer.from('ABCDEFGH')) : [this.orInvalid('text', [5, null, {}]), this.position()]),
    'readv writev': () => [this.orInvalid([Buffer.from('123'), Buffer.from('4567')], ['x', ['x']]), this.position()],
    readFile: () => [this.encoding()],
    'writeFile appendFile': () => [this.data()],
    'stat stat': () => [this.optional({ bigint: this.chance(2) })],
    truncate: () => [this.length()],
    chmod: () => [this.mode()],
    chown: () => this.owner(),
    utimes: () => [this.time(), this.time()],
    'sync datasync close': () => [],
  });

  private path(): unknown {
    const text = `${this.root}/${this.relativePath()}`;
    if (this.chance(60)) return Buffer.concat([Buffer.from(`${this.root}/`), NOT_UTF8]);
    const form = this.chance(8) ? this.pick([Buffer.from(text), text.endsWith('..') ? text : pathToFileURL(text)]) : text;
    return this.orInvalid(form, ['', '', `${text}\0`, 7n, null, undefined, new URL('data:,x'), `${this.root}/${'n'.repeat(256)}`]);
  }

  private relativePath(): string {
    const name = this.pick(NAMES);
    const known = this.existing();
    if (known.length === 0 || this.chance(5)) return name;
    const { path, isFile } = this.pick(known);
    if (this.chance(6)) return path + this.pick(['/', '/', '//', '/.', '/..', `/../${name}`, `/./${name}/`, `/a/${name}`, `/${name}`]);
    return isFile || this.chance(2) ? path : `${path}/${name}`;
  }

  private target(): unknown {
    const target = this.pick([
      this.pick(NAMES),
      this.pick(NAMES),
      this.relativePath(),
      `../${this.pick(NAMES)}`,
      `${this.root}/${this.relativePath()}`,
    ]);
    return this.orInvalid(target, ['', NOT_UTF8, NOT_UTF8, 'a\0', 5]);
  }

  private data(): unknown {
    const text = 'abcdef0123456789'.slice(this.random.below(17));
    const data = this.pick([text, text, Buffer.from(text), new Uint16Array([0x4142, 0x4344]), [text, Buffer.from('!')]]);
    return this.orInvalid(data, [undefined, null, 5, { a: 1 }]);
  }

  private writeOptions(): unknown {
    if (this.chance(2)) return this.encoding();
    const flush = this.orInvalid(this.optional(true), ['yes']);
    return { flag: this.optional(this.flags()), mode: this.optional(this.mode()), encoding: this.encoding(), signal: this.signal(), flush };
  }

  private copyOptions(): unknown {
    const switches = CP_SWITCHES.filter(() => this.chance(4)).map((name) => [name, this.flag(name !== 'force')]);
    const filter = this.chance(5) ? (source: string) => !source.endsWith('b') : undefined;
    return this.orInvalid({ recursive: !this.chance(5), filter, ...Object.fromEntries(switches) }, [null, { filter: 1 }, { mode: 9 }]);
  }

  private range(buffer: Buffer): unknown[] {
    const offset = this.orInvalid(this.random.below(4), [-1, 9, 0.5, 'x']);
    const length = this.orInvalid(this.optional(this.random.below(5)), [-1, 9]);
    const position = this.position();
    return this.pick([[buffer], [buffer, offset, length, position], [buffer, { offset, length, position }]]);
  }

  /** The library does not enforce permission bits, so an ordinary user keeps all of the owner's, and no set-id bit that a write clears. */
  private mode(): unknown {
    const modes = this.isRoot ? [0o600, 0o666, 0o444, 0o777, 0o2775, 0o6755, 0o1777, '640'] : [0o700, 0o777, 0o755, 0o1777, '750'];
    return this.orInvalid(this.pick(modes), [-1, 1.5, 'rwx', 2 ** 32, true]);
  }

  private owner(): unknown[] {
    const ids = (own: number | undefined): unknown[] => (this.isRoot ? [-1, 0, 1001, 1002] : [-1, own]);
    return [process.geteuid?.(), process.getegid?.()].map((own) => this.orInvalid(this.pick(ids(own)), [-2, 0.5, '0', undefined]));
  }

  /** Fractions that are exact in binary: releases of libuv round differently. */
  private time(): unknown {
    return this.orInvalid(this.pick([0, 1e9 + 0.5, '86400', new Date(1_234_567_890_250)]), [NaN, Infinity, 'noon', null, 1n]);
  }

  private flags(): unknown {
    return this.orInvalid(this.pick(FLAGS), ['rx', 'ws', 'z', 0.5, {}]);
  }

  private encoding(): unknown {
    return this.orInvalid(this.pick([undefined, undefined, null, 'utf8', 'latin1', 'hex']), ['klingon', 'utf-9']);
  }

  private signal(): unknown {
    return this.orInvalid(this.optional(new AbortController().signal), [AbortSignal.abort(), AbortSignal.abort(), 'stop']);
  }

  private length(): unknown {
    return this.orInvalid(this.optional(this.random.below(24) - 2), ['', '3', 1.5, null, 3n]);
  }

  private position(): unknown {
    return this.pick([undefined, null, -1, this.random.below(20), this.random.below(20)]);
  }

  private flag(value = this.chance(2)): unknown {
    return this.orInvalid(value, [1, 'true', null]);
  }

  private optional(value: unknown): unknown {
    return this.chance(2) ? value : undefined;
  }

  private orInvalid(valid: unknown, invalid: readonly unknown[]): unknown {
    return this.chance(25) ? this.pick(invalid) : valid;
  }

  private chance(oneIn: number): boolean {
    return this.random.below(oneIn) === 0;
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)] as T;
  }
}

/** A key lists the functions that take such arguments; one that is repeated is more likely. */
function table(generators: Record<string, () => unknown[]>): (readonly [string, () => unknown[]])[] {
  return Object.entries(generators).flatMap(([names, args]) => names.split(' ').map((name) => [name, args] as const));
}
