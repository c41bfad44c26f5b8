import { targetTag } from '@daos/cart';
import { DaosError, Retry, isDaosError, objectIdClass, pause, type Epoch, type UnitOid, type Uuid } from '@daos/common';
import { isUnknownRpc } from '@daos/common/internal';
import { dsContIsUndoing, dsContViews } from '@daos/container/internal';
import type { Xstream } from '@daos/engine';
import {
  OBJ_SUMMARIZE,
  erasureOf,
  verifyGroup,
  type GroupFinding,
  type GroupMember,
  type GroupVerdict,
  type PoolRules,
  type ShardSummary,
  type SummaryRange,
  type VerifiedPage,
  type VerifiedRange,
} from '@daos/object/internal';
import type { Placement, ShardPlace } from '@daos/placement';

import { SCRUB_REPORT_DAMAGE, type GroupDamage } from '../../../scrub_rpc.js';
import { readableGroup, type PlaceRules } from '../../target/placement_plan.js';
import { flavoursOf } from '../../target/serve_reads.js';
import { callLeader } from './leader_calls.js';
import type { LocalShards } from './local_shards.js';

/** An akey is never divided, and may be large. */
const SUMMARY_TIMEOUT_MS = 180_000;
/** For one page. */
const PATIENCE_MS = 300_000;
const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 1000;

/** What is known of a container for many of its groups. */
export interface VerifiedContainer extends PlaceRules {
  readonly uuid: Uuid;
  /** Renewed before a difference counts. */
  snapshots: readonly Epoch[];
}

export interface Verification extends VerifiedRange {
  readonly container: VerifiedContainer;
  /** Any shard of the group. */
  readonly unit: UnitOid;
  /** Instead of the present and all snapshots. */
  readonly epoch?: Epoch | undefined;
  readonly isUrgent: boolean;
  readonly signal: AbortSignal;
  /** A rebuild has filled `unit` on this target. Unless it is compared, only its checksums are verified. A wrong one is no damage if it is copied again. */
  readonly successor?: { readonly isCompared: boolean; readonly mayBeCopiedAgain: boolean; readonly departing: readonly ShardPlace[] };
  /** The leader learns the result in another way. */
  readonly isUnreported?: boolean;
  /** Whether to go on without a member that fails. Otherwise a transient error is waited out. */
  skips(place: ShardPlace, error: unknown): boolean;
  /** Whether not to ask a member at all. */
  isSkipped?(place: ShardPlace): boolean;
  onPage?(page: VerifiedPage): Promise<void>;
}

/** Coordinates verifications of one pool on this target, which need not be a member of the group, and reports what they find. */
export class PoolVerifier {
  constructor(
    private readonly xs: Xstream,
    private readonly pool: Uuid,
    readonly rules: PoolRules,
    private readonly local: LocalShards,
  ) {}

  /** DER_NONEXIST when it is gone. */
  async container(uuid: Uuid): Promise<VerifiedContainer> {
    const [{ faultLevel, cellRecords }, snapshots] = await Promise.all([this.rules.of(uuid), this.snapshotsOf(uuid)]);
    return { uuid, faultLevel, cellRecords, snapshots };
  }

  /** DER_NONEXIST when the container is gone, DER_CANCELED. */
  verify(job: Verification): Promise<GroupVerdict> {
    const { container, unit, epoch } = job;
    let retry = patience(job.signal);
    let reported: GroupFinding | undefined;
    return verifyGroup(
      {
        flavours: flavoursOf(unit.oid),
        erasure: erasureOf(unit, container.cellRecords),
        isFixed: epoch !== undefined,
        members: async () => this.membersOf(await this.rules.current(), job),
        views: () => (epoch === undefined ? [...container.snapshots, this.xs.hlc.get()] : [epoch]),
        isSettled: () => this.isSettled(job),
        retry: (error) => retry(error),
        onPage: async (page) => {
          const { finding, isSuccessorWrong } = page.verdict;
          const isUnreported = job.isUnreported || (isSuccessorWrong && job.successor?.mayBeCopiedAgain);
          if (finding && finding !== reported && !isUnreported) await this.report(job, (reported = finding));
          await job.onPage?.(page);
          retry = patience(job.signal);
        },
      },
      job,
    );
  }

