import type { Epoch, MapOp, PoolMap } from '@daos/common';

import type { RebuildOp } from '../../rpc.js';

/** Names a run; see `REBUILD_RUN`. Engines take a later one (by term, then generation) in place of an earlier one. */
export interface RebuildRun {
  readonly version: number;
  readonly op: RebuildOp;
  readonly term: bigint;
  readonly generation: number;
}

/** What one engine, or all together, have done for a run. */
export interface RebuildCounts {
  /** Shards of objects that have to move. */
  readonly found: number;
  readonly objects: number;
  readonly records: number;
  readonly bytes: number;
}

export interface EngineStatus extends RebuildCounts {
  /** Its scans have ended, and their work lists are announced. */
  readonly isScanned: boolean;
  /** Everything that this engine has to do is done, and lasts. */
  readonly isDone: boolean;
  /** 0, or the first error. */
  readonly status: number;
}

/** The engines of a pool as the leader calls them. Every call ends: by an answer, an error, or the signal. */
export interface RebuildEngines {
  prepare(rank: number, run: RebuildRun, signal: AbortSignal): Promise<Epoch>;
  start(rank: number, run: RebuildRun, epoch: Epoch, signal: AbortSignal): Promise<void>;
  startAnnounced(rank: number, run: RebuildRun, epoch: Epoch, signal: AbortSignal): Promise<void>;
  seal(rank: number, run: RebuildRun, signal: AbortSignal): Promise<void>;
  status(rank: number, run: RebuildRun, signal: AbortSignal): Promise<EngineStatus>;
  end(rank: number, run: RebuildRun, signal: AbortSignal): Promise<void>;
}

/** How the last movement of data ended. */
export interface RebuildOutcome extends RebuildCounts {
  readonly version: number;
  /** 0 or a negative DER number. */
  readonly errorStatus: number;
  readonly seconds: number;
}

/** What the pool's metadata keep about rebuild, for the next leader. */
export interface RebuildRecord {
  /** Shards may be where the map does not put them, or half there: they are deleted before anything is copied. */
  readonly isUnclean: boolean;
  /** Map version at which the administrator stopped it; 0: it was not stopped. Another map goes on. */
  readonly stoppedVersion: number;
  readonly last: RebuildOutcome | undefined;
}

export const REBUILD_RECORD_NEW: RebuildRecord = { isUnclean: false, stoppedVersion: 0, last: undefined };

/** Ends what a rebuild was for: the targets get the states that they have after it, or had before. */
export interface RebuildMapChange {
  readonly op: typeof MapOp.FINISH_REBUILD | typeof MapOp.REVERT_REBUILD;
  /** The map that the rebuild was for. */
  readonly version: number;
  readonly targets: readonly number[];
}

/**
 * The metadata of the pool whose service leads. Each call fails with DER_NOTLEADER when another one does. `record` is called in the
 * transaction, so no other change of the map comes between it and the commit. A map for which `endsMovement` holds is stored together
 * with `isUnclean`, whichever operation of the service makes it.
 */
export interface RebuildPool {
  readonly map: PoolMap;
  load(): Promise<RebuildRecord>;
  store(record: () => RebuildRecord): Promise<void>;
  /** Changes the map and stores the record, both or none. DER_STALE when the map has another version by now. */
  changeMap(change: RebuildMapChange, record: () => RebuildRecord): Promise<void>;
}

/** What a pool's users are told of its rebuild. */
export interface RebuildState extends RebuildOutcome {
  readonly state: 'idle' | 'busy' | 'done';
}

/** For the administrator. */
export type RebuildEvent =
  | { readonly kind: 'started' | 'finished'; readonly version: number }
  | { readonly kind: 'failed'; readonly version: number; readonly error: string };
