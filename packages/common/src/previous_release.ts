// One release of skew: engines mix only with those of the previous release, and a client needs servers no older than that.
import { DaosError, isDaosError } from './error.js';
import { versionOfLevel, type FeatureLevel } from './feature_level.js';
import { currentBuild } from './installation.js';

export const PREVIOUS_VERSION = '0.7.0';
export const OFFLINE_UPGRADE = 'stop all servers, upgrade them, and start them again';

/** `subject` names one or more ranks. */
export function engineTooOldError(subject: string): DaosError {
  const rule = `engines of ${currentBuild().package_version} mix only with those of ${PREVIOUS_VERSION}`;
  return new DaosError('NOTSUPPORTED', `${subject} runs a version before ${PREVIOUS_VERSION}, and ${rule}: ${OFFLINE_UPGRADE}`);
}

/** A server rejects an RPC that is newer than its release in this way, without executing it. */
export function isUnknownRpc(error: unknown): boolean {
  return isDaosError(error, 'UNREG');
}

/** For an RPC that the previous release lacks: the result of `call`, or of `earlier` if the server does not know it. */
export async function orEarlier<T, U = T>(call: Promise<T>, earlier: () => U | Promise<U>): Promise<T | U> {
  try {
    return await call;
  } catch (error) {
    if (!isUnknownRpc(error)) throw error;
    return earlier();
  }
}

/** `action` completes "cannot". */
export function olderServerError(level: FeatureLevel, action: string, server = 'a server'): DaosError {
  return new DaosError(
    'NOTSUPPORTED',
    `cannot ${action}: ${server} runs an older release; upgrade it to ${versionOfLevel(level)} or later`,
  );
}
