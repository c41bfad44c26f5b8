import { lstatSync, readdirSync, type Stats } from 'node:fs';

import { physicalPath } from '@daos/dfs';
import { decodeByteText, encodeByteText, type Random } from '@daos/gurt';

import { IS_ROOT, MODES, NAMES, pick } from './coreutils_trees.js';

/** A path in the container, or in a directory of the host. For coreutils both are directories of the host. */
export interface Operand {
  readonly side: 'container' | 'host';
  readonly path: string;
}

/** The same command for both programs. */
export interface Command {
  readonly daos: readonly (string | Operand)[];
  readonly coreutils: readonly (string | Operand)[];
  readonly input?: string;
  readonly comparesOutput?: boolean;
}

const SYMBOLIC_MODES = ['u+s', 'g+s', 'g-s', '+t', 'go=', 'a+X', 'o=g', 'g=u,o-w', '+w', '00755', ...(IS_ROOT ? ['=r', 'u-x+w', '7'] : [])];
/** With a symbolic mode that names a set-ID bit, `mkdir` may leave out write permissions. */
const MKDIR_MODES = [...MODES.map((mode) => mode.toString(8)), 'go=', 'g=u,o-w', '00755'];
const OWNERS = ['1000', '1001:2000', ':2001', '0:0', 'root:'];

/** Draws commands that fit the present state of the trees below `root`, in which coreutils works. */
export class Commands {
  constructor(
    private readonly random: Random,
    private readonly root: string,
  ) {}

  /** Undefined when the draw has hit one of the deliberate differences, or would leave the trees. */
  next(): Command | undefined {
    const command = pick(this.random, [
      () => this.copy('put', 'host', 'container'),
      () => this.copy('put', 'host', 'container'),
      () => this.copy('get', 'container', 'host'),
      () => this.copy('copy', 'container', 'container'),
      () => this.same('mkdir', ...this.maybe('-p'), ...this.maybe('-m', pick(this.random, MKDIR_MODES)), ...this.operands('container')),
      () => this.same('mv', ...(this.random.below(6) === 0 ? ['-n'] : []), ...this.operands('container'), this.operand('container')),
      () => this.same('chmod', ...this.maybe('-R'), this.mode(), ...this.operands('container')),
      () => (IS_ROOT ? this.same('chown', ...this.maybe('-R'), pick(this.random, OWNERS), this.operand('container')) : undefined),
      () => this.remove(),
      () => this.stream(),
      () => this.read(),
    ])();
    return command?.coreutils.every((word) => typeof word === 'string' || this.staysInside(word)) ? command : undefined;
  }

  pathOf({ side, path }: Operand): string {
    return `${this.root}/${side}/${path}`;
  }

  private same(...words: (string | Operand)[]): Command {
    return { daos: words, coreutils: words };
  }

  private remove(): Command | undefined {
    const operands = this.operands('container');
    // `rm -r symlink/` empties the link's target before it fails; `daos fs` only fails.
    if (operands.some((operand) => operand.path.endsWith('/') && this.look(this.pathOf(operand), false)?.isSymbolicLink()))
      return undefined;
    return this.same('rm', ...this.maybe('-r'), ...this.maybe('-f'), ...operands);
  }

  private stream(): Command | undefined {
    const target = this.operand('container');
    if (this.look(this.pathOf(target), true)?.isFIFO()) return undefined;
    return { daos: ['put', '-', target], coreutils: ['tee', target], input: `text ${this.random.below(100)}` };
  }

  private read(): Command | undefined {
    const operand = this.operand('container');
    const found = this.look(this.pathOf(operand), true);
    const verb = pick(this.random, ['cat', 'ls', 'stat']);
    if (verb === 'cat' && found?.isFIFO()) return undefined;
    // `ls` stats a symlink's target, and fails for a loop.
    if (verb === 'ls' && !found && this.look(this.pathOf(operand), false)) return undefined;
    return { ...this.same(verb, operand), comparesOutput: verb === 'cat' || (verb === 'ls' && found?.isDirectory() === true) };
  }

