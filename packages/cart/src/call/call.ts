import { setMaxListeners } from 'node:events';

import { DaosError } from '@daos/common';

import { totalLength } from '../wire/frame_writer.js';
import { DATA_BYTES_MAX, INLINE_BYTES_MAX } from '../limits.js';
import { countFailure, type NetMetrics } from '../net_metrics.js';
import { RpcFeature, type CallOptions, type CallResult, type RpcDef } from '../types.js';

const NO_DATA: readonly Uint8Array[] = [];

/** One RPC on its way, as its sender sees it. */
export class Call {
  readonly data: readonly Uint8Array[];
  readonly dataLength: number;
  readonly sink: CallOptions['sink'];
  /** Sum of `RpcFeature`s. */
  readonly features: number;
  settled = false;
  /** Pieces of its data that the peer can read by RMA. A server may reply before it has read them. */
  exposedPieces = 0;
  /** It has ended, and its caller hears of it when no transfer uses its memory any more. */
  isLeaving = false;
  /** Place in the table of the connection; -1 while it waits. */
  slot = -1;
  /** Where the reply's data is landing now. */
  target: Uint8Array | undefined;
  /** Called once, when the call is settled. */
  onSettled: (() => void) | undefined;
  private signal: AbortSignal | undefined;
  private onAbort: (() => void) | undefined;

  constructor(
    readonly rpc: RpcDef<unknown, unknown>,
    readonly input: unknown,
    readonly rank: number,
    readonly tag: number,
    readonly deadlineMs: number,
    readonly timeoutMs: number,
    options: CallOptions | undefined,
    private readonly resolve: (result: CallResult<unknown>) => void,
    private readonly reject: (error: unknown) => void,
    private readonly metrics: NetMetrics,
  ) {
    this.data = options?.data ?? NO_DATA;
    this.dataLength = totalLength(options?.data);
    this.sink = options?.sink;
    this.features = rpc.features;
    if (this.dataLength > DATA_BYTES_MAX) {
      throw new DaosError('OVERFLOW', `${rpc.name}: ${this.dataLength} bytes exceed the limit of ${DATA_BYTES_MAX}`);
    }
    if (this.features & RpcFeature.NO_REPLY && this.dataLength > INLINE_BYTES_MAX) {
      throw new DaosError('OVERFLOW', `${rpc.name}: ${this.dataLength} bytes exceed the limit of ${INLINE_BYTES_MAX} for a one-way RPC`);
    }
  }

  /** Runs `abort` when the signal fires, until the call is settled. */
  listenTo(signal: AbortSignal, abort: () => void): void {
    this.signal = signal;
    this.onAbort = abort;
    // one signal may be for many calls, which is no leak
    setMaxListeners(0, signal);
    signal.addEventListener('abort', abort, { once: true });
  }

  succeed(output: unknown, data: Uint8Array): void {
    if (!this.settle()) return;
    this.metrics.completed.increment();
    this.resolve({ output, data });
  }

  fail(error: unknown): void {
    if (!this.settle()) return;
    countFailure(this.metrics, error);
    this.reject(error);
  }

  /** `POOL_QUERY to rank 1 tag 0`, for messages. */
  get subject(): string {
    return `${this.rpc.name} to rank ${this.rank} tag ${this.tag}`;
  }

  private settle(): boolean {
    if (this.settled) return false;
    this.settled = true;
    if (this.onAbort) this.signal?.removeEventListener('abort', this.onAbort);
    this.onSettled?.();
    return true;
  }
}
