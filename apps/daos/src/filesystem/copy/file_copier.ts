import { Semaphore } from '@daos/gurt';
import { BufferPool } from '@daos/gurt/internal';

import { CopyError, attempt, isHopeless } from './copy_error.js';
import { pathOf, type ModePolicy, type SourceFile, type TargetFile, type TreeFolder } from './folder.js';
import { attemptRead } from './replacement.js';

const KIB = 1024;
const MIB = 1024 * KIB;

/** Files up to this size are read and stored as one. */
const SMALL_BYTES_MAX = 256 * KIB;
/** Larger files move in pieces of this size, several at once. */
const PIECE_BYTES = 4 * MIB;
const PIECES_IN_FLIGHT = 4;

/** A file to copy: where it comes from and where it goes to. */
export interface FileStep {
  readonly source: SourceFile;
  readonly sourcePath: string;
  /** Bytes when it was listed, if they were known. */
  readonly listedSize: number | undefined;
  readonly to: TreeFolder;
  readonly name: Buffer;
  readonly mode: number;
  readonly policy: ModePolicy;
  /** Is called with bytes as they arrive, and with a negative number for those that are removed again. */
  readonly onBytes: (count: number) => void;
  /** Is offered the content of a small file, which is valid only during the call. True when it takes over storing the file. */
  readonly defer: (content: Buffer) => boolean;
}

/** Copies the contents of files. What fails or ends half-way leaves no part of a file. */
export class FileCopier {
  private readonly buffers: BufferPool;
  private readonly pieces = new Semaphore(PIECES_IN_FLIGHT);

  constructor(
    filesInFlight: number,
    private readonly signal: AbortSignal,
  ) {
    this.buffers = new BufferPool(filesInFlight * SMALL_BYTES_MAX + PIECES_IN_FLIGHT * PIECE_BYTES);
  }

  async copy(step: FileStep): Promise<void> {
    const { listedSize } = step;
    if ((listedSize === undefined || listedSize <= SMALL_BYTES_MAX) && (await this.copySmall(step))) return;
    await this.copyLarge(step);
  }

  /** Copies a file that fits one buffer; false when it turns out not to. */
  private async copySmall({ source, sourcePath, to, name, mode, policy, defer, onBytes }: FileStep): Promise<boolean> {
    const buffer = this.buffers.take(SMALL_BYTES_MAX);
    try {
      const length = await attemptRead('File read failed:', sourcePath, () => source.read(buffer, 0));
      if (length === buffer.length) return false;
      const data = buffer.subarray(0, length);
      if (defer(data)) return true;
      await attempt('File write failed:', pathOf(to, name), () => to.storeFile(name, data, mode, policy));
      onBytes(length);
      return true;
    } finally {
      this.buffers.give(buffer);
    }
  }

  private async copyLarge(step: FileStep): Promise<void> {
    const { source, sourcePath, to, name, mode, policy } = step;
    const targetPath = pathOf(to, name);
    const size = await attemptRead('Failed to stat', sourcePath, () => source.size());
    const target = await attempt('Failed to create', targetPath, () => to.createFile(name, mode, policy));
    const run = new PieceRun(step, target, targetPath);
    let closing: Promise<void> | undefined;
    try {
      // Files of the kernel have contents and no size.
      await this.copyPieces(run, size === 0 ? Number.POSITIVE_INFINITY : size);
      await attempt('File write failed:', targetPath, () => target.complete(Math.min(run.end, size || run.end)));
      // NFS reports failed writes here.
      await attempt('File write failed:', targetPath, () => (closing = target.close()));
    } catch (error) {
      step.onBytes(-run.copied);
      // Best effort: the failure that is told is the first one.
      if (!(error instanceof CopyError && isHopeless(error.status))) await target.discard().catch(() => undefined);
      if (!closing) await target.close().catch(() => undefined);
      throw error;
    }
  }

  /** Copies a file piece by piece, several at once and in any order, to where the source ends now. */
  private async copyPieces(run: PieceRun, size: number): Promise<void> {
    const underWay = new Set<Promise<void>>();
    let failed: { error: unknown } | undefined;
    for (let offset = 0; offset < size && !run.isAtEnd && !failed && !this.signal.aborted; offset += PIECE_BYTES) {
      try {
        offset = await run.behindHole(offset, size);
      } catch (error) {
        failed ??= { error };
        break;
      }
      if (offset >= size) break;
      await this.pieces.acquire();
      const buffer = this.buffers.take(PIECE_BYTES);
      const piece = run
        .copy(buffer.subarray(0, Math.min(PIECE_BYTES, size - offset)), offset)
        .catch((error: unknown) => {
          failed ??= { error };
        })
        .finally(() => {
          underWay.delete(piece);
          this.buffers.give(buffer);
          this.pieces.release();
        });
      underWay.add(piece);
    }
    await Promise.all(underWay);
    if (failed) throw (failed as { error: unknown }).error;
    this.signal.throwIfAborted();
  }
}

/** The pieces of one file. */
class PieceRun {
  /** Where the source has turned out to end: it may have shrunk meanwhile. */
  end = Number.POSITIVE_INFINITY;
  copied = 0;

  constructor(
    private readonly step: FileStep,
    private readonly target: TargetFile,
    private readonly targetPath: string,
  ) {}

  get isAtEnd(): boolean {
    return Number.isFinite(this.end);
  }

  /** Where the next data begin; the size when there are none. */
  async behindHole(offset: number, size: number): Promise<number> {
    const { source, sourcePath } = this.step;
    if (!Number.isFinite(size) || !source.nextData) return offset;
    const start = await attemptRead('File read failed:', sourcePath, async () => source.nextData?.(offset));
    // Nothing but a hole is left, or the source has shrunk.
    if (start === undefined) {
      const sizeNow = await attemptRead('Failed to stat', sourcePath, () => source.size());
      this.end = Math.min(this.end, sizeNow);
    }
    const next = Math.min(start ?? size, size);
    this.count(next - offset);
    return next;
  }

  async copy(into: Buffer, offset: number): Promise<void> {
    const { source, sourcePath } = this.step;
    const length = await attemptRead('File read failed:', sourcePath, () => source.read(into, offset));
    if (length < into.length) this.end = Math.min(this.end, offset + length);
    if (length === 0) return;
    await attempt('File write failed:', this.targetPath, () => this.target.write(into.subarray(0, length), offset));
    this.count(length);
  }

  /** Bytes that are there now; a hole needs nothing for that. */
  count(bytes: number): void {
    this.copied += bytes;
    this.step.onBytes(bytes);
  }
}
