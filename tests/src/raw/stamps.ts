// Each word of a value holds the stamp of its write and its own position, so that old, mixed and misplaced bytes can be told apart.
export const WORD_BYTES = 4;
const POSITIONS = 2 ** 13;
export const HOLE = 0;
/** Bytes that no write has put there. */
export const GARBAGE = -1;

export function bytesOf(stamp: number, start: number, end: number): Uint8Array {
  const words = new Uint32Array((end - start) / WORD_BYTES);
  for (let i = 0; i < words.length; i++) words[i] = stamp * POSITIONS + start / WORD_BYTES + i;
  return new Uint8Array(words.buffer);
}

/** The stamp of each word of a value. `present` has the extents that are no holes. */
export function stampsOf(data: Uint8Array, present: readonly { readonly idx: bigint; readonly nr: bigint }[]): Int32Array {
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
  const stamps = new Int32Array(Math.floor(data.length / WORD_BYTES));
  for (const { idx, nr } of present) stamps.fill(GARBAGE, Number(idx) / WORD_BYTES, Number(idx + nr) / WORD_BYTES);
  for (let i = 0; i < stamps.length; i++) {
    const word = view.getUint32(i * WORD_BYTES, true);
    if (word !== 0) stamps[i] = stamps[i] !== HOLE && word >= POSITIONS && word % POSITIONS === i ? Math.floor(word / POSITIONS) : GARBAGE;
  }
  return stamps;
}

/** For example `0-4096 #3, 7000-8192 #5`. */
export function runsOf(stamps: Int32Array): string {
  const runs: string[] = [];
  for (let start = 0, end = 1; start < stamps.length; end++) {
    if (stamps[end] === stamps[start]) continue;
    if (stamps[start] !== HOLE)
      runs.push(`${start * WORD_BYTES}-${end * WORD_BYTES} ${stamps[start] === GARBAGE ? 'garbage' : `#${stamps[start]}`}`);
    start = end;
  }
  return runs.join(', ') || 'nothing';
}
