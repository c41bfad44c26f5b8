import type { DaosObject, OpOptions, Tx } from '@daos/client';
import type { Random } from '@daos/gurt';

import { WORD_BYTES, bytesOf } from './stamps.js';

/** The container property `ec_cell_sz`. All erasure codes here have two data cells. */
export const CELL_BYTES = 4096;
const STRIPE_BYTES = 2 * CELL_BYTES;
export const ARRAY_BYTES = 3 * STRIPE_BYTES;
/** In the index, on the data tier, and spread over the cells. */
const SINGLE_BYTES = [8, 8, 600, 5000, 20_000];
const TRANSACTION_LENGTHS = [2, 2, 2, 3, 3, 4, 6];

/** The keys that one object uses. */
export interface Shape {
  readonly dkeys: readonly string[];
  readonly akeys: readonly string[];
}

/** With few keys, a punch often removes the last akey of a dkey, in the object or on one shard. */
const SHAPES: readonly Shape[] = [
  { dkeys: ['d'], akeys: ['array'] },
  { dkeys: ['d'], akeys: ['single'] },
  { dkeys: ['d'], akeys: ['array', 'single'] },
  { dkeys: ['d'], akeys: ['array', 'single'] },
  { dkeys: ['d', 'e'], akeys: ['array', 'array2', 'single'] },
];

export interface Key {
  readonly dkey: string;
  readonly akey: string;
}

/** In bytes. That of a single value starts at 0. */
interface Extent {
  readonly start: number;
  readonly end: number;
}

export type Modification =
  | ({ readonly kind: 'write'; readonly stamp: number } & Key & Extent)
  | ({ readonly kind: 'punchExtent' } & Key & Extent)
  | ({ readonly kind: 'punchAkey' } & Key)
  | { readonly kind: 'punchDkey'; readonly dkey: string }
  | { readonly kind: 'punchObject' };

export function isArray(akey: string): boolean {
  return akey.startsWith('array');
}

/** Chooses the modifications of one object. Each write has a higher stamp than those before it. */
export class Generator {
  lastStamp = 0;
  readonly shape: Shape;

  constructor(private readonly random: Random) {
    this.shape = this.pick(SHAPES);
  }

  /** One modification, or those of a transaction, most of which concern one akey. */
  next(): Modification[] {
    const focus = this.key();
    const length = this.random.below(4) > 0 ? this.pick(TRANSACTION_LENGTHS) : 1;
    return Array.from({ length }, () => this.modification(this.random.below(3) > 0 ? focus : this.key()));
  }

  write(key: Key): Modification {
    const extent = isArray(key.akey) ? this.extent() : { start: 0, end: this.pick(SINGLE_BYTES) };
    return { kind: 'write', stamp: ++this.lastStamp, ...key, ...extent };
  }

  private modification(key: Key): Modification {
    const choice = this.random.below(20);
    if (choice < 3) return { kind: 'punchAkey', ...key };
    if (choice < 4) return { kind: 'punchDkey', dkey: key.dkey };
    if (choice < 5) return { kind: 'punchObject' };
    return choice < 8 && isArray(key.akey) ? { kind: 'punchExtent', ...key, ...this.extent() } : this.write(key);
  }

  /** Full stripes, full cells, a few bytes across the boundary of two cells, or any. */
  private extent(): Extent {
    const { random } = this;
    const unitBytes = this.pick([STRIPE_BYTES, STRIPE_BYTES, CELL_BYTES, WORD_BYTES, undefined, undefined]);
    if (unitBytes === undefined) {
      const boundary = CELL_BYTES * (1 + random.below(ARRAY_BYTES / CELL_BYTES - 1));
      return { start: boundary - WORD_BYTES * random.below(300), end: boundary + WORD_BYTES * (1 + random.below(300)) };
    }
    const start = unitBytes * random.below(ARRAY_BYTES / unitBytes);
    const units = 1 + Math.floor(((ARRAY_BYTES - start) / unitBytes) * random.next() ** 2);
    return { start, end: start + units * unitBytes };
  }

  private key(): Key {
    return { dkey: this.pick(this.shape.dkeys), akey: this.pick(this.shape.akeys) };
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)] as T;
  }
}

export function send(object: DaosObject, tx: Tx | undefined, modification: Modification, options: OpOptions): Promise<void> {
  if (modification.kind === 'punchObject') return object.punch(tx, options);
  if (modification.kind === 'punchDkey') return object.punchDkey(tx, modification.dkey, options);
  if (modification.kind === 'punchAkey') return object.punchAkeys(tx, modification.dkey, [modification.akey], options);
  const { dkey, akey, start, end } = modification;
  const value = modification.kind === 'write' ? bytesOf(modification.stamp, start, end) : null;
  const recxs = [{ idx: BigInt(start), nr: BigInt(end - start) }];
  return object.update(tx, dkey, [isArray(akey) ? { akey, type: 'array', recxs, value } : { akey, type: 'single', value }], options);
}

/** For example `write d/array 0-8192 #3`. */
export function textOf(modification: Modification): string {
  return [
    modification.kind,
    'dkey' in modification ? ` ${modification.dkey}` : '',
    'akey' in modification ? `/${modification.akey}` : '',
    'end' in modification ? ` ${modification.start}-${modification.end}` : '',
    'stamp' in modification ? ` #${modification.stamp}` : '',
  ].join('');
}
