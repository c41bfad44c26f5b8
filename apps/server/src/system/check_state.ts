import type { Uuid } from '@daos/common';
import { encodeMessage } from '@daos/proto';
import { CheckReport, type CheckInstStatus, type CheckPoolStatus, type CheckScanPhase } from '@daos/proto/chk/chk';

import type { Policies } from '../mgmt/check/policy.js';
import { SystemOp, type SystemChange, type SystemState } from './system_state.js';

/* The checker's state consists of internal attributes, which replicas of older releases can apply too. */
const ATTR_ENABLED = 'mgmt.check.enabled';
const ATTR_POLICIES = 'mgmt.check.policies';
const ATTR_RUN = 'mgmt.check.run';
const ATTR_REPORT = 'mgmt.check.report.';

/** The progress of a check in one pool. */
export interface PoolProgress {
  readonly status: CheckPoolStatus;
  readonly phase: CheckScanPhase;
  /** Ranks that store the pool. */
  readonly ranks: readonly number[];
  readonly endMs?: number;
}

/** The latest check since the checker was enabled. */
export interface RunRecord {
  readonly id: string;
  readonly status: CheckInstStatus;
  readonly flags: number;
  readonly policies: Policies;
  readonly startMs: number;
  readonly endMs?: number;
  readonly pools: Readonly<Record<Uuid, PoolProgress>>;
}

export function isCheckerEnabled({ attributes }: SystemState): boolean {
  return attributes.has(ATTR_ENABLED);
}

/** Also discards the progress of the last check: once pools have been in use, it cannot be resumed. */
export function setCheckerEnabled(isEnabled: boolean): SystemChange {
  return change({ [ATTR_ENABLED]: isEnabled ? 'true' : '', [ATTR_RUN]: '' });
}

export function storedPolicies({ attributes }: SystemState): Policies {
  return JSON.parse(attributes.get(ATTR_POLICIES) ?? '{}') as Policies;
}

export function storePolicies(policies: Policies): SystemChange {
  return change({ [ATTR_POLICIES]: JSON.stringify(policies) });
}

export function storedRun({ attributes }: SystemState): RunRecord | undefined {
  const text = attributes.get(ATTR_RUN);
  return text === undefined ? undefined : (JSON.parse(text) as RunRecord);
}

/** Stores the run and removes the given reports, atomically. */
export function storeRun(run: RunRecord, removed: readonly CheckReport[] = []): SystemChange {
  return change({ [ATTR_RUN]: JSON.stringify(run), ...Object.fromEntries(removed.map(({ seq }) => [ATTR_REPORT + seq, ''])) });
}

/** In the order in which they were made. */
export function storedReports({ attributes }: SystemState): CheckReport[] {
  return [...attributes]
    .filter(([key]) => key.startsWith(ATTR_REPORT))
    .map(([, value]) => CheckReport.decode(Buffer.from(value, 'base64')))
    .sort((a, b) => Number(a.seq - b.seq));
}

export function storeReport(report: CheckReport): SystemChange {
  return change({ [ATTR_REPORT + report.seq]: Buffer.from(encodeMessage(CheckReport, report)).toString('base64') });
}

function change(attributes: Readonly<Record<string, string>>): SystemChange {
  return { op: SystemOp.UPDATE_ATTRIBUTES, attributes };
}
