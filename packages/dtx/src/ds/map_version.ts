import { DaosError } from '@daos/common';

import type { DtxHost, DtxPlace } from './host.js';

/** The pool's leader tells targets of a new map as soon as clients can know it. */
const WAIT_MS_MAX = 1000;
const LOOK_MS = 5;

/**
 * DER_STALE when this target knows a newer map of the pool than somebody who wants something done: another one may lead by now, and rely on
 * what this target has told it. Returns this target's version.
 */
export function checkMapVersion(host: DtxHost, place: DtxPlace, version: number): number {
  const known = host.mapVersion(place);
  if (version < known) throw new DaosError('STALE', `stale pool map version ${version}: this target has ${known}`);
  return known;
}

/**
 * A target takes part in nothing of a newer pool map before it knows that itself: as long as it does not, it obeys leaders that were
 * excluded, whose clocks may be behind what was written without them. DER_INPROGRESS when the map does not come soon.
 */
export async function mapVersionComes(host: DtxHost, place: DtxPlace, version: number): Promise<void> {
  const { clock } = host;
  const endMs = clock.monotonicMs() + WAIT_MS_MAX;
  while (host.mapVersion(place) < version) {
    if (clock.monotonicMs() >= endMs) throw new DaosError('INPROGRESS', `this target has not received pool map version ${version} yet`);
    await new Promise<void>((resolve) => {
      clock.setTimer(LOOK_MS, resolve);
    });
  }
}
