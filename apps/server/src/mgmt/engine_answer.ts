import { DaosError, Retry } from '@daos/common';

/** True when a call failed because the engine said no. */
export function isEngineAnswer(error: unknown): boolean {
  return error instanceof DaosError && !Retry.isDrpcUnanswered(error);
}
