import { UUID_NIL, uuidFromBytes, uuidToBytes, type Uuid } from '@daos/common';

/**
 * UUIDs travel as 16 bytes and are text in the program. The same few handles ride on every I/O, so both directions
 * remember recent ones: converting costs a lookup, and equal UUIDs come out as the same string object, which makes
 * the maps keyed by them fast.
 */
const REMEMBERED_BITS = 10;
const REMEMBERED_MAX = 1 << REMEMBERED_BITS;
/** Odd, with bits all over: spreads a difference in any bit to the upper ones. */
const MIX = 0x9e37_79b1;

interface Remembered {
  readonly a: number;
  readonly b: number;
  readonly c: number;
  readonly d: number;
  readonly text: Uuid;
}

export const UUID_BYTES = 16;
/** Emptied when it is full: to keep an order of use would cost more than a conversion. */
const wordsByText = new Map<Uuid, Remembered>();

export function uuidPut(view: DataView, at: number, text: Uuid): void {
  const { a, b, c, d } = wordsByText.get(text) ?? remember(text);
  view.setInt32(at, a);
  view.setInt32(at + 4, b);
  view.setInt32(at + 8, c);
  view.setInt32(at + 12, d);
}

function remember(text: Uuid): Remembered {
  const bytes = uuidToBytes(text);
  const words = { a: bytes.readInt32BE(0), b: bytes.readInt32BE(4), c: bytes.readInt32BE(8), d: bytes.readInt32BE(12), text };
  if (wordsByText.size >= REMEMBERED_MAX) wordsByText.clear();
  wordsByText.set(text, words);
  return words;
}

/** Direct-mapped by a hash of the four words: a collision only costs a conversion. */
const textByWords: Remembered[] = Array.from({ length: REMEMBERED_MAX }, () => ({
  a: 0,
  b: 0,
  c: 0,
  d: 0,
  text: UUID_NIL,
}));

export function uuidAt(view: DataView, at: number): Uuid {
  const a = view.getInt32(at);
  const b = view.getInt32(at + 4);
  const c = view.getInt32(at + 8);
  const d = view.getInt32(at + 12);
  const index = Math.imul(a ^ Math.imul(b ^ Math.imul(c ^ Math.imul(d, MIX), MIX), MIX), MIX) >>> (32 - REMEMBERED_BITS);
  const entry = textByWords[index] as Remembered;
  if (entry.a === a && entry.b === b && entry.c === c && entry.d === d) return entry.text;
  const text = uuidFromBytes(new Uint8Array(view.buffer, view.byteOffset + at, UUID_BYTES));
  textByWords[index] = { a, b, c, d, text };
  return text;
}
