import type { PoolMap, Uuid } from '@daos/common';
import type { ServiceEdit, ServiceMetadata } from '@daos/mgmt/rpc';
import { CheckInconsistAction, type CheckInconsistClass, type CheckScanPhase } from '@daos/proto/chk/chk';

import type { PoolRecord } from '../../system/pool_record.js';
import type { ServiceView } from './evidence.js';

/** One idempotent step of a repair. */
export type RepairStep =
  | { readonly op: 'addRecord'; readonly record: Omit<PoolRecord, 'lastUpdate'> }
  | { readonly op: 'updateRecord'; readonly fields: Partial<PoolRecord> }
  | { readonly op: 'removeRecord' }
  | { readonly op: 'fence'; readonly ranks: readonly number[] }
  | { readonly op: 'unfence'; readonly rank: number }
  | { readonly op: 'destroyStorage'; readonly rank: number }
  | { readonly op: 'destroyContainer'; readonly rank: number; readonly container: Uuid }
  | { readonly op: 'retireReplica'; readonly rank: number }
  | { readonly op: 'dictate'; readonly rank: number; readonly termMin: number }
  | { readonly op: 'editService'; readonly voters: readonly number[]; readonly edit: ServiceEdit }
  | {
      readonly op: 'resetShards';
      readonly rank: number;
      readonly targets: readonly number[];
      readonly scmBytes: number;
      readonly nvmeBytes: number;
    }
  | {
      readonly op: 'storeMap';
      readonly rank: number;
      readonly map: ServiceMetadata['map'];
      readonly term: number;
      readonly svcRanks: readonly number[];
    };

/** One way to resolve a finding. */
export interface Choice {
  readonly action: CheckInconsistAction;
  readonly text: string;
  /** Ordered so that a check that is interrupted between two steps finds the rest again. */
  readonly steps: readonly RepairStep[];
}

/** An inconsistency in one pool. */
export interface Finding {
  readonly class: CheckInconsistClass;
  readonly phase: CheckScanPhase;
  readonly rank?: number;
  readonly container?: { readonly uuid: Uuid; readonly label?: string | undefined };
  readonly message: string;
  /** The first is the default, and never destroys data. */
  readonly choices: readonly [Choice, ...Choice[]];
  /** Later findings of the pool cannot be repaired unless this one is. */
  readonly isBlocking?: boolean;
}

export const IGNORE: Choice = { action: CheckInconsistAction.CIA_IGNORE, text: 'Leave it as it is', steps: [] };

/** The step that replaces a rank's copy of the pool map. */
export function storeMap(rank: number, service: ServiceView, map: PoolMap = service.map): RepairStep {
  return { op: 'storeMap', rank, map: encodeMap(map), term: service.knownTerm, svcRanks: service.members };
}

export function encodeMap(map: PoolMap): ServiceMetadata['map'] {
  return { version: map.version, bytes: map.encode() };
}

/** Identifies a finding across inspections of its pool. */
export function findingKey({ class: kind, rank, container }: Finding): string {
  return `${kind}/${rank}/${container?.uuid}`;
}
