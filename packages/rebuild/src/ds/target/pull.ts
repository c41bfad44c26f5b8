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
import { dsContShard } from '@daos/container/ds';
import { dsDtx } from '@daos/dtx/ds';
import { ReqType } from '@daos/engine';
import { Semaphore, assert, getLogger } from '@daos/gurt';
import type { ShardPlace } from '@daos/placement';
import {
  TierFullError,
  VosDoubts,
  vosShardCopy,
  type VosContainer,
  type VosExported,
  type VosShardCopy,
  type VosShardExport,
} from '@daos/vos';

import type { MissingShardMessage } from '../../rpc.js';
import { ClientWatch } from './client_watch.js';
import { digestsAt, forgetMissing, mayHaveEarlierState } from './earlier_state.js';
import { readList } from './list_calls.js';
import { LostShards, SourceLost } from './lost_shard.js';
import { isUnreplicated } from './placement_plan.js';
import type { RunContext } from './run_context.js';
import { flavoursOf } from './serve_reads.js';
import { ShardReads } from './shard_reads.js';
import type { SourceLists } from './source_lists.js';
import { Turns } from './turns.js';

/**
 * Objects that are copied at a time: so many small ones share the trips to their source and to the disk. With 512, most of what they need outlives
 * several garbage collections, and each costs twice the processor time. `ShardReads` bounds the memory.
 */
const OBJECTS_MAX = 128;
const { UP, UPIN } = ComponentStatus;

const log = getLogger('rebuild');

/** Where a shard comes from, for `vosShardCopy`. */
type CopyOrigin = Pick<VosShardCopy, 'settled' | 'read' | 'digests' | 'written'>;

/** Fills the shards that this target is to have: reads its work lists, and copies each from where it can be read. */
export class Pull {
  private readonly slots = new Semaphore(OBJECTS_MAX);
  private readonly turns: Turns;
  private readonly reads: ShardReads;
  private readonly lost: LostShards;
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
    this.lost = new LostShards(context);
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
    const works = [lists.readAll({ read: (sourceId, from) => readList(context, sourceId, from), take, signal: context.signal })];
    if (mayHaveEarlierState(context)) works.push(forgetMissing(context, take));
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
        return;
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
    const settled = await this.prepare(container);
    if (settled === undefined) return;
    const places = this.sourcesOf(shard);
    if (objectIdIsErasureCoded({ hi: shard.oidHi, lo: shard.oidLo }) && !places.some((place) => place.shard === shard.shard)) {
      await this.lost.inTurn(() => this.restore(shard, places));
      return;
    }
    // what is damaged everywhere is copied as it is: readers are told, and nothing else of the object is lost
    const sources = [...places.map((source) => ({ source, verifies: true })), ...places.map((source) => ({ source, verifies: false }))];
    for (const [i, { source, verifies }] of sources.entries()) {
      context.checkRunning();
      try {
        await dsContShard(context.xs, context.settings.pool, container, (vos) => this.copyFrom(vos, shard, source, settled, verifies));
        context.counts.objects++;
        return;
      } catch (error) {
        if (i + 1 === sources.length || !isDaosError(error) || !(Retry.isSilent(error) || Retry.isDamaged(error))) throw error;
        log.warn(`object ${shard.oidHi}.${shard.oidLo} cannot be read on rank ${source.rank}, trying another replica: ${error.message}`);
      }
    }
  }

  /** Fills a shard with what all others of its group tell; goes on without those that cannot be read, as long as the rest will do. */
  private async restore(shard: MissingShardMessage, places: readonly ShardPlace[]): Promise<void> {
    const { context, lost } = this;
    const { xs, settings } = context;
    const { container, layoutVersion } = shard;
    const oid = { hi: shard.oidHi, lo: shard.oidLo };
    // aggregation leaves these objects as they are; what was here before a failure goes
    const settled = mayHaveEarlierState(context) ? settings.epoch : 0n;
    const doubts = new VosDoubts();
    for (let sources = places; ;) {
      try {
        const restored = await lost.restored(
          container,
          { oid, shard: shard.shard, layoutVersion },
          sources,
          async (source, there, request) => {
            const part = await this.read(source, container, there, request);
            // how much of it stays in memory is up to the one who asked
            this.reads.written(part);
            if (this.reads.mayHaveDoubts(container)) doubts.note(part);
            return part;
          },
        );
        if (restored) {
          await dsContShard(xs, settings.pool, container, (vos) =>
            this.copy(vos, shard, { settled, read: async (request) => doubts.mark(await restored.read(request)) }),
          );
        }
        context.counts.objects++;
        return;
      } catch (error) {
        if (!(error instanceof SourceLost) || sources.length <= objectIdClass(oid).dataCells) throw error;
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
      // an only replica that stayed here through a failure is older than what the other one has, and no part of it
      settled: isUnreplicated(there) ? 0n : settled,
      read: (request) => this.read(source, container, there, { ...request, verifies }, true),
      ...(mayHaveEarlierState(context) &&
        !isUnreplicated(there) && { digests: (request) => digestsAt(context, source, container, request, layoutVersion) }),
      written: (part) => reads.written(part),
    });
  }

  private async read(source: ShardPlace, container: Uuid, there: UnitOid, request: VosShardExport, isLent = false): Promise<VosExported> {
    const { context } = this;
    context.checkRunning();
    // ends the work in a container that is about to be destroyed here; whoever begins has looked
    if (request.anchor) await dsContShard(context.xs, context.settings.pool, container, () => undefined);
    return this.reads.read(source, container, there, request, isLent);
  }

  private async copy(vos: VosContainer, shard: MissingShardMessage, from: CopyOrigin): Promise<void> {
    const { context } = this;
    const { counts, settings } = context;
    const oid = { hi: shard.oidHi, lo: shard.oidLo };
    const retry = context.patience();
    const { records, bytes } = await vosShardCopy(vos, {
      ...from,
      oid: { oid, shard: shard.shard, layoutVersion: shard.layoutVersion },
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

  /**
   * When targets join a pool, shards also move between the existing targets, and those that have moved away are deleted only after the
   * run. An existing target may therefore exceed its size meanwhile, or a full pool could never be extended.
   */
  private async overdraws(error: unknown): Promise<boolean> {
    if (!(error instanceof TierFullError)) return false;
    const { child, self, settings } = this.context;
    const isRelieved = settings.map.targetOf(self.rank, self.target)?.status === UPIN && settings.map.targetsByStatus(UP).length > 0;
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
