import { join } from 'node:path';

import { isNoRoom } from '@daos/common';

import { readState, writeState } from './state_file.js';

/** Node.js 22 has not been measured. */
const SLOW_MAJOR_MAX = 21;

/** What a newer Node.js gains, if the system in `dir` has not been told yet. */
export async function takeNodeAdvice(dir: string, version = process.versions.node): Promise<string | undefined> {
  const path = join(dir, 'node_advice');
  if (Number.parseInt(version) > SLOW_MAJOR_MAX || readState(path) !== '') return undefined;
  await writeState(path, `${version}\n`, 0o644).catch((error: unknown) => {
    if (!isNoRoom(error)) throw error;
  });
  return `NOTE: this is Node.js ${version}. On Node.js 24, a system that has just started serves small writes about twice as fast.`;
}
