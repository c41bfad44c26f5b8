import {
  ComponentStatus,
  DaosError,
  Retry,
  isDaosError,
  objectIdClass,
  objectIdIsErasureCoded,
  type UnitOid,
  type Uuid,
} from '@daos/common';
import { isReturning } from '@daos/common/internal';
import { dsContShard } from '@daos/container/ds';
import { dsDtx } from '@daos/dtx/ds';
import { ReqType } from '@daos/engine';
import { Semaphore, assert, getLogger } from '@daos/gurt';
import type { ReadOutline } from '@daos/object/internal';
import type { ShardPlace } from '@daos/placement';
import { checkAttached } from '@daos/pool/internal';
import {
  TierFullError,
  VosDoubts,
  vosShardCopy,
  type VosContainer,
  type VosExported,
  type VosShardCopy,
  type VosShardExport,
} from '@daos/vos';

import { REBUILD_READ_INDEX, REBUILD_READ_OUTLINE, type MissingShardMessage } from '../../rpc.js';
import { damagedByDkey } from '../salvage/damaged_values.js';
import { ShardSalvage } from '../salvage/shard_salvage.js';
import { ClientWatch } from './client_watch.js';
import { digestsAt, forgetMissing, forgetSuperseded, mayHaveEarlierState } from './earlier_state.js';
import { readList } from './list_calls.js';
import { LostShards, SourceLost } from './lost_shard.js';
import { OutdatedCells } from './outdated_cells.js';
import { isUnreplicated, readableGroup } from './placement_plan.js';
import type { RunContext } from './run_context.js';
import { flavoursOf } from './serve_reads.js';
import { ShardReads } from './shard_reads.js';
import type { SourceLists } from './source_lists.js';
import { Turns } from './turns.js';
import { CopiedDkeys, CopyVerifier } from './verify_copy.js';

/**
 * Objects that are copied at a time: so many small ones share the trips to their source and to the disk. With 512, most of what they need outlives
 * several garbage collections, and each costs twice the processor time. `ShardReads` bounds the memory.
 */
const OBJECTS_MAX = 128;
/** Each holds a few MiB on every member of its group. */
const VERIFIED_MAX = 16;
const { UP, UPIN } = ComponentStatus;

const log = getLogger('rebuild');

/** Where a shard comes from, for `vosShardCopy`. */
type CopyOrigin = Pick<VosShardCopy, 'settled' | 'read' | 'digests' | 'outdated' | 'written'> & { readonly source?: ShardPlace };

/** Fills the shards that this target is to have: reads its work lists, and copies each from where it can be read. */
export class Pull {
  private readonly slots = new Semaphore(OBJECTS_MAX);
  private readonly verifying = new Semaphore(VERIFIED_MAX);
  private readonly turns: Turns;
  private readonly reads: ShardReads;
  private readonly indexReads: ShardReads;
  private readonly salvageReads: ShardReads;
  private readonly outlineReads: ShardReads;
  private readonly lost: LostShards;
  private readonly outdated: OutdatedCells;
  private readonly verifier: CopyVerifier;
  private readonly isAnyReturning: boolean;
  /** Of the shards that are being filled, over all attempts. */
  private readonly copied = new Map<MissingShardMessage, CopiedDkeys>();
  private readonly copying = new Set<Promise<void>>();
  /** By container: until when what is here goes before a copy; undefined: the container is gone. */
  private readonly settled = new Map<Uuid, Promise<bigint | undefined>>();
  private failure: unknown;

  constructor(private readonly context: RunContext) {
    const { xs, settings } = context;
    const { pool, run } = settings;
    const clients = new ClientWatch(() => xs.sched.clientIoCount(pool));
    this.turns = new Turns(xs.sched.request({ type: ReqType.MIGRATE, pool }), clients);
    this.reads = new ShardReads(xs, pool, run, clients);
    this.indexReads = new ShardReads(xs, pool, run, clients, REBUILD_READ_INDEX);
    this.salvageReads = new ShardReads(xs, pool, run, clients);
    this.outlineReads = new ShardReads(xs, pool, run, clients, REBUILD_READ_OUTLINE);
    this.lost = new LostShards(context);
    this.outdated = new OutdatedCells(context);
    this.verifier = new CopyVerifier(context);
    this.isAnyReturning = context.settings.map.targets.some(isReturning);
  }

