import type { RpcCaller } from '@daos/cart';
import type { Hlc, Uuid } from '@daos/common';

/** A pool as the management service knows it. */
export interface FoundPool {
  readonly uuid: Uuid;
  readonly label: string | undefined;
  readonly serviceRanks: readonly number[];
}

/** Counts the requests for objects that this client sends, by the names of their RPCs. */
export interface RequestMeter {
  /** One is on its way; `isResent`: it may have arrived before. */
  began(rpc: string, pool: Uuid, isResent: boolean): void;
  /** It took `us` microseconds; `bytes` of data went or came along. */
  succeeded(rpc: string, pool: Uuid, us: number, bytes: number): void;
  failed(rpc: string, pool: Uuid, error: unknown): void;
}

/** What the client halves of the services need of the system they talk to. */
export interface DcSystem {
  readonly name: string;
  readonly cart: RpcCaller;
  readonly hlc: Hlc;
  /** The latest timestamp that has come from a server. Absent where `hlc` follows the servers' clocks. */
  serverTime?(): bigint;
  /** Its servers run 0.7.0 or earlier, and ignore `ObjFlag.UNLESS_PUNCHED`. */
  readonly hidesPunches?: boolean;
  /** Absent when nobody wants to know. */
  readonly meter?: RequestMeter | undefined;
  /** Ranks of the system's engines. */
  ranks(): readonly number[];
  /** Asks the agent again where the engines are; calls close together share one request. Never fails. */
  refreshRanks?(): Promise<void>;
  /** Signed credential of the calling user, from the agent. */
  credential(): Promise<Uint8Array>;
  /** Tells the agent of a handle that was opened: it has the handle closed when this process ends without doing so. Never fails. */
  notifyPoolConnect?(pool: Uuid, handle: Uuid): Promise<void>;
  /** The handle was closed. Never fails. */
  notifyPoolDisconnect?(pool: Uuid, handle: Uuid): Promise<void>;
  /** Asks the management service. DER_NONEXIST when there is no such pool. */
  findPool(labelOrUuid: string, options?: DcOptions): Promise<FoundPool>;
}

/** Options of every call that may wait. */
export interface DcOptions {
  readonly signal?: AbortSignal | undefined;
  /** Deadline of the whole operation with its retries, in ms. Default 60 s. */
  readonly timeoutMs?: number | undefined;
}
