import { DaosError, isDaosError, type PoolTarget, type UnitOid, type Uuid } from '@daos/common';
import { isInService, isReturning } from '@daos/common/internal';
import { dsContIsUnclean } from '@daos/container/ds';
import { dsContHealth } from '@daos/container/internal';
import type { TargetXstream } from '@daos/engine';
import { COSTLY_ASSERTS, assert, getLogger } from '@daos/gurt';
import { POOL_CHILDREN } from '@daos/pool/ds';
import type { VosShardObject } from '@daos/vos';

import { RebuildOp, type MissingShardMessage } from '../../rpc.js';
import { runText } from '../run_id.js';
import { Findings } from './findings.js';
import { addsToLostGroups, announceList } from './list_calls.js';
import { isUnreplicated, missingShards, standInShards, type MissingShard } from './placement_plan.js';
import { Pull } from './pull.js';
import { reclaim } from './reclaim.js';
import { RunContext, type RunCounts, type RunSettings } from './run_context.js';
import { scanObjects } from './scan.js';
import { ShardLists, type ListedShard } from './shard_lists.js';
import { SourceLists } from './source_lists.js';
import { StrandedShards } from './stranded.js';

export interface TargetProgress extends RunCounts {
  readonly scanned: boolean;
  readonly done: boolean;
  /** 0, or the first error. */
  readonly status: number;
}

const log = getLogger('rebuild');

/** One run, as far as it concerns one target. */
export class TargetRun {
  private readonly context: RunContext;
  private readonly lists = new ShardLists((targetId) => announceList(this.context, targetId));
  readonly sources = new SourceLists();
  /** By destination: `addsToLostGroups`. */
  private readonly adding = new Map<number, boolean>();
  private readonly works: Promise<void>;
  private isScanned = false;
  private isDone = false;
  private error: DaosError | undefined;

  constructor(
    private readonly xs: TargetXstream,
    readonly settings: RunSettings,
  ) {
    this.context = new RunContext(xs, settings);
    this.works = this.run();
  }

  get progress(): TargetProgress {
    return { ...this.context.counts, scanned: this.isScanned, done: this.isDone, status: this.error?.status ?? 0 };
  }

  /** Serves REBUILD_LIST. */
  list(targetId: number, from: bigint): { readonly shards: readonly MissingShardMessage[]; readonly isEnd: boolean } {
    // a target must not take a scan that was cut short for a whole one
    if (this.error) throw new DaosError('NONEXIST', `the scan has failed: ${this.error.message}`);
    const { shards, isEnd } = this.lists.next(targetId, Number(from));
    return { shards: shards.map(messageOf), isEnd };
  }

  /** No further list will be announced. */
  seal(): void {
    this.sources.seal();
  }

  /** Resolves when nothing of it goes on any more. */
  async end(): Promise<void> {
    this.context.stop();
    this.lists.end();
    await this.works;
  }

  private async run(): Promise<void> {
    const { settings, xs } = this;
    try {
      if (settings.op === RebuildOp.REBUILD) await this.rebuild();
      // a corrupt shard takes no modifications, and is replaced as a whole
      else if (!xs.tls(POOL_CHILDREN).isCorrupt(settings.pool)) await reclaim(this.context);
      this.isScanned = true;
      this.isDone = true;
    } catch (error) {
      this.fail(error);
      if (this.context.signal.aborted || (xs.sched.isStopping && isDaosError(error, 'CANCELED'))) return;
      log.error(`target ${xs.target}, pool ${settings.pool}: ${runText(settings.run)} failed: ${String(error)}`);
    }
  }

  private async rebuild(): Promise<void> {
    const works = [this.scan(), new Pull(this.context).run(this.sources, (error) => this.fail(error))];
    // the first failure is told at once; what the other one still does ends with the run
    for (const work of works) work.catch((error: unknown) => this.fail(error));
    await Promise.allSettled(works);
    await Promise.all(works);
  }

  private async scan(): Promise<void> {
    const { context, lists } = this;
    const { placement, settled, self, settings } = context;
    const own = settings.map.targetOf(self.rank, self.target);
    if (isInService(own)) {
      const findings = new Findings(context);
      await scanObjects(context, async (container, { oid: unit, since }, rules) => {
        findings.checkSpread(container, unit, rules);
        // made since, and where it belongs
        if (since > settings.epoch) return;
        findings.checkRepairable(container, unit, rules);
        const shards = missingShards(placement, unit, self, rules);
        // A stand-in is marked as being filled, but is the only copy of what clients wrote there.
        if (COSTLY_ASSERTS)
          assert(!shards.some(({ sources }) => sources.some(({ rebuilding }) => rebuilding)), 'a shard that is being filled is no source');
        for (const held of standInShards(placement, settled, unit, self, rules))
          if (isUnreplicated(unit) || (await this.adds(held.targetId))) shards.push(held);
        await this.offer(container, unit, shards);
      });
      await findings.report();
    } else if (own && isReturning(own)) await this.offerStranded(own);
    context.checkRunning();
    this.isScanned = true;
    lists.end();
  }

  private async adds(destinationId: number): Promise<boolean> {
    const adds = this.adding.get(destinationId) ?? (await addsToLostGroups(this.context, destinationId));
    this.adding.set(destinationId, adds);
    return adds;
  }

  /** Of a healthy container it has only what an interrupted reintegration has left, which is outdated. */
  private async offerStranded(own: PoolTarget): Promise<void> {
    const { context, xs, settings } = this;
    const unclean = new Map<Uuid, number>();
    for (const uuid of context.child.vos.containerList()) {
      const isUnclean = await context.askService(() => dsContIsUnclean(xs, settings.pool, uuid));
      const health = isUnclean && (await context.askService(() => dsContHealth(xs, settings.pool, uuid)));
      if (health) unclean.set(uuid, health.healthyVersion);
    }
    if (unclean.size === 0) return;
    const stranded = new StrandedShards(context.placement, own, await context.lostGroups.history());
    const visit = async (container: Uuid, { oid }: VosShardObject, rules: { readonly faultLevel: number }): Promise<void> => {
      const isOfLostGroup = await context.lostGroups.isHeldBy(own, container, oid);
      await this.offer(container, oid, stranded.of(oid, rules, unclean.get(container) as number, isOfLostGroup));
    };
    await scanObjects(context, visit, [...unclean.keys()]);
  }

  private async offer(container: Uuid, unit: UnitOid, shards: readonly MissingShard[]): Promise<void> {
    for (const missing of shards) {
      this.context.counts.found++;
      await this.lists.add({ ...missing, container, unit });
    }
  }

  private fail(error: unknown): void {
    if (this.context.signal.aborted) return;
    this.error ??= isDaosError(error) ? error : new DaosError('MISC', String(error));
  }
}

function messageOf({ container, unit, shard, sources }: ListedShard): MissingShardMessage {
  const { oid, layoutVersion } = unit;
  return {
    container,
    oidHi: oid.hi,
    oidLo: oid.lo,
    shard,
    layoutVersion,
    sources: sources.flatMap((place) => [place.targetId, place.shard]),
  };
}
