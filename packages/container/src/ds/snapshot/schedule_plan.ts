// What a snapshot schedule asks for. A slot is an hour, a day or a week from Monday, in UTC, and gets one snapshot.
import { hlcToUnixNs, type Epoch } from '@daos/common';
import { SNAPSHOT_PERIODS, scheduledCount, type SnapshotPeriod } from '@daos/common/internal';

import type { StoredSnapshot } from './store.js';

const HOUR_MS = 3_600_000;
const SLOT_MS = { hourly: HOUR_MS, daily: 24 * HOUR_MS, weekly: 7 * 24 * HOUR_MS } as const;
const A_MONDAY_MS = Date.UTC(1970, 0, 5);
/** Covers an election and the exclusion of a rank. */
const GRACE_MS = 300_000;

export interface ScheduleState {
  /** The value of `snap_schedule`, and when it was set. */
  readonly schedule: bigint;
  readonly setAt: Epoch;
  /** Ascending by epoch. */
  readonly snapshots: readonly StoredSnapshot[];
  readonly now: Epoch;
}

/** The beginning of the slot that contains an epoch, in Unix milliseconds. */
export function slotOf(period: SnapshotPeriod, epoch: Epoch): number {
  return msOf(epoch) - ((msOf(epoch) - A_MONDAY_MS) % SLOT_MS[period]);
}

/** The snapshots that the present slots lack. */
export function dueSnapshots(state: ScheduleState): { period: SnapshotPeriod; name: string }[] {
  const { snapshots, now } = state;
  return activePeriods(state)
    .filter((period) => !slotsTaken(state, period).includes(slotOf(period, now)))
    .map((period) => {
      const name = nameOf(period, slotOf(period, now));
      return { period, name: snapshots.some((other) => other.name === name) ? `${name}.${now.toString(16)}` : name };
    });
}

/** The schedule's own snapshots beyond its counts, unless they are held. A period that is turned off keeps those that it has. */
export function surplusSnapshots(state: ScheduleState): Epoch[] {
  const held = new Set(state.snapshots.flatMap(({ epoch, holds }) => (holds ? epoch : [])));
  return activePeriods(state)
    .flatMap((period) => ownOf(state, period).slice(0, -scheduledCount(state.schedule, period)))
    .filter((epoch) => !held.has(epoch));
}

/** The name of a snapshot that is overdue, or else of one whose slot has just passed without it. */
export function missedSnapshot(state: ScheduleState): { name: string; isOverdue: boolean } | undefined {
  const { schedule, setAt, now } = state;
  const overdue = dueSnapshots(state).find(({ period }) => msOf(now) - Math.max(slotOf(period, now), msOf(setAt)) > GRACE_MS);
  if (overdue) return { name: overdue.name, isOverdue: true };
  for (const period of activePeriods(state)) {
    const previous = slotOf(period, now) - SLOT_MS[period];
    const isExpected = previous >= msOf(setAt) && scheduledCount(schedule, period) > 1;
    if (isExpected && !slotsTaken(state, period).includes(previous)) return { name: nameOf(period, previous), isOverdue: false };
  }
  return undefined;
}

function activePeriods({ schedule }: ScheduleState): SnapshotPeriod[] {
  return SNAPSHOT_PERIODS.filter((period) => scheduledCount(schedule, period) > 0);
}

function ownOf({ snapshots }: ScheduleState, period: SnapshotPeriod): Epoch[] {
  return snapshots.filter((snapshot) => snapshot.period === period).map(({ epoch }) => epoch);
}

function slotsTaken(state: ScheduleState, period: SnapshotPeriod): number[] {
  return ownOf(state, period).map((epoch) => slotOf(period, epoch));
}

/** `hourly.2027-01-02_0300`, `daily.2027-01-02`. */
function nameOf(period: SnapshotPeriod, slotMs: number): string {
  const time = new Date(slotMs).toISOString();
  return `${period}.${time.slice(0, 10)}${period === 'hourly' ? `_${time.slice(11, 13)}00` : ''}`;
}

function msOf(epoch: Epoch): number {
  return Number(hlcToUnixNs(epoch) / 1_000_000n);
}
