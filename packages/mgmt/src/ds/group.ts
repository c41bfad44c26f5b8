import { setMaxListeners } from 'node:events';

import { TAG_SYSTEM, type GroupMember } from '@daos/cart';
import type { Xstream } from '@daos/engine';
import { RateLimit, Upkeep, errorMessage, getLogger } from '@daos/gurt';

import { MGMT_TGT_MAP_UPDATE } from '../rpc.js';

const log = getLogger('mgmt');
const MAP_UPDATE_TIMEOUT_MS = 5_000;
const RETRY_MS = 1_000;
const COMPLAINT_MS = 60_000;

/**
 * Spreads the group map from the engine beside the management service's leader to all others.
 *
 * 1. GROUP_UPDATE applies the map here and asks for distribution.
 * 2. One round at a time tells the members that have not confirmed it.
 * 3. Rounds repeat until all have, or until there is a newer map. If this engine ends, its return or its exclusion makes one.
 */
export class GroupDistribution {
  private wanted: { readonly version: number; readonly members: readonly GroupMember[]; readonly untold: Set<number> } | undefined;
  private readonly stopped = new AbortController();
  private readonly complaints = new RateLimit(COMPLAINT_MS);
  private readonly rounds = new Upkeep(() => this.round(), { retryMs: RETRY_MS, onFailure: (error) => log.error(errorMessage(error)) });

  constructor(private readonly xs: Xstream) {
    setMaxListeners(0, this.stopped.signal);
    this.rounds.start();
  }

  /** False when the version is not newer than what this engine has. */
  async update(version: number, members: readonly GroupMember[]): Promise<boolean> {
    const applied = await this.xs.updateGroup(version, members);
    if (applied) {
      const others = members.map(({ rank }) => rank).filter((rank) => rank !== this.xs.engine.rank);
      this.wanted = { version, members, untold: new Set(others) };
      this.rounds.request();
    }
    return applied;
  }

  /** Resolves when no round is running. */
  async stop(): Promise<void> {
    this.stopped.abort();
    await this.rounds.stop();
  }

  /** False when it has to be repeated. */
  private async round(): Promise<boolean> {
    const { wanted, xs } = this;
    if (!wanted || wanted.version < xs.groupVersion()) return true;
    const { version, untold } = wanted;
    const input = { version, members: wanted.members.map(({ rank, uri, incarnation = 0n }) => ({ rank, uri, incarnation })) };
    const options = { timeoutMs: MAP_UPDATE_TIMEOUT_MS, signal: this.stopped.signal };
    await Promise.all(
      [...untold].map(async (rank) => {
        try {
          await xs.cart.call({ rank, tag: TAG_SYSTEM }, MGMT_TGT_MAP_UPDATE, input, options);
          untold.delete(rank);
        } catch (error) {
          this.complaints.run(`${rank}`, () => log.warn(`group map ${version} has not reached rank ${rank} yet: ${errorMessage(error)}`));
        }
      }),
    );
    return untold.size === 0 || this.wanted !== wanted;
  }
}