  /** Resolves when all shards are filled. Reports a failure at once, and throws the first when nothing goes on any more. */
  async run(lists: SourceLists, report: (error: unknown) => void): Promise<void> {
    const onFailure = (error: unknown): void => {
      this.failure ??= error;
      report(this.failure);
    };
    const { context } = this;
    const take = async (shards: readonly MissingShardMessage[]): Promise<void> => {
      await Promise.all(shards.map((shard) => this.turns.run(() => this.begin(shard))));
      if (this.failure) throw this.failure;
    };
    const prepared = mayHaveEarlierState(context) ? forgetSuperseded(context) : Promise.resolve();
    const works = [
      prepared.then(() => lists.readAll({ read: (sourceId, from) => readList(context, sourceId, from), take, signal: context.signal })),
    ];
    if (mayHaveEarlierState(context)) works.push(prepared.then(() => forgetMissing(context, take)));
    await Promise.all(works.map((work) => work.catch(onFailure)));
    await Promise.all(this.copying);
    this.turns.end();
    if (this.failure) throw this.failure;
    assert(this.copying.size === 0, 'a destination is done only when every shard is filled');
  }

  /** Resolves when there is room to begin, not when the shard is filled. */
  private async begin(shard: MissingShardMessage): Promise<void> {
    await this.slots.acquire();
    const copying: Promise<void> = this.fill(shard)
      .catch((error: unknown) => {
        this.failure ??= error;
      })
      .finally(() => {
        this.slots.release();
        this.copied.delete(shard);
        this.copying.delete(copying);
      });
    this.copying.add(copying);
  }

  /** One that cannot be reached is waited for: if it is gone for good, the run is ended from outside. */
  private async fill(shard: MissingShardMessage): Promise<void> {
    // a source may start a little later, or be busy; one that is gone ends the run from outside
    const retry = this.context.patience(Retry.isSilent);
    while (!this.failure) {
      try {
        await this.fillOnce(shard);
        const { container, oidHi: hi, oidLo: lo, layoutVersion } = shard;
        const copied = this.copied.get(shard);
        const unit = { oid: { hi, lo }, shard: shard.shard, layoutVersion };
        if (!copied || (await this.verifying.run(() => this.verifier.verify(container, unit, copied)))) return;
        copied.replacesAll = true;
        this.context.counts.objects--;
      } catch (error) {
        // destroyed meanwhile, here or there
        if (isDaosError(error, 'NONEXIST') && !(await this.context.placeRulesNow(shard.container))) return;
        await retry(error);
      }
    }
  }

  private async fillOnce(shard: MissingShardMessage): Promise<void> {
    const { context } = this;
    const { container } = shard;
    checkAttached(context.child, context.self.target);
    const settled = await this.prepare(container);
    if (settled === undefined) return;
    const places = this.sourcesOf(shard);
    if (objectIdIsErasureCoded({ hi: shard.oidHi, lo: shard.oidLo }) && !places.some((place) => place.shard === shard.shard)) {
      await this.lost.inTurn(() => this.restore(shard, places, settled));
      return;
    }
    const salvage = this.salvageOf(shard);
    const attempts = places.map((source) => ({ source, copy: (vos: VosContainer) => this.copyFrom(vos, shard, source, settled, true) }));
    // what is damaged everywhere is copied as it is, and then repaired chunk by chunk
    for (const source of places) {
      attempts.push({
        source,
        copy: (vos) => (salvage ? this.salvageFrom(vos, shard, source, salvage) : this.copyFrom(vos, shard, source, settled, false)),
      });
    }
    let silence: DaosError | undefined;
    for (const [i, { source, copy }] of attempts.entries()) {
      context.checkRunning();
      // a replica that has not replied may be sound
      if (i === places.length && silence && salvage) throw silence;
      try {
        await dsContShard(context.xs, context.settings.pool, container, copy);
        context.counts.objects++;
        return;
      } catch (error) {
        if (i + 1 === attempts.length || !isDaosError(error) || !(Retry.isSilent(error) || Retry.isDamaged(error))) throw error;
        if (Retry.isSilent(error)) silence = error;
        if (error.der === 'NVME_IO') salvage?.detached.add(source.targetId);
        log.warn(`object ${shard.oidHi}.${shard.oidLo} cannot be read on rank ${source.rank}, trying another replica: ${error.message}`);
      }
    }
  }

