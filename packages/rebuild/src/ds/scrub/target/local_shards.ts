import { DaosError, isDaosError, type UnitOid, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import { SCRUB_HOOKS, dsContAggregationGap, dsContViews } from '@daos/container/internal';
import { dsDtx } from '@daos/dtx/ds';
import { ReqType, type TargetXstream } from '@daos/engine';
import { erasureOf, summarizeShard, type PoolRules, type ShardSummary, type SummaryHost, type SummaryRange } from '@daos/object/internal';
import type { ShardPlace } from '@daos/placement';
import { POOL_CHILDREN, type DsPoolChild } from '@daos/pool/ds';
import type { ScrubValue, VosVersion } from '@daos/vos';
import type { AkeyPlace, ScrubStatistics } from '@daos/vos/internal';

import { flavoursOf } from '../../target/serve_reads.js';
import type { Corruptions } from './corruptions.js';
import { Holders } from './holders.js';

/** Work runs for so long between two turns of the scheduler. */
const SLICE_MS = 1;
const NOTHING: ShardSummary = { keys: [], next: undefined, bytes: 0, repaired: 0, isOutdated: false, hasDoubts: false, isBusy: false };

export interface SummaryRequest {
  readonly container: Uuid;
  readonly unit: UnitOid;
  readonly cellRecords: number;
  /** A command or a rebuild waits for it. */
  readonly isUrgent: boolean;
  /** A rebuild has just filled the shard. */
  readonly isCopied?: boolean;
  /** Sources of that copy that will be deleted: a repair that cannot ask them, or store what they have, fails. */
  readonly departing?: readonly ShardPlace[];
  readonly range: SummaryRange;
}

export interface LocalShardsHost {
  readonly xs: TargetXstream;
  readonly child: DsPoolChild;
  readonly rules: PoolRules;
  readonly corruptions: Corruptions;
  readonly statistics: ScrubStatistics;
  readonly signal: AbortSignal;
}

/** The part of a member in a verification: summarizes and repairs the shards of one pool on this target. */
export class LocalShards {
  private readonly holders: Holders;

  constructor(private readonly host: LocalShardsHost) {
    this.holders = new Holders(host.xs, host.child.uuid, host.signal);
  }

  async summarize(request: SummaryRequest): Promise<ShardSummary> {
    const { xs, child, statistics } = this.host;
    const { container, unit, isUrgent, range } = request;
    const place = { pool: child.uuid, container };
    const turns = xs.sched.request({ type: isUrgent ? ReqType.MIGRATE : ReqType.SCRUB, pool: child.uuid });
    let turn: Promise<void> | undefined;
    let sliceBeganMs = performance.now();
    const verified = (bytes: number, checksums: number): Promise<void> | undefined => {
      statistics.bytes.add(bytes);
      statistics.csums.add(checksums);
      if (performance.now() - sliceBeganMs < SLICE_MS) return undefined;
      return (turn ??= turns.yield().then(() => void ([turn, sliceBeganMs] = [undefined, performance.now()])));
    };
    try {
      const isInDoubt: SummaryHost['isInDoubt'] = (dtx) => dsDtx(xs).isInDoubt(place, dtx);
      const host = { ...this.repairHost(request), verified, isInDoubt, aggregationLimit: () => xs.hlc.get() - dsContAggregationGap(xs) };
      return { ...(await summarizeShard(host, { oid: unit, flavours: flavoursOf(unit.oid) }, range)), isBusy: xs.sched.hasClients };
    } catch (error) {
      // The container may be open nowhere, so that nothing else would decide it.
      if (isDaosError(error, 'INPROGRESS')) dsDtx(xs).opened(place);
      this.checkOpen();
      // A corrupt index says nothing about the object, unless its repair fails.
      const children = xs.tls(POOL_CHILDREN);
      if (isDaosError(error, 'CSUM') && children.repairing.has(child.uuid) && children.isCorrupt(child.uuid))
        throw new DaosError('AGAIN', `the index of pool ${child.uuid} on target ${xs.target} is being repaired`, { cause: error });
      if (isDaosError(error, 'NONEXIST') && !child.vos.containerList().includes(container)) return NOTHING;
      throw error;
    } finally {
      turns.end();
    }
  }

  private repairHost({
    container,
    unit,
    cellRecords,
    isCopied = false,
    departing = [],
  }: SummaryRequest): Omit<SummaryHost, 'verified' | 'aggregationLimit'> {
    const { xs, child, rules, corruptions } = this.host;
    const pool = child.uuid;
    return {
      erasure: erasureOf(unit, cellRecords),
      isDeviceServing: () => !child.isDetached && !child.device?.refusal('scrub'),
      withShard: (work) => {
        this.checkOpen();
        return dsContShard(xs, pool, container, work);
      },
      views: () => dsContViews(xs, { pool, container }),
      holders: async () => {
        const { placement, faultLevel } = await rules.of(container);
        return this.holders.of(placement, container, unit, faultLevel, departing);
      },
      found: async (place, version) => {
        corruptions.found(container, place, version, isCopied);
        return xs.tls(SCRUB_HOOKS).findSoundBytes?.(pool, container, scrubValueOf(place, version));
      },
      repaired: (place, version) => corruptions.repaired(container, place, version, isCopied),
      unrepaired: (place, version, error) => {
        corruptions.unrepaired(container, place, version, error);
        if (departing.length > 0) throw error;
      },
    };
  }

  private checkOpen(): void {
    const { xs, child, signal } = this.host;
    if (signal.aborted) throw new DaosError('UNREACH', `pool ${child.uuid} is being closed on target ${xs.target}`);
  }
}

/** For `dsContOnDamage`, whose hook returns bytes and changes nothing. */
function scrubValueOf({ oid, dkey, akey }: AkeyPlace, { epoch, recx, size, checksums, data }: VosVersion): ScrubValue {
  const refuse = (): Promise<void> =>
    Promise.reject(new DaosError('NOSYS', 'the scrubber itself repairs the value with the returned bytes'));
  return {
    ...{ where: { oid, dkey, akey, epoch }, recx, size, checksums, isCorrupted: true, media: 'nvme' },
    read: (from, length) => data.subarray(from, from + length),
    stillThere: () => true,
    markCorrupted: refuse,
    repair: refuse,
  };
}
