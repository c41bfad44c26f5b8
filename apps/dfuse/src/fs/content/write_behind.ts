import { getLogger } from '@daos/gurt';

import { TRANSFER_BYTES_MAX } from '../../protocol/request_pages.js';

const log = getLogger('dfuse');

/** A program that writes so much at once is likely to write more. */
export const BEHIND_BYTES_MIN = 128 * 1024;
/** Pieces end at multiples of this, as the chunks of most files do. */
const PIECE_BYTES = TRANSFER_BYTES_MAX;
/** Of all files of a container. Further writers wait. */
export const PIECES_MAX = 8;
/** So long a piece waits for the writes that fill it. */
const GATHER_MS = 10;
/** After so many small writes in a row, each where the last one ended and within `GATHER_MS` of it, a program is taken to write a stream. */
const RUN_WRITES_MIN = 2;

/** Where the bytes of an open file go. */
export interface Destination {
  /** Resolves when they are durable. */
  write(data: Uint8Array, offset: bigint): Promise<void>;
}

/** An open file, as far as its writes are concerned. */
export interface Writer {
  /** The same for all descriptors of a file. */
  readonly node: WrittenFile;
  readonly file: Destination;
  /** The last failure of the file that it was told of, or that came before it was opened. */
  knownFailure: WriteFailure | undefined;
  /** Called just before data is sent. Fails if the data was written under a lock that has been lost since. */
  readonly fence: () => Promise<void> | undefined;
}

export interface WrittenFile {
  /** Of the last piece that could not be stored. */
  writeFailure: WriteFailure | undefined;
}

export interface WriteFailure {
  readonly error: unknown;
  /** An `fsync` has told of it, through any descriptor. */
  isReported: boolean;
}

/** The last writes of a descriptor, as far as they followed each other. */
interface Run {
  readonly count: number;
  readonly endOffset: bigint;
  readonly endMs: number;
}

/** Adjacent bytes of one writer that were answered, and are not stored yet. */
class Piece {
  length = 0;
  /** Undefined once it is on its way. */
  timer: NodeJS.Timeout | undefined;
  /** Resolves when it is stored, or has failed. */
  readonly done: Promise<void>;
  readonly end: () => void;

  constructor(
    readonly writer: Writer,
    readonly offset: bigint,
    readonly buffer: Buffer,
    /** Those that are stored before it is sent. */
    readonly after: readonly Promise<void>[],
  ) {
    let end = (): void => undefined;
    this.done = new Promise((resolve) => (end = resolve));
    this.end = end;
  }

  get endOffset(): bigint {
    return this.offset + BigInt(this.length);
  }

  get room(): number {
    return PIECE_BYTES - Number(this.offset % BigInt(PIECE_BYTES)) - this.length;
  }
}

/**
 * Answers large writes and streams of small ones before they are stored, and joins adjacent ones: the program goes on while its data travel.
 * Whoever looks at a file waits for `settled` first, so nobody on this mount can tell. A failure is told to each descriptor that was open then.
 */
export class WriteBehind {
  private readonly pieces = new Set<Piece>();
  private readonly spareBuffers: Buffer[] = [];
  private readonly runs = new WeakMap<Writer, Run>();

  constructor(private readonly nowMs: () => number = () => performance.now()) {}

  /** Whether a write may be answered early: it is large, or goes on where one has ended that was, or where several have just ended. */
  takes(writer: Writer, offset: bigint, length: number): boolean {
    if (length >= BEHIND_BYTES_MIN || this.where((piece) => piece.writer === writer && piece.endOffset === offset).length > 0) return true;
    // a small one is stored sooner than a piece becomes free
    return this.pieces.size < PIECES_MAX && this.writesBefore(writer, offset) >= RUN_WRITES_MIN;
  }

  /** Stores a write that was not taken. */
  async writeThrough(writer: Writer, data: Uint8Array, offset: bigint): Promise<void> {
    const count = this.writesBefore(writer, offset) + 1;
    await this.settled(writer.node);
    await writeFenced(writer, data, offset);
    this.runs.set(writer, { count, endOffset: offset + BigInt(data.length), endMs: this.nowMs() });
  }

