import { errorMessage } from '@daos/gurt';

import { EXPIRING_PREFIX } from '../model/files.js';
import { Violation } from '../model/violation.js';
import type { World } from '../world.js';

/** Many days of the gateway. */
const EXPIRY_MS_MAX = 45_000;

/** On a healthy and idle system: the lifecycle rule removes all its files and uploads. Other unfinished uploads are then aborted. */
export async function checkExpiry(world: World): Promise<void> {
  const { uploads } = world.s3;
  const expectNone = async (): Promise<void> => {
    const left = [
      ...(await world.library.call('list', [EXPIRING_PREFIX])),
      ...(await uploads.list()).filter(({ key }) => key.startsWith(EXPIRING_PREFIX)).map(({ key }) => `an upload of ${key}`),
    ];
    if (left.length > 0) throw new Error(`the lifecycle rule has left ${left.join(', ')}`);
  };
  if (world.configuration.hasLifecycle)
    await world.eventually(EXPIRY_MS_MAX, expectNone).catch((error: unknown) => {
      throw new Violation('lost space', errorMessage(error));
    });
  for (const upload of await uploads.list()) await uploads.abort(upload);
}
