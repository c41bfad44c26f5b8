import { DaosError } from '@daos/common';
import { ContextError } from '@daos/control';

/** Commands print common statuses without their detail, but always with their context. */
export function refusal(der: DaosError['der'], reason: string): ContextError {
  return new ContextError(reason, new DaosError(der));
}

/** A rejection handler for a call whose errors name their remedy. */
export function explain(error: unknown): never {
  throw error instanceof DaosError ? refusal(error.der, error.detail) : error;
}
