import { uuidGenerate, type Epoch, type Uuid } from '@daos/common';
import type { VosContainer } from '@daos/vos';
import { vosTracksChanges } from '@daos/vos/internal';

import type { ObjectRules } from '../pool_rules.js';
import { EncodePass } from './encode_pass.js';
import type { GroupHost } from './group_shards.js';
import type { Rest } from './written_stripes.js';

export interface EncoderHost extends GroupHost {
  /** Version of the pool map that this target knows. */
  mapVersion(): number;
  /** DER_NONEXIST when the container is gone. */
  rulesOf(container: Uuid): Promise<ObjectRules>;
  /** So many stripes were encoded. */
  encoded(stripes: number): void;
  /** Some were left for later. */
  failed(): void;
}

/** How far a container is. */
interface Progress {
  /** Whatever was written until then is encoded, or cannot be. */
  readonly doneTo: Epoch;
  /** The last pass left nothing for later, which aggregation would have taken out of the change log since. */
  readonly isCaughtUp: boolean;
  /** Of what was written since then, some waits for a newer pool map than this. */
  readonly blocked: { readonly since: Epoch; readonly version: number } | undefined;
}

const NOTHING: Progress = { doneTo: 0n, isCaughtUp: false, blocked: undefined };

/**
 * Turns copies of small writes into parity, where they have made whole stripes. Of all shards of a group the one that has the last parity of a dkey does so,
 * while all are in service.
 */
export class StripeEncoder {
  private readonly client = uuidGenerate();
  private readonly progress = new Map<Uuid, Progress>();

  constructor(private readonly host: EncoderHost) {}

  /** Containers in which something had to wait that may be encoded now. */
  due(): Uuid[] {
    const version = this.host.mapVersion();
    return [...this.progress].flatMap(([uuid, { blocked }]) => (blocked && blocked.version < version ? [uuid] : []));
  }

  leave(container: Uuid): void {
    this.progress.delete(container);
  }

  /** Encodes what was written since the last time, and is not newer than an epoch. False when some of it is left for the next time. */
  async encode(container: VosContainer, upTo: Epoch, rest: Rest): Promise<boolean> {
    const { uuid } = container;
    const { doneTo, isCaughtUp, blocked } = this.progress.get(uuid) ?? NOTHING;
    const version = this.host.mapVersion();
    const isFree = blocked !== undefined && blocked.version < version;
    // what comes here from others may be older than what was encoded: aggregation looks at it again, too
    const { hae } = container.query();
    const [since = 0n] = [doneTo, hae, ...(isFree ? [blocked.since] : [])].sort((a, b) => (a < b ? -1 : 1));
    if (upTo <= since) return true;
    const pass = new EncodePass({ host: this.host, container, client: this.client, upTo }, since, rest);
    await pass.run(isCaughtUp && !isFree && since > 0n && vosTracksChanges(container));
    const waiting = isFree ? undefined : blocked;
    this.progress.set(uuid, {
      doneTo: pass.doneTo,
      isCaughtUp: pass.doneTo === upTo,
      blocked: pass.isBlocked ? { since: waiting && waiting.since < since ? waiting.since : since, version } : waiting,
    });
    return pass.doneTo === upTo;
  }
}