  /** Resolves when the bytes are copied. */
  async write(writer: Writer, data: Uint8Array, offset: bigint): Promise<void> {
    const end = offset + BigInt(data.length);
    // pieces reach the store in any order
    await this.store(this.where((piece) => piece.writer.node === writer.node && piece.offset < end && offset < piece.endOffset));
    for (let done = 0; done < data.length;) {
      const at = offset + BigInt(done);
      const [gathering] = this.where((piece) => piece.timer !== undefined && piece.writer === writer && piece.endOffset === at);
      if (!gathering && this.pieces.size >= PIECES_MAX) {
        await Promise.race([...this.pieces].map((piece) => piece.done));
        continue;
      }
      const piece = gathering ?? this.newPiece(writer, at, data.length < BEHIND_BYTES_MIN);
      const part = data.subarray(done, done + piece.room);
      piece.buffer.set(part, piece.length);
      piece.length += part.length;
      done += part.length;
      if (piece.room === 0) this.send(piece);
    }
    this.runs.set(writer, { count: RUN_WRITES_MIN, endOffset: end, endMs: this.nowMs() });
  }

  /** Resolves when all that was answered for a file is stored, or has failed. Undefined when that is so already. */
  settled(node: WrittenFile | undefined): Promise<unknown> | undefined {
    return this.pieces.size === 0 ? undefined : this.store(this.where((piece) => piece.writer.node === node));
  }

  /** As `settled`, for all files. */
  async allSettled(): Promise<void> {
    await this.store([...this.pieces]);
  }

  /** Those that a write at this offset continues. */
  private writesBefore(writer: Writer, offset: bigint): number {
    const run = this.runs.get(writer);
    return run?.endOffset === offset && this.nowMs() - run.endMs <= GATHER_MS ? run.count : 0;
  }

  private where(matches: (piece: Piece) => boolean): Piece[] {
    return [...this.pieces].filter(matches);
  }

  private store(pieces: readonly Piece[]): Promise<unknown> | undefined {
    for (const piece of pieces) this.send(piece);
    return pieces.length === 0 ? undefined : Promise.all(pieces.map(({ done }) => done));
  }

  /** Small writes are stored in order: who follows a log from another mount must not find its end before its middle. */
  private newPiece(writer: Writer, offset: bigint, isInOrder: boolean): Piece {
    const after = isInOrder ? this.where((piece) => piece.writer === writer).map(({ done }) => done) : [];
    const piece = new Piece(writer, offset, this.spareBuffers.pop() ?? Buffer.allocUnsafeSlow(PIECE_BYTES), after);
    piece.timer = setTimeout(() => this.send(piece), GATHER_MS);
    this.pieces.add(piece);
    return piece;
  }

  private send(piece: Piece): void {
    if (piece.timer === undefined) return;
    clearTimeout(piece.timer);
    piece.timer = undefined;
    const { writer, buffer, length, offset, after } = piece;
    const write = (): Promise<void> => writeFenced(writer, buffer.subarray(0, length), offset);
    void (after.length > 0 ? Promise.all(after).then(write) : write())
      .then(
        // after a failure somebody may still send it
        () => this.spareBuffers.push(buffer),
        (error: unknown) => {
          // its program may never ask
          log.error(`a buffered write of ${length} bytes at offset ${offset} was lost: ${String(error)}`);
          writer.node.writeFailure = { error, isReported: false };
        },
      )
      .then(() => {
        this.pieces.delete(piece);
        piece.end();
      });
  }
}

async function writeFenced({ fence, file }: Writer, data: Uint8Array, offset: bigint): Promise<void> {
  const confirming = fence();
  if (confirming) await confirming;
  await file.write(data, offset);
}

/** Throws why bytes of the file were not stored, unless this descriptor has heard of it at an `fsync`. */
export function checkWrites({ node: { writeFailure }, knownFailure }: Writer): void {
  if (writeFailure && writeFailure !== knownFailure) throw writeFailure.error;
}

/**
 * As `checkWrites`, for `fsync`. As on a local disk, it tells of a failure once, and also of one from before the descriptor was opened that no
 * `fsync` has told of.
 */
export function reportWrites(writer: Writer): void {
  const failure = writer.node.writeFailure;
  if (!failure || (failure === writer.knownFailure && failure.isReported)) return;
  writer.knownFailure = failure;
  failure.isReported = true;
  throw failure.error;
}
