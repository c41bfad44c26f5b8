import type { Clock } from '@daos/gurt';

import { GRANT_BYTES_MAX, SESSION_VALID_MS } from '../../rpc.js';

/** A target that has too little to grant is asked again after this long. */
const REFUSED_MS = 1000;

/** Bytes by target, in the unit of `grantCost`. */
export type SpaceNeeds = ReadonlyMap<number, number>;

class Grant {
  /** As the target last returned it, when that was requested, and when it arrived. */
  bytes = 0;
  askedMs = -Infinity;
  answeredMs = -Infinity;
  /** Totals since the session began. */
  spent = 0;
  repaid = 0;
  /** Their values when the last answered request was sent. */
  spentBefore = 0;
  repaidBefore = 0;
  renewing: Promise<void> | undefined;

  /** What was stored after the request still counts, because the target may have measured its space before that. */
  get leftBytes(): number {
    return this.bytes - (this.spent - this.repaidBefore);
  }
}

/**
 * The space that targets have reserved for this client. A write may be acknowledged before it is sent only if grants cover it:
 *
 * 1. `cover` says whether they do, and `renew` asks for more.
 * 2. `spend` takes the space. The modification is sent with `ObjFlag.GRANTED`.
 * 3. `repay` follows when it has ended, whatever the outcome.
 */
export class SpaceGrants {
  private readonly grants = new Map<number, Grant>();

  constructor(
    private readonly clock: Clock,
    private readonly request: (target: number, wantedBytes: number, owedBytes: number) => Promise<number>,
  ) {}

  cover(needs: SpaceNeeds): boolean {
    const nowMs = this.clock.monotonicMs();
    for (const [target, bytes] of needs) if (!covers(this.of(target), bytes, nowMs)) return false;
    return true;
  }

  /** Undefined when a target has just shown that asking is futile. Never rejects. */
  renew(needs: SpaceNeeds): Promise<unknown> | undefined {
    const nowMs = this.clock.monotonicMs();
    const short = [...needs].filter(([target, bytes]) => !covers(this.of(target), bytes, nowMs));
    const isFutile = short.some(([target, bytes]) => this.of(target).bytes < bytes && nowMs < this.of(target).answeredMs + REFUSED_MS);
    return isFutile ? undefined : Promise.all(short.map(([target]) => this.ask(target)));
  }

  /** Grants are renewed ahead, so that a steady writer does not wait. */
  spend(needs: SpaceNeeds): void {
    const nowMs = this.clock.monotonicMs();
    for (const [target, bytes] of needs) {
      const grant = this.of(target);
      grant.spent += bytes;
      if (grant.spent - grant.spentBefore > grant.bytes / 4 || nowMs > grant.askedMs + SESSION_VALID_MS / 2) void this.ask(target);
    }
  }

  repay(needs: SpaceNeeds): void {
    for (const [target, bytes] of needs) this.of(target).repaid += bytes;
  }

  /** Every target has to be asked again. What was spent is still owed. */
  revoke(): void {
    for (const grant of this.grants.values()) [grant.askedMs, grant.answeredMs] = [-Infinity, -Infinity];
  }

  private of(target: number): Grant {
    let grant = this.grants.get(target);
    if (!grant) this.grants.set(target, (grant = new Grant()));
    return grant;
  }

  private ask(target: number): Promise<void> {
    const grant = this.of(target);
    const [askedMs, { spent, repaid }] = [this.clock.monotonicMs(), grant];
    return (grant.renewing ??= this.request(target, GRANT_BYTES_MAX, spent - repaid)
      .catch(() => 0)
      .then((bytes) => {
        Object.assign(grant, { bytes, askedMs, answeredMs: this.clock.monotonicMs(), spentBefore: spent, repaidBefore: repaid });
        grant.renewing = undefined;
      }));
  }
}

function covers(grant: Grant, bytes: number, nowMs: number): boolean {
  return bytes <= grant.leftBytes && nowMs < grant.askedMs + SESSION_VALID_MS;
}