  /** Undefined unless this target returns from a failure. */
  private salvageOf({ container, oidHi: hi, oidLo: lo, shard, layoutVersion }: MissingShardMessage): ShardSalvage | undefined {
    const { context } = this;
    if (!isReturning(context.settings.map.targetOf(context.self.rank, context.self.target))) return undefined;
    return new ShardSalvage(context, this.salvageReads, container, { oid: { hi, lo }, shard, layoutVersion });
  }

  private async salvageFrom(vos: VosContainer, shard: MissingShardMessage, source: ShardPlace, salvage: ShardSalvage): Promise<void> {
    const there = { oid: { hi: shard.oidHi, lo: shard.oidLo }, shard: source.shard, layoutVersion: shard.layoutVersion };
    await this.lost.inTurn(() =>
      this.copy(vos, shard, {
        source,
        settled: isUnreplicated(there) ? 0n : this.context.settings.epoch,
        read: async (request) => salvage.repair(await this.readOwned(source, shard.container, there, request, salvage)),
      }),
    );
    await salvage.checkLosses(vos);
  }

  /** Fills a shard with what all others of its group tell; goes on without those that cannot be read, as long as the rest will do. */
  private async restore(shard: MissingShardMessage, places: readonly ShardPlace[], aggregatedTo: bigint): Promise<void> {
    const { context, lost } = this;
    const { xs, settings } = context;
    const { container, layoutVersion } = shard;
    const oid = { hi: shard.oidHi, lo: shard.oidLo };
    const unit = { oid, shard: shard.shard, layoutVersion };
    // aggregation leaves these objects as they are; what was here before a failure is compared or replaced
    const settled = mayHaveEarlierState(context) ? settings.epoch : 0n;
    const doubts = new VosDoubts();
    const salvage = this.salvageOf(shard);
    const unreadable: SourceLost[] = [];
    for (let sources = places; ;) {
      try {
        const open = await lost.restored(container, unit, sources, async (source, there, request) => {
          const part = await this.readOwned(source, container, there, request, salvage);
          if (this.reads.mayHaveDoubts(container) || salvage?.detached.size) doubts.note(part);
          return part;
        });
        if (open) {
          const [restored, outline] = [open(), open()];
          const read = async (request: VosShardExport): Promise<VosExported> => {
            const part = await restored.read(request);
            return doubts.mark(salvage ? await salvage.repair(part) : part);
          };
          await dsContShard(xs, settings.pool, container, async (vos) => {
            const outdated = () => this.outdated.find(vos, unit, aggregatedTo, (request) => outline.read(request));
            await this.copy(vos, shard, { settled, read, ...(settled > 0n && !salvage?.detached.size && { outdated }) });
            await salvage?.checkLosses(vos);
          });
        }
        context.counts.objects++;
        return;
      } catch (error) {
        if (!(error instanceof SourceLost)) throw error;
        unreadable.push(error);
        if (sources.length <= objectIdClass(oid).dataCells) {
          const other = unreadable.find(({ der, source }) => der !== 'NVME_IO' || salvage?.detached.has(source.targetId));
          if (!salvage || other) throw other ?? error;
          for (const { source } of unreadable.splice(0)) salvage.detached.add(source.targetId);
          sources = places;
          continue;
        }
        log.warn(
          `object ${oid.hi}.${oid.lo} cannot be read on rank ${error.source.rank}, reconstructing from other shards: ${error.message}`,
        );
        sources = sources.filter((place) => place !== error.source);
      }
    }
  }

