import { errorMessage, readLimited } from '@daos/gurt';

/** Spaces that look like the usual one, and marks that cannot be seen: editors, web pages and chats put them into text. */
const OTHER_SPACE = /[\u00a0\u2000-\u200a\u202f\u205f\u3000]/g;
const INVISIBLE = /[\u200b\u200e\u200f\u202a-\u202e\u2060\ufeff]/g;
const QUOTED = /"(?:[^"\\\n]|\\.)*"|'[^'\n]*'/g;
const OTHER_DASH = /[\u2010-\u2015\u2212]/g;
const TYPOGRAPHIC_QUOTES = /[\u2018-\u201f\u00ab\u00bb]/;
/** Letters, digits and signs that are as wide as Chinese ones. */
const FULL_WIDTH = /[\uff01-\uff5e]/;

/**
 * Text of a file that was written by hand, in UTF-8 or in UTF-16 with its mark, as Windows saves "Unicode". Lines end in `\n`
 * whatever they ended in, and keep their numbers. Throws an error that names the line where it is no text.
 */
export function decodeTextFile(bytes: Uint8Array): string {
  const text = plainLines(decode(bytes));
  const bad = /[\ufffd\0]/.exec(text);
  if (bad) throw new Error(`line ${lineAt(text, bad.index)} is not UTF-8 text: save the file as UTF-8`);
  return text;
}

/** Reads a file for `decodeTextFile`. An error names the file. */
export function readTextFile(path: string, bytesMax: number): string {
  try {
    const bytes = readLimited(path, bytesMax);
    if (!bytes) throw new Error(`it has more than ${bytesMax} bytes`);
    return decodeTextFile(bytes);
  } catch (error) {
    throw new Error(`cannot read ${path}: ${errorMessage(error)}`, { cause: error });
  }
}

function decode(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return new TextDecoder('utf-16le').decode(bytes);
  if (first === 0xfe && second === 0xff) return new TextDecoder('utf-16be').decode(bytes);
  return new TextDecoder().decode(bytes);
}

/** Without a mark at its start, and with `\n` for every way to end a line. */
export function plainLines(text: string): string {
  return text.replace(/^\ufeff/, '').replaceAll(/\r\n|[\r\u2028\u2029\u0085]/g, '\n');
}

function lineAt(text: string, index: number): number {
  return text.slice(0, index).split('\n').length;
}

/** The text with usual spaces, and without what cannot be seen. */
export function plainSpaces(text: string): string {
  return text.replaceAll(OTHER_SPACE, ' ').replaceAll(INVISIBLE, '');
}

/** As `plainSpaces`, but what stands in straight quotes is left alone. */
export function plainSpacesOutsideQuotes(text: string): string {
  const quoted = text.match(QUOTED) ?? [];
  return text
    .split(QUOTED)
    .map((part, index) => plainSpaces(part) + (quoted[index] ?? ''))
    .join('');
}

/** A list of names or numbers, with its commas, dashes and letters as the keyboard of a programmer has them. */
export function plainList(text: string): string {
  return plainWord(text).replaceAll(OTHER_DASH, '-').replaceAll('\u3001', ',');
}

/** A name, number or word as it was meant, whose letters can only be those of ASCII: `\uff4e\uff4f\uff44\uff45\uff11` is `node1`. */
export function plainWord(text: string): string {
  const word = plainSpaces(text).trim();
  return FULL_WIDTH.test(word) ? word.normalize('NFKC') : word;
}

/** What a text has that only looks like what is usually written there; undefined when there is nothing. */
export function lookalikesIn(text: string): string | undefined {
  if (TYPOGRAPHIC_QUOTES.test(text)) return 'typographic quotes';
  return FULL_WIDTH.test(text) ? 'full-width letters' : undefined;
}
