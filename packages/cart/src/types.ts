import type { DaosError, Epoch } from '@daos/common';

import type { BodyReader } from './wire/body_reader.js';
import type { BodyWriter } from './wire/body_writer.js';

/**
 * An RPC, declared once by `defineRpc` and used by both halves of a service. The opcode is
 * `module << 24 | version << 16 | index`.
 */
export interface RpcDef<Req, Rep> {
  readonly name: string;
  readonly opcode: number;
  /** Sum of `RpcFeature`s. */
  readonly features: number;
  /** Who may call it; undefined is anyone. */
  readonly callers?: RpcCallers | undefined;
  readonly request: MessageCodec<Req>;
  readonly reply: MessageCodec<Rep>;
}

/** A caller that says that it is an engine of the system and does not prove it. */
export interface Impostor {
  /** The rank that it speaks for. */
  readonly rank: number;
  /** Its address, for log lines. */
  readonly peer: string;
}

/** `servers`: engines of the system only. */
export type RpcCallers = 'servers' | 'anyone';

/** How an RPC is sent, apart from its fields. */
export const RpcFeature = {
  /** One way: the call is over when it is sent. */
  NO_REPLY: 2,
  /** The call waits as long as the peer is a member of the group. */
  NO_TIMEOUT: 4,
  /** The call overtakes those that wait for room on the wire. */
  QUEUE_FRONT: 8,
} as const;

/** An RPC without reply, declared by `defineOneWayRpc`. */
export interface OneWayRpc<Req> extends RpcDef<Req, undefined> {
  readonly oneWay: true;
}

/** Encoder and decoder of one message body: a msgpack array in declared field order. */
export interface MessageCodec<T> {
  /** The `Field`s that the message was declared with, by name. */
  readonly fields?: Readonly<Record<string, unknown>>;
  /** The encoded message. Throws DER_INVAL when a value does not fit its field. */
  encode(value: T): Uint8Array;
  /** Same, behind what `out` already holds. */
  write(out: BodyWriter, value: T): void;
  /** Throws DER_PROTO for anything but one well-formed message. */
  decode(bytes: Uint8Array): T;
  /** Same, from a reader that ends where the message does. */
  read(reader: BodyReader): T;
}

/** A rank and the index of the xstream's network context: tag 0 is the system xstream, tag 2 + t is target t. */
export interface Endpoint {
  readonly rank: number;
  readonly tag: number;
}

export const TAG_SYSTEM = 0;
export const TAG_SWIM = 1;
export function targetTag(target: number): number {
  return target + 2;
}

/** A member of the primary group. `uri` is where its tag 0 listens, e.g. `ofi+tcp://127.0.0.1:31416`. */
export interface GroupMember {
  readonly rank: number;
  readonly uri: string;
  /** HLC of the start of its engine; undefined or 0: unknown. */
  readonly incarnation?: bigint;
}

/** Memory of so many bytes, or none. */
export type ReplySink = (bytes: number) => Uint8Array | undefined;

export interface CallOptions {
  /**
   * Bytes that travel behind the body, not copied: they belong to the call until it ends, however it does. Above the inline limit
   * they go as bulk in bounded pieces.
   */
  readonly data?: readonly Uint8Array[] | undefined;
  /**
   * Where the bytes behind the reply land when they fill it exactly; else a buffer of their own is made. A function is asked when many bytes
   * are about to come. The memory belongs to the call until that ends.
   */
  readonly sink?: Uint8Array | ReplySink | undefined;
  /** Deadline of the whole call in ms; default that of the context. DER_TIMEDOUT when it passes. */
  readonly timeoutMs?: number | undefined;
  /** Abort gives DER_CANCELED. */
  readonly signal?: AbortSignal | undefined;
  /** Receives a function that fails the call with a given error. It costs less than a signal for each call. */
  readonly onStart?: ((cancel: (error: DaosError) => void) => void) | undefined;
}

export interface CallResult<Rep> {
  readonly output: Rep;
  /** Bytes that came behind the reply's body; empty when there were none. A view into `sink` when it was used. */
  readonly data: Uint8Array;
}

/**
 * The sending side of CaRT, in clients and in engines. A failure is a `DaosError`: the status and message that the
 * remote handler answered, or a transport error (UNREACH, TIMEDOUT, HG, CANCELED, OOG for an unknown rank).
 */
export interface RpcCaller {
  /** True when no call can succeed any more; undefined: it never is. */
  readonly isClosed?: boolean;
  call<Req, Rep>(to: Endpoint, rpc: RpcDef<Req, Rep>, input: Req, options?: CallOptions): Promise<CallResult<Rep>>;
}

/**
 * The first `bytes` bytes of `data` have arrived; it is the buffer that the pull resolves with. If the pull fails, the buffer is reused at
 * once. An error that this throws fails the pull.
 */
export type DataProgress = (data: Uint8Array, bytes: number) => void;

/** One request as its handler sees it. */
export interface RpcRequest<Req> {
  readonly input: Req;
  /** Length of the bytes behind the body, inline or bulk. */
  readonly dataLength: number;
  /**
   * Bytes behind the body: at once when they came inline, pulled from the client's bulk handle otherwise.
   * The view is valid until the handler's promise settles; it may be sent back as data of the reply.
   * `onProgress` of the first call follows a pull until just before its last bytes.
   */
  data(onProgress?: DataProgress): Uint8Array | Promise<Uint8Array>;
  /**
   * Keeps what `data` has returned valid beyond the handler, until the result is called; the reply must not contain it.
   * Absent where that memory is never reused.
   */
  keepData?(data: Uint8Array): () => void;
  /** How long the sender still waits, in ms; at least 1, Infinity when it waits for ever. */
  timeLeftMs(): number;
  /** HLC of the message, already merged into this process's clock (of SWIM's, unless it is too far ahead). */
  readonly hlc: Epoch;
  /** Rank of the sender, undefined for clients. */
  readonly srcRank: number | undefined;
  /** Tag it was received on. */
  readonly tag: number;
  /** Textual address of the sender, for log lines. */
  readonly peer: string;
}

export interface RpcReply<Rep> {
  readonly output: Rep;
  readonly data?: readonly Uint8Array[];
  /** Called once, when `data` is read no more: it has left the process, or never will. */
  readonly onSent?: (() => void) | undefined;
}

/** A thrown `DaosError` is answered with its status and message; any other error is logged and answered DER_MISC. */
export type RpcHandler<Req, Rep> = (request: RpcRequest<Req>) => RpcReply<Rep> | Promise<RpcReply<Rep>>;

/** Handler of a one-way RPC. What it throws is logged. */
export type OneWayHandler<Req> = (request: RpcRequest<Req>) => void | Promise<void>;