  private copyFrom(vos: VosContainer, shard: MissingShardMessage, source: ShardPlace, settled: bigint, verifies: boolean): Promise<void> {
    const { context, reads } = this;
    const { container, layoutVersion } = shard;
    const there = { oid: { hi: shard.oidHi, lo: shard.oidLo }, shard: source.shard, layoutVersion };
    return this.copy(vos, shard, {
      source,
      // an only replica that stayed here through a failure is older than what the other one has, and no part of it
      settled: isUnreplicated(there) ? 0n : settled,
      read: async (request) => {
        const part = await this.read(source, container, there, { ...request, verifies }, true);
        if (!verifies || request.withoutData || !this.copied.get(shard)?.onlyAdds) return part;
        try {
          // such a copy is compared with no source afterwards, and a second one would not replace it
          if ([...damagedByDkey(part)].length === 0) return part;
          throw new DaosError('MISMATCH', `object ${shard.oidHi}.${shard.oidLo} was damaged on its way from rank ${source.rank}`);
        } catch (error) {
          reads.written(part);
          throw error;
        }
      },
      ...(mayHaveEarlierState(context) && !isUnreplicated(there) && this.comparison(vos, shard, source, settled)),
      written: (part) => reads.written(part),
    });
  }

  /** How to find out what an earlier state here lacks of the shard at a source. */
  private comparison(
    vos: VosContainer,
    { container, oidHi: hi, oidLo: lo, shard, layoutVersion }: MissingShardMessage,
    source: ShardPlace,
    aggregatedTo: bigint,
  ): Pick<CopyOrigin, 'digests' | 'outdated'> {
    const { context } = this;
    const oid = { hi, lo };
    if (!objectIdIsErasureCoded(oid)) return { digests: (request) => digestsAt(context, source, container, request, layoutVersion) };
    // the source has the same shard
    const unit = { oid, shard, layoutVersion };
    const current: ReadOutline = async (request) => {
      for (const retry = context.patience(); ;) {
        try {
          return await this.readOwned(source, container, unit, { ...request, oid: unit, flavours: flavoursOf(oid) }, undefined);
        } catch (error) {
          await retry(error);
        }
      }
    };
    return { outdated: () => this.outdated.find(vos, unit, aggregatedTo, current) };
  }

  /** How much of the part stays in memory is up to the caller. */
  private async readOwned(
    source: ShardPlace,
    container: Uuid,
    there: UnitOid,
    request: VosShardExport,
    salvage: ShardSalvage | undefined,
  ): Promise<VosExported> {
    const reads = request.isOutline ? this.outlineReads : salvage?.detached.has(source.targetId) ? this.indexReads : this.reads;
    const part = await this.read(source, container, there, request, false, reads);
    reads.written(part);
    return part;
  }

  private async read(
    source: ShardPlace,
    container: Uuid,
    there: UnitOid,
    request: VosShardExport,
    isLent: boolean,
    reads = this.reads,
  ): Promise<VosExported> {
    const { context } = this;
    context.checkRunning();
    // ends the work in a container that is about to be destroyed here; whoever begins has looked
    if (request.anchor) await dsContShard(context.xs, context.settings.pool, container, () => undefined);
    return reads.read(source, container, there, request, isLent);
  }

