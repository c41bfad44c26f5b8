import type { ByteRange } from '../byte_ranges.js';

export function extentBytes(extents: readonly ByteRange[]): number {
  return extents.reduce((sum, { start, end }) => sum + end - start, 0);
}

/** Where a range lies, of bytes that are stored in `extents` one after the other. What is beyond their end is left out. */
export function locate(extents: readonly ByteRange[], offset: number, length: number): ByteRange[] {
  const parts: ByteRange[] = [];
  let position = 0;
  for (const { start, end } of extents) {
    const part = { start: Math.max(start, start + offset - position), end: Math.min(end, start + offset + length - position) };
    if (part.start < part.end) parts.push(part);
    position += end - start;
  }
  return parts;
}
