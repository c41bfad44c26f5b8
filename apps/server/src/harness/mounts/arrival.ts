import { stat } from 'node:fs/promises';
import { join } from 'node:path';

import type { TierDirectory } from '../tier_directory.js';

/**
 * Returns a test for whether an entry of a tier has come with a mount since now: it is another file, and is either older or on another file
 * system. One that has just been written in place does not count, because the rest of a copy may still be under way.
 */
export async function expectArrival(tier: TierDirectory, name: string): Promise<() => Promise<boolean>> {
  const find = (path = join(tier.path, name)) => stat(path).catch(() => undefined);
  const [before, parent] = [await find(), await find(tier.nearest)];
  const sinceMs = Date.now();
  return async () => {
    const found = await find();
    if (!found || (found.dev === before?.dev && found.ino === before.ino)) return false;
    return found.dev !== parent?.dev || found.ctimeMs < sinceMs;
  };
}