  private async copy(vos: VosContainer, shard: MissingShardMessage, { source, ...from }: CopyOrigin): Promise<void> {
    const { context } = this;
    const { counts, settings } = context;
    const oid = { hi: shard.oidHi, lo: shard.oidLo };
    const retry = context.patience();
    const unit = { oid, shard: shard.shard, layoutVersion: shard.layoutVersion };
    const onlyAdds = await this.onlyAdds(shard.container, unit, source);
    const copied = this.copied.get(shard) ?? new CopiedDkeys();
    copied.onlyAdds = onlyAdds;
    this.copied.set(shard, copied);
    const { digests: _digests, outdated: _outdated, ...uncompared } = from;
    const { records, bytes } = await vosShardCopy(vos, {
      ...(onlyAdds || copied.replacesAll ? { ...uncompared, settled: onlyAdds ? 0n : settings.epoch } : from),
      read: async (request) => {
        if (!request.anchor && !request.withoutData) copied.add(request.dkeys);
        const part = await from.read(request);
        if (onlyAdds && source) copied.sources.add(source);
        return part;
      },
      oid: unit,
      flavours: flavoursOf(oid),
      epoch: settings.epoch,
      inTurn: (work) => this.turns.run(work),
      onDoubt: () => dsDtx(context.xs).opened({ pool: settings.pool, container: shard.container }),
      retry: async (error) => {
        if (!(await this.overdraws(error))) await retry(error);
      },
    });
    counts.records += records;
    counts.bytes += bytes;
  }

  /** Whether the source may lack what is here: a returning target has the data from before its failure, and its stand-in the later. */
  private async onlyAdds(container: Uuid, unit: UnitOid, source: ShardPlace | undefined): Promise<boolean> {
    const { context } = this;
    if (isUnreplicated(unit)) return this.isAnyReturning;
    if (await context.lostGroups.has(container, unit)) return true;
    const rules = source && (await context.placeRules(container));
    return !!rules && !readableGroup(context.placement, unit, rules).some(({ targetId }) => targetId === source.targetId);
  }

  /**
   * When targets join a pool, shards also move between the existing targets, and those that have moved away are deleted only after the
   * run. An existing target may therefore exceed its size meanwhile, or a full pool could never be extended. So may a returning
   * target, whose stale replicas are deleted only as they are replaced: they are the last copy if a source fails.
   */
  private async overdraws(error: unknown): Promise<boolean> {
    if (!(error instanceof TierFullError)) return false;
    const { child, self, settings } = this.context;
    const target = settings.map.targetOf(self.rank, self.target);
    const isRelieved = isReturning(target) || (target?.status === UPIN && settings.map.targetsByStatus(UP).length > 0);
    return isRelieved && child.vos.overdraw(error.tier);
  }

  private sourcesOf({ sources, oidHi, oidLo }: MissingShardMessage): ShardPlace[] {
    const { map } = this.context.settings;
    const places: ShardPlace[] = [];
    for (let i = 0; i + 1 < sources.length; i += 2) {
      const target = map.targetById(sources[i] as number);
      if (!target) throw new DaosError('PROTO', `object ${oidHi}.${oidLo} is on target ${sources[i]}, which is not in the pool`);
      const { rank, index, id: targetId, failSeq } = target;
      places.push({ shard: sources[i + 1] as number, rank, target: index, targetId, failSeq, rebuilding: false, reintegrating: false });
    }
    return places;
  }

  private prepare(container: Uuid): Promise<bigint | undefined> {
    let prepared = this.settled.get(container);
    if (!prepared) this.settled.set(container, (prepared = this.findOrMake(container)));
    return prepared;
  }

  /** Makes the container's shard unless it is here. What was aggregated here, without older data, has to go. */
  private async findOrMake(container: Uuid): Promise<bigint | undefined> {
    const {
      xs,
      child: { vos },
      settings: { pool },
    } = this.context;
    try {
      return await dsContShard(xs, pool, container, (shard) => shard.query().hae);
    } catch (error) {
      if (!isDaosError(error, 'NONEXIST')) throw error;
    }
    try {
      await vos.containerCreate(container);
    } catch (error) {
      if (!isDaosError(error, 'EXIST')) throw error;
    }
    // a destroy from now on finds it here; one from before does not
    if (await this.context.placeRulesNow(container)) return 0n;
    await vos.containerDestroy(container).catch((error: unknown) => {
      if (!isDaosError(error, 'NONEXIST', 'BUSY')) throw error;
    });
    return undefined;
  }
}
