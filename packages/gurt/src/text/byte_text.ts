import { isUtf8 } from 'node:buffer';

/**
 * Lossless conversion between byte strings (file names, command-line arguments) and JavaScript strings, after PEP 383: a byte that is
 * not part of valid UTF-8 becomes the lone surrogate U+DC00 + byte. Valid UTF-8 never decodes to a lone surrogate, so nothing collides.
 */
const ESCAPE_BASE = 0xdc00;
const ESCAPED_BYTE = /([\udc80-\udcff])/u;
const SEQUENCE_LENGTHS = [1, 2, 3, 4];

/** Decodes UTF-8 and escapes all other bytes; `encodeByteText` restores them. */
export function decodeByteText(data: Uint8Array): string {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  if (isUtf8(bytes)) return bytes.toString();
  let text = '';
  for (let at = 0; at < bytes.length;) {
    const length = SEQUENCE_LENGTHS.find((count) => isUtf8(bytes.subarray(at, at + count)));
    text += length === undefined ? String.fromCharCode(ESCAPE_BASE + bytes.readUInt8(at)) : bytes.toString('utf8', at, at + length);
    at += length ?? 1;
  }
  return text;
}

/** Encodes as UTF-8, except for the bytes that `decodeByteText` has escaped. */
export function encodeByteText(text: string): Buffer {
  if (!ESCAPED_BYTE.test(text)) return Buffer.from(text);
  const parts = text.split(ESCAPED_BYTE);
  return Buffer.concat(parts.map((part, i) => (i % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - ESCAPE_BASE))));
}

/** Shows escaped bytes as `\xe9`, for a terminal. */
export function printableByteText(text: string): string {
  return text.replace(new RegExp(ESCAPED_BYTE, 'gu'), (escaped) => `\\x${(escaped.charCodeAt(0) - ESCAPE_BASE).toString(16)}`);
}