  private copy(verb: 'put' | 'get' | 'copy', from: Operand['side'], to: Operand['side']): Command | undefined {
    const sources = verb === 'copy' ? [this.operand(from)] : this.operands(from);
    const target = this.operand(to);
    const preserves = verb === 'copy' || this.random.below(2) === 0;
    // Without -r, `cp` omits a directory and reads a FIFO.
    const isPlain = sources.every((source) => this.look(this.pathOf(source), true)?.isFile() ?? true);
    const isRecursive = verb === 'copy' || !isPlain || this.random.below(2) === 0;
    if (sources.some((source) => !this.isComparable(source, target, isRecursive))) return undefined;
    // `cp -p` also links two sources that lead to one file through symlinks.
    if (sources.length > 1 && preserves) return undefined;
    const coreutils = ['cp', ...(isRecursive ? ['-R'] : []), ...(preserves ? ['--preserve=all'] : []), ...sources, target];
    if (verb === 'copy') return { daos: [verb, '--preserve', '-s', ...sources, '-d', target], coreutils };
    return { daos: [verb, ...(isRecursive ? ['-r'] : []), ...(preserves ? ['-p'] : []), ...sources, target], coreutils };
  }

  /** False for the copies in which `daos fs` differs from `cp` on purpose. */
  private isComparable(source: Operand, target: Operand, isRecursive: boolean): boolean {
    const [from, to] = [this.pathOf(source), this.pathOf(target)];
    const name = source.path.replace(/\/+$/, '').split('/').at(-1)?.replace('..', '.');
    const inside = this.look(to, true)?.isDirectory() ? { ...target, path: `${target.path}/${name}` } : target;
    if (!this.staysInside(inside)) return false;
    const copy = this.pathOf(inside);
    const [found, existing] = [this.look(from, !isRecursive || from.endsWith('/')), this.look(copy, true)];
    // `cp` waits for a reader of a FIFO.
    if (existing?.isFIFO() && found?.isFile()) return false;
    // `cp -p` may leave the set-ID bits of a file that it overwrites.
    if (existing?.isFile() && existing.mode > 0o100777) return false;
    if (!found?.isDirectory()) return true;
    // `cp` notices a copy of a directory into itself only half-way.
    if (`${physical(copy)}/`.startsWith(`${physical(from)}/`)) return false;
    // `cp` writes through symlinks inside the target; through hard links, the result depends on the order of the entries.
    return !existing?.isDirectory() || this.isPlainTree(physicalPath(copy, true));
  }

  private isPlainTree(path: string): boolean {
    const found = this.look(path, false);
    if (!found?.isDirectory()) return found?.isFile() === true && found.nlink === 1 && found.mode <= 0o100777;
    return namesIn(path).every((name) => this.isPlainTree(`${path}/${name}`));
  }

  /** Whether the path and all its beginnings lead to entries strictly below the side's root. */
  private staysInside({ side, path }: Operand): boolean {
    const top = `${this.root}/${side}/`;
    const parts = path.split('/');
    return parts.every((_, i) => {
      const at = physical(top + parts.slice(0, i + 1).join('/')) ?? top;
      return at.startsWith(top) && !at.includes('/..');
    });
  }

  private operands(side: Operand['side']): Operand[] {
    return Array.from({ length: this.random.below(5) === 0 ? 2 : 1 }, () => this.operand(side));
  }

  /** Mostly a path that exists, or whose directory does. */
  private operand(side: Operand['side']): Operand {
    const parts: string[] = [];
    for (let isFolder = true; parts.length < 4 && this.random.below(12) < (parts.length === 0 ? 12 : isFolder ? 7 : 1);) {
      const folder = this.pathOf({ side, path: parts.join('/') });
      const names = isFolder ? namesIn(folder) : [];
      parts.push(pick(this.random, names.length > 0 && this.random.below(4) > 0 ? names : NAMES));
      isFolder = this.look(`${folder}/${parts.at(-1)}`, true)?.isDirectory() === true;
    }
    return { side, path: parts.join('/') + (this.random.below(5) === 0 ? pick(this.random, ['/', '/', '/.', '/..']) : '') };
  }

  private mode(): string {
    return this.random.below(2) === 0 ? pick(this.random, MODES).toString(8) : pick(this.random, SYMBOLIC_MODES);
  }

  private maybe(...words: string[]): string[] {
    return this.random.below(2) === 0 ? words : [];
  }

  private look(path: string, follow: boolean): Stats | undefined {
    try {
      return lstatSync(encodeByteText(physicalPath(path, follow)));
    } catch {
      return undefined;
    }
  }
}

/** Undefined for a loop of symlinks. */
function physical(path: string, follow = true): string | undefined {
  try {
    return physicalPath(path, follow);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ELOOP') return undefined;
    throw error;
  }
}

function namesIn(folder: string): string[] {
  return readdirSync(encodeByteText(folder), 'buffer').map(decodeByteText).sort();
}
