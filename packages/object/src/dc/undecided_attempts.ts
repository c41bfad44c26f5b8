import { targetTag, type CallResult, type Endpoint } from '@daos/cart';
import { DaosError, isDaosError, type Epoch, type PoolMap } from '@daos/common';
import { isInService } from '@daos/common/internal';
import type { DcCont } from '@daos/container/dc';

import { OBJ_OUTCOME, Outcome, type ObjHead, type ObjOutcome } from '../rpc.js';

type Pool = DcCont['pool'];
type QueryResult = PromiseSettledResult<CallResult<ObjOutcome>>;
/** Of a target that has not reported an attempt as applied: it was not, the target will never know, or a later query may tell. */
type Verdict = 'absent' | 'lost' | 'pending';

/** The reply needs one flush at most. */
const QUERY_TIMEOUT_MS = 5000;

/**
 * The attempts of one modification that may have been applied. A leader recognizes a resend only if it was a witness of the earlier
 * attempt: it took part, and has been in service ever since. A rebuild copies data, but not the IDs of the modifications. So before a
 * resend goes to any other leader, the client queries the targets of the earlier attempt.
 */
export class UndecidedAttempts {
  /** By pool map version, the targets that the attempts modify. */
  private writers: Map<number, readonly Endpoint[]> | undefined;

  get isEmpty(): boolean {
    return !this.writers?.size;
  }

  /** `participants`: triples (rank, target, shard), unless the leader is the only one. */
  add(mapVersion: number, leader: Endpoint, participants: readonly number[] | undefined): void {
    (this.writers ??= new Map()).set(mapVersion, participants ? endpointsOf(participants) : [leader]);
  }

  clear(): void {
    this.writers?.clear();
  }

  /**
   * Returns the epoch at which an attempt was applied, or undefined if the request with this head may be sent to the leader.
   * DER_TIMEDOUT while that is not known yet, and DER_EP_OLD if all targets have replied and one cannot tell. Silence never gives
   * DER_EP_OLD: callers take that as proof that the attempt cannot arrive any more.
   */
  async appliedAt(pool: Pool, leader: Endpoint, head: ObjHead, deadlineMs: number, signal?: AbortSignal): Promise<Epoch | undefined> {
    const { map } = pool;
    for (const [version, writers] of this.writers ?? []) {
      const witnesses = writers.filter((writer) => hasServedSince(map, writer, version));
      const isLedByWitness = witnesses.some(({ rank, tag }) => rank === leader.rank && tag === leader.tag);
      if (version === head.mapVersion || writers.length === 0 || isLedByWitness) continue;
      const options = { timeoutMs: Math.max(1, Math.ceil(Math.min(QUERY_TIMEOUT_MS, deadlineMs - performance.now()))), signal };
      const asked = witnesses.length > 0 ? witnesses : writers;
      const results = await Promise.allSettled(asked.map((to) => pool.system.cart.call(to, OBJ_OUTCOME, { head }, options)));
      const applied = results.find((result) => result.status === 'fulfilled' && result.value.output.outcome === Outcome.APPLIED);
      if (applied?.status === 'fulfilled') return applied.value.output.epoch;
      const witnessed = witnesses.length > 0 ? results : results.filter((result, i) => hadReturned(map, asked[i] as Endpoint, result));
      const verdicts =
        witnessed.length > 0 ? witnessed.map((one) => ofWitness(one, map.version)) : results.map((one) => ofFormerTarget(one, head));
      if (verdicts.includes('pending')) throw notReported(results);
      if (verdicts.includes('lost')) throw new DaosError('EP_OLD', 'the targets of an earlier attempt have no record of its outcome');
      this.writers?.delete(version);
    }
    return undefined;
  }
}

function endpointsOf(triples: readonly number[]): Endpoint[] {
  return Array.from({ length: triples.length / 3 }, (_, i) => ({
    rank: triples[3 * i] as number,
    tag: targetTag(triples[3 * i + 1] as number),
  }));
}

function hasServedSince(map: PoolMap, { rank, tag }: Endpoint, version: number): boolean {
  const target = map.targetOf(rank, tag - targetTag(0));
  return target !== undefined && isInService(target) && target.inOutVersion <= version;
}

/** A client's map can be outdated. A target whose reintegration had ended before the first attempt is a witness all the same. */
function hadReturned(map: PoolMap, writer: Endpoint, result: QueryResult): boolean {
  const reply = result.status === 'fulfilled' ? result.value.output : undefined;
  return reply?.outcome === Outcome.ABSENT && reply.epoch > 0n && hasServedSince(map, writer, Number(reply.epoch));
}

/** Nothing commits without the vote of a witness, and one that has the client's pool map refuses the attempts of older maps. */
function ofWitness(result: QueryResult, mapVersion: number): Verdict {
  if (result.status === 'rejected') return 'pending';
  const reply = result.value.output;
  if (reply.outcome === Outcome.FORGOTTEN) return 'lost';
  return reply.outcome === Outcome.ABSENT && reply.mapVersion === mapVersion ? 'absent' : 'pending';
}

/** Any target that has left the pool may have been outvoted, and a shard that was opened later may be a replacement. */
function ofFormerTarget(result: QueryResult, { dtiHlc }: ObjHead): Verdict {
  // its shard may have been deleted, or its device may be the reason why it has left
  if (result.status === 'rejected') return isDaosError(result.reason, 'NONEXIST', 'NVME_IO') ? 'lost' : 'pending';
  const reply = result.value.output;
  if (reply.outcome === Outcome.UNDECIDED) return 'pending';
  return reply.outcome === Outcome.ABSENT && reply.openedAt < dtiHlc ? 'absent' : 'lost';
}

function notReported(results: readonly QueryResult[]): unknown {
  const errors = results.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []));
  const lostHandle = errors.find((error) => isDaosError(error, 'NO_HDL'));
  return lostHandle ?? new DaosError('TIMEDOUT', 'the targets of an earlier attempt have not reported its outcome', { cause: errors[0] });
}
