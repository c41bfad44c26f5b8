import type { TargetFile } from './folder.js';

const ZEROS = Buffer.alloc(64 * 1024);

/** What a `SparseFile` writes to. */
export interface WritableFile {
  write(data: Uint8Array, offset: number): Promise<void>;
  truncate(size: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * The parts of `data` that are not zeros, as `[start, end)`. Parts are apart by at least `holeBytes` (at most 64 KiB) of
 * zeros that begin at a multiple of it.
 */
export function dataRuns(data: Buffer, holeBytes: number): [number, number][] {
  const runs: [number, number][] = [];
  let start = -1;
  for (let at = 0; at < data.length; at += holeBytes) {
    const end = Math.min(at + holeBytes, data.length);
    if (isZero(data, at, end)) {
      if (start >= 0) runs.push([start, at]);
      start = -1;
    } else if (start < 0) start = at;
  }
  if (start >= 0) runs.push([start, data.length]);
  return runs;
}

function isZero(data: Buffer, start: number, end: number): boolean {
  // Most data end here.
  if (data[start] !== 0) return false;
  return data.compare(ZEROS, 0, end - start, start, end) === 0;
}

/** Writes to an empty file all but longer runs of zeros, which stay holes: they take no space. */
export class SparseFile implements TargetFile {
  private end = 0;

  constructor(
    private readonly file: WritableFile,
    /** The shortest hole that is worth a write more. */
    private readonly holeBytes: number,
    private readonly undo: () => Promise<unknown> = () => file.truncate(0),
  ) {}

  async write(data: Uint8Array, offset: number): Promise<void> {
    const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
    for (const [start, end] of dataRuns(bytes, this.holeBytes)) {
      await this.file.write(bytes.subarray(start, end), offset + start);
      this.end = Math.max(this.end, offset + end);
    }
  }

  async complete(size: number): Promise<void> {
    if (this.end !== size) await this.file.truncate(size);
  }

  async discard(): Promise<void> {
    await this.undo();
  }

  close(): Promise<void> {
    return this.file.close();
  }
}
