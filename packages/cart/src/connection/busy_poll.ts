import { BusyPoll } from '@daos/native';
import { getLogger } from '@daos/gurt';

import { numberEnv } from '../number_env.js';

const log = getLogger('crt');

/** How long a thread looks out for the next message before it sleeps: what the peer takes for some dozens of requests. */
const WINDOW_US = 100;

/** Undefined: there is none. Null: it was not looked for yet. */
let poll: BusyPoll | undefined | null = null;

/**
 * A message was sent: the next one may come soon, and is then met by a thread that is awake. D_BUSY_POLL says for how long it looks
 * out, in us; 0: it sleeps at once, as it does without the native addon.
 */
export function expectMessage(): void {
  if (poll === null) poll = open(numberEnv('D_BUSY_POLL') ?? WINDOW_US);
  poll?.expect();
}

function open(windowUs: number): BusyPoll | undefined {
  if (windowUs === 0) return undefined;
  try {
    return BusyPoll.open(windowUs);
  } catch (error) {
    log.debug(`busy polling is unavailable: ${(error as Error).message}`);
    return undefined;
  }
}
