import { DaosError, type Uuid } from '@daos/common';

import type { Member } from '../../system/member.js';
import { SystemOp, type SystemChange, type SystemState } from '../../system/system_state.js';

/** An internal attribute, which replicas of older releases can apply too. */
const ATTR_RECOVERY = 'mgmt.recovery';
const VERSION = 1;

/** An engine that a recovery has excluded from the system. */
export interface GivenUp {
  readonly uuid: string;
  /** Once the engine has joined again, a later exclusion is an administrator's. */
  readonly incarnation: string;
  /** The pools that it was excluded from. Those that had excluded it before decide on its return themselves. */
  readonly pools: readonly Uuid[];
  /** Data with redundancy was given up with it. */
  readonly hasLostData?: true;
}

/** What an unfinished recovery has to do. Every step can be repeated. */
export interface RecoveryRun {
  /** Ranks that it gives up. */
  readonly lost: readonly number[];
  /** Absent ranks that are excluded only while the checker runs, which needs all others. */
  readonly parked: readonly number[];
  readonly readmitted: readonly number[];
  /** All engines are restarted, and these pools are checked meanwhile. Undefined if neither is needed. */
  readonly checks?: readonly Uuid[] | undefined;
  /** Pools whose service continues from a minority of its replicas. */
  readonly restored: readonly Uuid[];
  readonly exclusions: readonly { readonly pool: Uuid; readonly rank: number }[];
}

export interface RecoveryRecord {
  readonly givenUp: readonly GivenUp[];
  /** Pools whose loss was accepted. They are kept for ranks that return. */
  readonly lostPools: readonly Uuid[];
  readonly run?: RecoveryRun | undefined;
}

/** DER_DF_INCOMPT for the record of a later release. */
export function storedRecovery({ attributes }: SystemState): RecoveryRecord {
  const text = attributes.get(ATTR_RECOVERY);
  if (text === undefined) return { givenUp: [], lostPools: [] };
  const { version, ...record } = JSON.parse(text) as RecoveryRecord & { version: number };
  if (version !== VERSION) throw new DaosError('DF_INCOMPT', `the last recovery has a record of version ${version}: upgrade daos_server`);
  return record;
}

export function storeRecovery(record: RecoveryRecord): SystemChange {
  const isEmpty = record.givenUp.length === 0 && record.lostPools.length === 0 && !record.run;
  return {
    op: SystemOp.UPDATE_ATTRIBUTES,
    attributes: { [ATTR_RECOVERY]: isEmpty ? '' : JSON.stringify({ version: VERSION, ...record }) },
  };
}

/** The entry of a member that is still given up, or is being readmitted. */
export function givenUpEntry({ givenUp, run }: RecoveryRecord, { uuid, incarnation, rank }: Member): GivenUp | undefined {
  return givenUp.find((entry) => entry.uuid === uuid && (entry.incarnation === incarnation || run?.readmitted.includes(rank)));
}
