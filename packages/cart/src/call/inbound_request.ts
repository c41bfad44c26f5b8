import { DaosError, hlcOfWords, type Epoch } from '@daos/common';

import type { BulkBudget } from './bulk_budget.js';
import { BULK_PIECE_BYTES, BULK_PIECES_IN_FLIGHT, SERVING_MAX, TIMEOUT_MAX_MS } from '../limits.js';
import { timeLeftMs } from '../wire/deadline.js';
import { NO_RANK, type FrameHeader } from '../wire/frame.js';
import type { RequestMemory } from './request_memory.js';
import type { DataProgress, RpcRequest } from '../types.js';
import type { ServerConnection } from '../connection/server_connection.js';

const NOTHING = Buffer.alloc(0);

/** A request while its handler runs. */
export class InboundRequest implements RpcRequest<unknown> {
  readonly rpcId: number;
  readonly srcRank: number | undefined;
  readonly tag: number;
  readonly dataLength: number;
  /** Bytes that came with the frame; they count against the context's memory until the request is answered. */
  readonly inlineBytes: number;
  readonly memory: RequestMemory;
  private readonly bulkLength: number;
  private readonly hlcHigh: number;
  private readonly hlcLow: number;
  private pull: BulkPull | undefined;
  private kept: Uint8Array | undefined;

  constructor(
    header: FrameHeader,
    readonly input: unknown,
    /** On loan from the context's pool. */
    private readonly inline: Buffer | undefined,
    /** Wire time after which the request is not served any more; undefined when it waits for ever. */
    readonly deadline: number | undefined,
    private readonly connection: ServerConnection,
  ) {
    this.rpcId = header.rpcId;
    this.hlcHigh = header.hlcHigh;
    this.hlcLow = header.hlcLow;
    this.srcRank = header.srcRank === NO_RANK ? undefined : header.srcRank;
    this.memory = connection.memoryOf(header);
    this.tag = header.dstTag;
    this.bulkLength = header.bulk;
    this.inlineBytes = header.length;
    this.dataLength = header.bulk > 0 ? header.bulk : header.dataLength;
  }

  get hlc(): Epoch {
    return hlcOfWords(this.hlcHigh, this.hlcLow);
  }

  timeLeftMs(): number {
    return timeLeftMs(this.deadline, this.connection.wireNow());
  }

  get peer(): string {
    return this.connection.peer;
  }

  /** Throws DER_TIMEDOUT, DER_HG or DER_CANCELED when the bytes cannot be had from the client. */
  data(onProgress?: DataProgress): Uint8Array | Promise<Uint8Array> {
    if (this.bulkLength === 0) return this.inline ?? NOTHING;
    this.pull ??= new BulkPull(this.rpcId, this.bulkLength, this.timeLeftMs(), this.connection, this.memory.pulled, onProgress);
    return this.pull.done;
  }

  keepData(data: Uint8Array): () => void {
    if (data.length === 0) return () => undefined;
    this.kept = data;
    return () => this.connection.side.pool.give(data as Buffer);
  }

  /** The handler is through: its data may be overwritten, unless it is kept or goes back as `sent`. Called once. */
  finish(sent: readonly Uint8Array[] | undefined): void {
    const inUse = this.kept ? [this.kept] : sent;
    this.pull?.finish(inUse);
    if (this.inline && !isAmong(this.inline, inUse)) this.connection.side.pool.give(this.inline);
  }
}

/**
 * Pulls a request's data in pieces: waits for memory, asks for a few pieces at a time, ends with all or an error. Memory
 * goes back when it fails or when the handler is through; pieces that come later are thrown away.
 */
export class BulkPull {
  readonly done: Promise<Uint8Array>;
  private resolve: (data: Uint8Array) => void = () => undefined;
  private reject: (error: unknown) => void = () => undefined;
  /** True while the budget counts the data. */
  private isGranted = false;
  /** Taken when the first piece arrives: requests whose data comes one after the other use the same memory in turn. */
  private buffer: Buffer | undefined;
  private asked = 0;
  private received = 0;
  private piecesOut = 0;
  /** Where a piece is landing, or was. */
  private landing: Uint8Array | undefined;
  private failure: Error | undefined;
  private handlerDone = false;
  private giveUpWaiting: (() => void) | undefined;
  private readonly stopTimer: () => void;