  private membersOf(placement: Placement, job: Verification): GroupMember[] {
    const { xs, local } = this;
    const { container, unit, successor, isUrgent } = job;
    if (job.signal.aborted) throw canceled();
    const request = { container: container.uuid, cellRecords: container.cellRecords, isUrgent };
    const isHere = ({ rank, target }: ShardPlace): boolean => rank === xs.engine.rank && target === xs.target;
    const places = successor?.isCompared === false ? [] : readableGroup(placement, unit, container);
    const members = places
      .filter((place) => !successor || !isHere(place) || place.shard !== unit.shard)
      .toSorted((a, b) => Number(isHere(b)) - Number(isHere(a)))
      .map((place): GroupMember => {
        const { rank, shard } = place;
        const summarize = async (range: SummaryRange): Promise<ShardSummary> => {
          const input = { ...request, ...unit, shard, pool: this.pool, mapVersion: placement.map.version, range };
          const options = { timeoutMs: SUMMARY_TIMEOUT_MS, signal: job.signal };
          return (await xs.cart.call({ rank, tag: targetTag(place.target) }, OBJ_SUMMARIZE, input, options)).output;
        };
        const skipped = (error: unknown): undefined => {
          if (!job.skips(place, error)) throw error;
          return undefined;
        };
        return {
          rank,
          shard,
          summarize: async (range) => (job.isSkipped?.(place) ? undefined : decided(() => summarize(range), job.signal).catch(skipped)),
        };
      });
    if (!successor) return members;
    const copied = { ...request, unit, isCopied: true, departing: successor.departing };
    const summarize = (range: SummaryRange) => decided(() => local.summarize({ ...copied, range }), job.signal);
    return [{ rank: xs.engine.rank, shard: unit.shard, isSuccessor: true, summarize }, ...members];
  }

  private async isSettled({ container, epoch }: Verification): Promise<boolean> {
    const uuids = { pool: this.pool, container: container.uuid };
    const before = container.snapshots;
    const [snapshots, isUndoing] = await Promise.all([this.snapshotsOf(container.uuid), dsContIsUndoing(this.xs, uuids)]);
    container.snapshots = snapshots;
    const current = new Set(snapshots);
    if (epoch !== undefined && before.includes(epoch) && !current.has(epoch)) throw new DaosError('EP_OLD', 'the snapshot was destroyed');
    return !isUndoing && before.every((snapshot) => current.has(snapshot));
  }

  private async snapshotsOf(container: Uuid): Promise<Epoch[]> {
    return (await dsContViews(this.xs, { pool: this.pool, container })).slice(0, -1);
  }

  private async report(job: Verification, finding: GroupFinding): Promise<void> {
    const body = { damage: damageOf(job.container.uuid, job.unit, finding), isOfRebuild: job.successor !== undefined };
    for (const retry = patience(job.signal); ;) {
      try {
        return void (await callLeader(this.xs, this.pool, SCRUB_REPORT_DAMAGE, body));
      } catch (error) {
        // A full disk under the service must not stop a rebuild. The next verification reports it again.
        if (isDaosError(error, 'NOSPACE')) return;
        await retry(error);
      }
    }
  }
}

export function damageOf(container: Uuid, unit: UnitOid, { state, snapshot, corruptCount, position }: GroupFinding): GroupDamage {
  const first = { ...unit, shard: unit.shard - (unit.shard % objectIdClass(unit.oid).groupSize) };
  return { container, unit: first, state, snapshot, corruptCount, witness: position.dkey };
}

/** A member that runs 0.7.0, or whose device or index fails. */
export function isUnreadable(error: unknown): boolean {
  return isUnknownRpc(error) || Retry.isDamaged(error);
}

/** Repeats a summary at the same epochs, so that transactions that begin later do not hold it up. */
async function decided(summarize: () => Promise<ShardSummary>, signal: AbortSignal): Promise<ShardSummary> {
  for (const retry = patience(signal); ;) {
    try {
      return await summarize();
    } catch (error) {
      if (!isDaosError(error, 'INPROGRESS')) throw error;
      await retry(error);
    }
  }
}

/** Waits after an error that may pass, and throws any other. */
export function patience(signal: AbortSignal): (error: unknown) => Promise<void> {
  const untilMs = performance.now() + PATIENCE_MS;
  let pauseMs = PAUSE_MS_MIN;
  return async (error) => {
    if (signal.aborted) throw canceled();
    const mayPass = Retry.isTransient(error) || Retry.canRetryRebuildStep(error) || isDaosError(error, 'STALE');
    if (!mayPass || performance.now() > untilMs) throw error;
    await pause(pauseMs, signal);
    pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX);
  };
}

export function canceled(): DaosError {
  return new DaosError('CANCELED', 'the verification was stopped');
}
