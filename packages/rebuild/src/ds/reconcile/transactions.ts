import { DaosError, type Epoch, type Uuid } from '@daos/common';
import { DtxStanding, type DtxTry } from '@daos/dtx/ds';
import { isAbsent } from '@daos/dtx/internal';
import { forEachLimit } from '@daos/gurt';
import { newest } from '@daos/object/internal';

import { RECONCILE_DECIDE, RECONCILE_PREPARED, RECONCILE_VOTE } from '../../reconcile_rpc.js';
import { TARGETS_IN_FLIGHT, type SessionCalls, type TargetAddress } from './calls.js';

/** A target of a restored pool. */
export interface RestoredTarget extends TargetAddress {
  readonly moment: Epoch;
  /** It is in service, and its image has all shards that the pool map gives it. */
  readonly isComplete: boolean;
}

export interface Vote extends Pick<RestoredTarget, 'moment' | 'isComplete'> {
  readonly standing: DtxStanding;
}

/**
 * A transaction commits if any participant has committed it. It aborts if one does not know it although its image is as new as all that
 * have prepared it. Applying the decision to some of the participants does not change it.
 */
export function isCommitted(votes: readonly Vote[]): boolean {
  if (votes.some(({ standing }) => standing === DtxStanding.COMMITTED)) return true;
  if (votes.some(({ standing }) => standing === DtxStanding.UNDECIDED))
    throw new DaosError('INPROGRESS', 'a transaction is still being prepared');
  const preparedAt = newest(votes.flatMap(({ standing, moment }) => (standing === DtxStanding.PREPARED ? [moment] : [])));
  return !votes.some(({ standing, moment, isComplete }) => isAbsent(standing) && isComplete && moment >= preparedAt);
}

/** Decides all transactions of a container that are prepared on any of the targets. */
export async function decideTransactions(calls: SessionCalls, container: Uuid, targets: readonly RestoredTarget[]): Promise<void> {
  for (const holder of targets)
    for (let isDone = false; !isDone;) isDone = await calls.patiently(() => decideSome(calls, container, holder, targets));
}

/** True if the holder had none. */
async function decideSome(
  calls: SessionCalls,
  container: Uuid,
  holder: RestoredTarget,
  targets: readonly RestoredTarget[],
): Promise<boolean> {
  const place = { ...calls.id, container };
  const { prepared } = (await calls.call(holder, RECONCILE_PREPARED, place)).output;
  if (prepared.length === 0) return true;
  const votes = new Map<DtxTry, Vote[]>(prepared.map((attempt) => [attempt, []]));
  const held = new Map<RestoredTarget, DtxTry[]>();
  await forEachLimit(targets, TARGETS_IN_FLIGHT, async (to) => {
    const attempts = prepared.filter(
      ({ participants }) => to === holder || participants.some(({ rank, target }) => rank === to.rank && target === to.target),
    );
    if (attempts.length === 0) return;
    const standings = (await calls.call(to, RECONCILE_VOTE, { ...place, attempts })).output.standings as readonly DtxStanding[];
    attempts.forEach((attempt, i) => votes.get(attempt)?.push({ ...to, standing: standings[i] ?? DtxStanding.UNDECIDED }));
    held.set(
      to,
      attempts.filter((_, i) => !isAbsent(standings[i])),
    );
  });
  const committed = new Set([...votes].flatMap(([attempt, cast]) => (isCommitted(cast) ? [attempt] : [])));
  await forEachLimit(held, TARGETS_IN_FLIGHT, ([to, attempts]) => {
    const [commits, aborts] = [attempts.filter((one) => committed.has(one)), attempts.filter((one) => !committed.has(one))];
    return calls.call(to, RECONCILE_DECIDE, { ...place, commits, aborts });
  });
  return false;
}
