import { DaosError } from '@daos/common';

import type { RebuildOp } from '../rpc.js';

/** See `REBUILD_RUN`. */
export interface RunId {
  readonly version: number;
  readonly op: number;
  readonly term: bigint;
  readonly generation: number;
}

/** Negative when `a` was begun before `b`, 0 when they are one. */
export function compareRuns(a: RunId, b: RunId): number {
  if (a.term !== b.term) return a.term < b.term ? -1 : 1;
  return a.generation - b.generation;
}

export function runText({ version, op, term, generation }: RunId): string {
  return `run ${term}.${generation} (operation ${op}, map version ${version})`;
}

/** DER_NOSYS for an operation that engines do not know. */
export function opOf({ op }: RunId): RebuildOp {
  if (op === 0 || op === 1 || op === 2) return op;
  throw new DaosError('NOSYS', `rebuild operation ${op} is not supported`);
}
