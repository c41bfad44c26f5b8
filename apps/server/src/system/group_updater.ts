import { DaosError } from '@daos/common';
import type { ControlLog } from '@daos/control';
import { Upkeep, errorMessage } from '@daos/gurt';
import type { GroupUpdateReq } from '@daos/proto/mgmt/svc';

import { isLeftOutOfGroup } from './member.js';
import type { SystemState } from './system_state.js';

/** Pause after a failure. */
const PAUSE_MS = 500;

/** Hands the group map to one local engine, which spreads it. */
export type GroupSender = (update: GroupUpdateReq) => Promise<void>;

/** Live members as engines get them: ranks that are left out of the group, or never said where they listen, are missing. */
export function groupUpdateOf(state: SystemState): GroupUpdateReq {
  const engines = state.members
    .filter((member) => !isLeftOutOfGroup(member) && member.fabricUri !== '')
    .map((member) => ({ rank: member.rank, uri: member.fabricUri, incarnation: BigInt(member.incarnation) }));
  return { mapVersion: state.mapVersion, engines };
}

/** Keeps the engines' group map equal to the system database, from the leader. */
export class GroupUpdater extends Upkeep {
  private sentVersion = 0;
  private lastFailure = '';

  constructor(
    private readonly state: () => SystemState | undefined,
    private readonly send: GroupSender,
    private readonly log: ControlLog,
  ) {
    super(() => this.sendOnce(), { retryMs: PAUSE_MS, onFailure: (error) => this.tell(error) });
  }

  override start(): void {
    this.sentVersion = 0;
    super.start();
  }

  private async sendOnce(): Promise<void> {
    const state = this.state();
    if (!state) return;
    const update = groupUpdateOf(state);
    if (update.engines.length === 0 || update.mapVersion <= this.sentVersion) return;
    await this.send(update);
    this.sentVersion = update.mapVersion;
    this.lastFailure = '';
    this.log.debug(`group map ${update.mapVersion} sent: ranks ${update.engines.map((engine) => engine.rank).join(',')}`);
  }

  private tell(error: unknown): void {
    const text = errorMessage(error);
    // The same failure twice a second would fill the log.
    if (text !== this.lastFailure) {
      if (error instanceof DaosError) this.log.error(`group update failed: ${text}`);
      else this.log.debug(`group update postponed: ${text}`);
    }
    this.lastFailure = text;
  }
}
