import { faults, parseUnsigned, systemClock, type Clock } from '@daos/gurt';

import type { FaultHook } from '../fault.js';
import { SWIM_MODULE } from './rpc.js';

/** DAOS's id of the fault that silences a member: what it sends to others for SWIM is lost. */
export const SWIM_DROP_FAULT = 65057;

/**
 * Lets `SWIM_DROP_FAULT` strike on a context. The argument of the fault's attribute, `delay=S,rank=R`, says how many seconds
 * from now it begins and at which rank alone; without it, it strikes at once and everywhere.
 */
export function swimDropFault(ownRank: () => number | undefined, clock: Clock = systemClock): FaultHook {
  const startMs = clock.monotonicMs();
  return {
    faultAt({ opcode }) {
      const attribute = opcode >>> 24 === SWIM_MODULE ? faults.lookup(SWIM_DROP_FAULT) : undefined;
      if (!attribute) return undefined;
      const rank = numberIn(attribute.argument, 'rank');
      const delayS = numberIn(attribute.argument, 'delay') ?? 0;
      if ((rank !== undefined && rank !== ownRank()) || clock.monotonicMs() - startMs < delayS * 1000) return undefined;
      return faults.shouldFail(SWIM_DROP_FAULT) ? { action: 'drop' } : undefined;
    },
  };
}

function numberIn(argument: string | undefined, name: string): number | undefined {
  const value = argument
    ?.split(',')
    .find((part) => part.startsWith(`${name}=`))
    ?.slice(name.length + 1);
  return parseUnsigned(value);
}