  constructor(
    readonly rpcId: number,
    private readonly length: number,
    timeLeftMs: number,
    private readonly connection: ServerConnection,
    private readonly budget: BulkBudget,
    private readonly onProgress?: DataProgress,
  ) {
    const timeoutMs = Math.min(timeLeftMs, TIMEOUT_MAX_MS);
    this.done = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    // A handler that does not look at the bytes does not have to look at their failure.
    this.done.catch(() => undefined);
    this.stopTimer = connection.side.timer.after(timeoutMs, () => {
      this.fail(new DaosError('TIMEDOUT', `received only ${this.received} of ${length} bytes of data within ${timeoutMs} ms`));
    });
    if (connection.isClosed) {
      this.fail(new DaosError('HG', 'connection lost'));
      return;
    }
    if (connection.pulls.has(rpcId)) {
      this.fail(new DaosError('PROTO', `RPC id ${rpcId} is used by two concurrent requests`));
      return;
    }
    if (connection.pulls.size >= SERVING_MAX) {
      this.fail(new DaosError('OVERLOAD_RETRY', `too many requests (${SERVING_MAX}) are waiting for data from the sender`));
      return;
    }
    connection.pulls.set(rpcId, this);
    this.giveUpWaiting = budget.take(length, () => this.begin());
    if (!this.giveUpWaiting) this.begin();
  }

  /**
   * Where the bytes [offset, offset + length) belong; undefined when nobody wants them any more. Throws DER_PROTO when
   * they were not asked for, or it is not their turn: with a piece twice and none of another, what was in the memory before
   * would pass for data.
   */
  place(offset: number, length: number): Uint8Array | undefined {
    if (offset !== this.received || offset >= this.asked || length !== this.pieceLength(offset)) {
      throw new DaosError('PROTO', 'unsolicited data');
    }
    if (this.isGranted) this.buffer ??= this.connection.side.pool.take(this.length);
    this.landing = this.buffer?.subarray(offset, offset + length);
    return this.landing;
  }

  /** The answer to one piece came; `status` is 0 when its bytes are in place. */
  pieceDone(status: number, length: number): void {
    this.piecesOut--;
    this.received += length;
    if (status !== 0) this.fail(DaosError.fromStatus(status, 'the sender canceled the request'));
    else if (this.received === this.length && this.buffer) this.complete(this.buffer);
    else {
      this.askMore();
      this.progress(0);
    }
    this.forgetWhenIdle();
  }

  /** So many bytes of the next piece are in place. */
  progress(pieceBytes: number): void {
    if (!this.buffer) return;
    try {
      this.onProgress?.(this.buffer, this.received + pieceBytes);
    } catch (error) {
      this.fail(error as Error);
    }
  }

  /** The connection is gone. */
  disconnected(): void {
    this.piecesOut = 0;
    this.fail(new DaosError('HG', 'connection lost while data was being pulled'));
    this.forgetWhenIdle();
  }

  finish(sent: readonly Uint8Array[] | undefined): void {
    this.handlerDone = true;
    // An error costs more than all the rest of a request.
    if (!this.isOver) this.fail(new DaosError('CANCELED', 'the request has already been replied to'));
    this.release(sent);
    this.forgetWhenIdle();
  }

  private get isOver(): boolean {
    return this.failure !== undefined || this.received === this.length;
  }

  private begin(): void {
    this.connection.side.metrics.bulks.increment();
    this.giveUpWaiting = undefined;
    this.isGranted = true;
    this.askMore();
  }

  private askMore(): void {
    while (!this.failure && this.piecesOut < BULK_PIECES_IN_FLIGHT && this.asked < this.length) {
      const length = this.pieceLength(this.asked);
      this.connection.askPiece(this.rpcId, this.asked, length);
      this.asked += length;
      this.piecesOut++;
    }
  }

  private pieceLength(offset: number): number {
    return Math.min(BULK_PIECE_BYTES, this.length - offset);
  }

  private complete(buffer: Buffer): void {
    this.stopTimer();
    this.resolve(buffer);
  }

  private fail(error: Error): void {
    if (this.isOver) return;
    this.failure = error;
    this.stopTimer();
    this.reject(error);
    this.release();
  }

  /** Gives memory back, or no longer waits for it. Nobody has a view of it but who sends `sent`: it has failed, or is through. */
  private release(sent?: readonly Uint8Array[]): void {
    const { side } = this.connection;
    if (this.giveUpWaiting) {
      this.giveUpWaiting();
      this.giveUpWaiting = undefined;
    } else if (this.isGranted) {
      this.isGranted = false;
      // memory that a transfer still writes to is left to the garbage collector
      const isFree = !this.landing || this.connection.abandonLanding(this.landing);
      if (isFree && this.buffer && !isAmong(this.buffer, sent)) side.pool.give(this.buffer);
      this.buffer = undefined;
      this.budget.release(this.length);
    }
  }

  /** A piece that is still to come has to be told from data that nobody asked for. */
  private forgetWhenIdle(): void {
    const { pulls } = this.connection;
    if (this.handlerDone && this.piecesOut === 0 && pulls.get(this.rpcId) === this) pulls.delete(this.rpcId);
  }
}

/** True when blocks are parts of this memory. */
function isAmong({ buffer }: Buffer, blocks: readonly Uint8Array[] = []): boolean {
  return blocks.some((block) => block.buffer === buffer);
}
