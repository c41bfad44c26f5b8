import { isDaosError, isTransient, retrying, type RetryClock } from '@daos/common';

import { IvClassId } from './iv_types.js';

/** As DAOS waits: an id of an object is wanted at once, other changes can take their time. */
const OID_RETRY_MS = 1;
const RETRY_MS = 1000;

export interface IvRetryRules {
  /** The system is being checked: a rank that is missing stays so. */
  readonly isChecking: boolean;
  /** The call is an update that the others hear of. */
  readonly isSynced: boolean;
  readonly isMasterKnown: () => boolean;
  readonly isStopping: () => boolean;
  readonly clock: RetryClock;
}

/** Tries again after failures that pass, until the namespace stops. */
export function ivRetrying<T>(classId: number, rules: IvRetryRules, call: () => Promise<T>): Promise<T> {
  const pauseMs = classId === IvClassId.OID ? OID_RETRY_MS : RETRY_MS;
  return retrying(
    {
      clock: rules.clock,
      isOver: rules.isStopping,
      pauses: { nextMs: () => pauseMs },
      mayPass: (error) => mayPass(error, rules),
    },
    call,
  );
}

function mayPass(error: unknown, { isChecking, isSynced, isMasterKnown }: IvRetryRules): boolean {
  if (!isTransient(error) || (isChecking && isDaosError(error, 'GRPVER', 'OOG'))) return false;
  // what others are to hear of must begin at the new master
  return !(isSynced && isDaosError(error, 'NOTLEADER') && isMasterKnown());
}
