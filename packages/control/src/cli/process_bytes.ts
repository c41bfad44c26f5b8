import { readFileSync } from 'node:fs';

import { decodeByteText, encodeByteText, printableByteText } from '@daos/gurt';

const REPLACEMENT_CHARACTER = '\ufffd';

/** The arguments of this process as byte text. Node.js replaces bytes that are not UTF-8, which would make two file names one. */
export function processArguments(): string[] {
  const words = process.argv.slice(2);
  if (!words.some((word) => word.includes(REPLACEMENT_CHARACTER))) return words;
  const exact = decodeByteText(readFileSync('/proc/self/cmdline')).split('\0').slice(0, -1).slice(-words.length);
  if (words.every((word, i) => encodeByteText(exact[i] ?? '').toString() === word)) return exact;
  throw new Error('an argument is not valid UTF-8, and /proc/self/cmdline does not have its bytes');
}

/** Writes byte text: the original bytes to a pipe or file, and escapes to a terminal. */
export function byteTextStream(stream: NodeJS.WriteStream): { write(text: string): boolean; readonly isTTY: boolean } {
  const { isTTY } = stream;
  return { write: (text) => stream.write(isTTY ? printableByteText(text) : encodeByteText(text)), isTTY };
}
