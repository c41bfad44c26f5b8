import type { Epoch } from '@daos/common';
import type { SimProcess, SimRpc, SimRpcMessage } from '@daos/simulation';

import type { EngineStatus, RebuildRun } from '../../src/ds/leader/types.js';

/** One shard of an object on one target. */
export interface Place {
  readonly object: number;
  readonly shard: number;
  readonly targetId: number;
}

/** A value, or undefined for a punch. */
export interface Entry {
  readonly epoch: Epoch;
  readonly value: string | undefined;
}

export type Request =
  | { readonly kind: 'prepare' | 'seal' | 'status' | 'end'; readonly run: RebuildRun }
  | { readonly kind: 'start' | 'startAnnounced'; readonly run: RebuildRun; readonly epoch: Epoch }
  | { readonly kind: 'discard'; readonly targets: readonly number[] }
  | { readonly kind: 'announce' | 'list'; readonly run: RebuildRun; readonly rank: number }
  | { readonly kind: 'export'; readonly run: RebuildRun; readonly place: Place; readonly epoch: Epoch; readonly part: number }
  | { readonly kind: 'write'; readonly mapVersion: number; readonly place: Place; readonly entry: Entry }
  | { readonly kind: 'read'; readonly mapVersion: number; readonly place: Place };

export type Reply = Epoch | EngineStatus | readonly Place[] | readonly Entry[] | string | undefined;
export type Packet = SimRpcMessage<Request, Reply>;
export type Process = SimProcess<Packet>;
export type Rpc = SimRpc<Request, Reply>;
