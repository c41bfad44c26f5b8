import type { ControlLog } from '@daos/control';
import { Upkeep, errorMessage } from '@daos/gurt';
import type { SystemMember } from '@daos/proto/mgmt/system';

import { isForgotten } from '../system/relocation.js';
import type { EngineInstance } from './instance.js';

const PERIOD_MS = 30_000;

export type WatchedInstance = Pick<EngineInstance, 'rank' | 'state' | 'isCheckMode' | 'incarnation' | 'abort'>;

/**
 * Ends engines that run on although the system has excluded them, so that they restart and rejoin. An engine normally learns of its
 * exclusion from the members that it pings. After a long partition it may know none of the remaining ones.
 */
export class ExclusionWatch extends Upkeep {
  /** `query`: asks the management service for some ranks. */
  constructor(
    private readonly instances: readonly WatchedInstance[],
    private readonly query: (ranks: readonly number[]) => Promise<readonly SystemMember[]>,
    log: Pick<ControlLog, 'debug'>,
  ) {
    super(() => this.look().then(() => false), {
      retryMs: PERIOD_MS,
      onFailure: (error) => log.debug(`cannot query the state of the local ranks: ${errorMessage(error)}`),
    });
  }

  async look(): Promise<void> {
    const serving = (): WatchedInstance[] => this.instances.filter(({ state, isCheckMode }) => state === 'Ready' && !isCheckMode);
    const ranks = serving().flatMap(({ rank }) => rank ?? []);
    if (ranks.length === 0) return;
    for (const { rank, state, incarnation, fabricUri } of await this.query(ranks)) {
      // A replica that lags may still show the exclusion of an earlier incarnation.
      const instance = serving().find((one) => one.rank === rank && BigInt(one.incarnation) === incarnation);
      if (state === 'excluded') instance?.abort(`rank ${rank} was excluded from the system`);
      else if (isForgotten(fabricUri)) instance?.abort(`rank ${rank} has to rejoin, because the management service has moved`);
    }
  }
}
