import { ComponentStatus, type PoolMap, type PoolTarget } from '@daos/common';
import { isExcluded } from '@daos/common/internal';

/*
 * Which excluded ranks a pool reintegrates automatically, and when. No I/O and no clock: `auto_reintegration.ts` drives it.
 * 1. Failure detection excludes a rank: `withFailures` records its targets.
 * 2. Any command of the administrator that names a target takes it off the record (`withoutTargets`), so that command stands.
 * 3. `planReturns` says for each recorded rank whether it is due.
 * 4. `withAttempt` counts the reintegration. A rank that fails again, or whose reintegration is reverted, waits longer each time.
 */

/** One failure of a target. A later exclusion has another `failSeq`, so a record never applies to it. */
export type TargetFailure = Pick<PoolTarget, 'id' | 'failSeq'>;

/** A rank that failure detection has excluded. The record outlives the rank's return, for the back-off. */
export interface Absence {
  readonly rank: number;
  readonly targets: readonly TargetFailure[];
  /** Recent automatic reintegrations, and the wall-clock time of the last one. */
  readonly attempts: number;
  readonly attemptedMs: number;
}

export interface ReturnFacts {
  readonly map: PoolMap;
  readonly absences: readonly Absence[];
  readonly isAlive: (rank: number) => boolean;
  readonly nowMs: number;
  /** Default `BACKOFF_MS`. */
  readonly backoffMs?: number | undefined;
  /** The policy or command that prevents automatic reintegration, if any. */
  readonly objection: string | undefined;
  /** For each unclean container, the map version at which it was last healthy. */
  readonly uncleanSince: readonly number[];
}

/** An administrator may reintegrate a `held` rank. A `queued` one waits for another rank, and reintegrating it now could lose data. */
export type ReturnVerdict = { readonly state: 'due' | 'away' } | { readonly state: 'held' | 'queued'; readonly reason: string };

export type RankReturn = ReturnVerdict & {
  readonly rank: number;
  /** By index on the rank. */
  readonly targets: readonly number[];
};

/** The minimum time between the first and the second reintegration of a rank. It doubles with each further one. */
const BACKOFF_MS = 60_000;
const BACKOFF_MS_MAX = 3_600_000;
const DOUBLINGS_MAX = 16;
/** A rank that has needed no reintegration for so long starts without a back-off. */
const FORGET_MS = 2 * BACKOFF_MS_MAX;
const { UP, UPIN, DOWN } = ComponentStatus;

/** Records the targets that failure detection has taken out between two maps. A draining target was meant to leave. */
export function withFailures(absences: readonly Absence[], before: PoolMap, after: PoolMap): Absence[] {
  const failed = after.targets.filter((target) => isExcluded(target) && ((before.targetById(target.id)?.status ?? 0) & (UP | UPIN)) !== 0);
  const byRank = new Map(absences.map((absence) => [absence.rank, absence]));
  for (const { rank, id, failSeq } of failed) {
    const known = byRank.get(rank) ?? { rank, targets: [], attempts: 0, attemptedMs: 0 };
    byRank.set(rank, { ...known, targets: [...known.targets.filter((other) => other.id !== id), { id, failSeq }] });
  }
  return [...byRank.values()];
}

export function withoutTargets(absences: readonly Absence[], ids: readonly number[]): Absence[] {
  return absences
    .map((absence) => ({ ...absence, targets: absence.targets.filter(({ id }) => !ids.includes(id)) }))
    .filter(({ targets }) => targets.length > 0);
}

export function withAttempt(absences: readonly Absence[], ranks: readonly number[], nowMs: number): Absence[] {
  return absences.map((absence) => {
    if (!ranks.includes(absence.rank)) return absence;
    const recent = nowMs - absence.attemptedMs < FORGET_MS ? absence.attempts : 0;
    return { ...absence, attempts: recent + 1, attemptedMs: nowMs };
  });
}

/** The targets that are out because failure detection excluded them. */
export function absentTargets(map: PoolMap, absences: readonly Absence[]): PoolTarget[] {
  return absences
    .flatMap(({ targets }) => targets)
    .flatMap(({ id, failSeq }) => {
      const target = map.targetById(id);
      return target && isExcluded(target) && target.failSeq === failSeq ? [target] : [];
    });
}

/** A verdict for each rank that has absent targets. */
export function planReturns(facts: ReturnFacts): RankReturn[] {
  return facts.absences.flatMap((absence) => {
    const targets = absentTargets(facts.map, [absence]);
    if (targets.length === 0) return [];
    return [{ rank: absence.rank, targets: targets.map(({ index }) => index), ...verdictOn(absence, targets, facts) }];
  });
}

/** Whether a target is out, or still being refilled, after a failure that ended or ends after map version `since`. Drains set no flags. */
export function isOutAfterFailure({ status, flags, inOutVersion }: PoolTarget, since: number): boolean {
  return status === DOWN || (flags !== 0 && inOutVersion > since);
}

function verdictOn(absence: Absence, targets: readonly PoolTarget[], facts: ReturnFacts): ReturnVerdict {
  const { map, isAlive, objection, nowMs } = facts;
  const held = (reason: string): ReturnVerdict => ({ state: 'held', reason });
  if (!isAlive(absence.rank)) return { state: 'away' };
  const dead = map.servingTargets().find(({ rank }) => !isAlive(rank));
  if (dead) return { state: 'queued', reason: `rank ${dead.rank} is dead and still in the pool` };
  const first = mustReturnFirst(targets, facts);
  if (first) return { state: 'queued', reason: `rank ${first.rank} holds data of an unclean container and has to return first` };
  if (objection !== undefined) return held(objection);
  const waitMs = backoffLeftMs(absence, nowMs, facts.backoffMs ?? BACKOFF_MS);
  return waitMs > 0 ? held(`it has failed repeatedly; the next attempt is in ${Math.ceil(waitMs / 1000)} s`) : { state: 'due' };
}

/**
 * A container that was written while these targets were out has objects on stand-ins. If a stand-in has failed since, the only copies
 * are there, and reintegrating these targets first would move their place in the layout, which rules out an automatic recovery.
 */
function mustReturnFirst(targets: readonly PoolTarget[], { map, uncleanSince }: ReturnFacts): PoolTarget | undefined {
  const versions = uncleanSince.filter((since) => targets.some(({ failSeq }) => failSeq <= since));
  return map.targets.find((other) => versions.some((since) => other.failSeq > since && isOutAfterFailure(other, since)));
}

/** A wall clock that was set back ends the back-off instead of extending it. */
function backoffLeftMs({ attempts, attemptedMs }: Absence, nowMs: number, firstMs: number): number {
  if (attempts === 0 || nowMs < attemptedMs) return 0;
  return attemptedMs + Math.min(firstMs * 2 ** Math.min(attempts - 1, DOUBLINGS_MAX), BACKOFF_MS_MAX) - nowMs;
}
