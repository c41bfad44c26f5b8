import { ComponentStatus, DaosError, isDaosError, isTransient, type Epoch, type ObjectId } from '@daos/common';
import type { Placement } from '@daos/placement';

import { RebuildOp } from '../../src/rpc.js';
import type { EngineStatus, RebuildRun } from '../../src/ds/leader/types.js';
import type { Entry, Place, Process, Reply, Request, Rpc } from './messages.js';
import type { PoolState } from './pool_state.js';
import type { SimShards } from './sim_shards.js';

const { UP, UPIN, DRAIN } = ComponentStatus;
const SERVING = UP | UPIN | DRAIN;
const HOLDING = UPIN | DRAIN;
/** Histories travel in two parts. */
const PARTS = 2;
const WORK_MS = 40;
const SCAN_MS = 800;
const RETRY_MS = 300;
const CALL_MS = 1000;

interface Running {
  readonly run: RebuildRun;
  readonly placement: Placement;
  started: Epoch | undefined;
  /** Ranks whose lists it reads. */
  readonly sources: Set<number>;
  isSealed: boolean;
  isScanned: boolean;
  isDone: boolean;
  status: number;
  objects: number;
}

export interface EngineWorld {
  /** The engine neither sends nor serves announcements. */
  readonly isEarlierRelease: boolean;
  readonly pool: PoolState;
  readonly oids: readonly ObjectId[];
  processOf(rank: number): Process;
  now(): Epoch;
}

/** One incarnation of an engine: what it does for rebuild, and for clients. Its shards outlive it. */
export class SimEngine {
  /** What it knows of the pool. */
  private placement: Placement;
  private running: Running | undefined;

  constructor(
    private readonly world: EngineWorld,
    private readonly process: Process,
    readonly rank: number,
    private readonly shards: SimShards,
    private readonly rpc: () => Rpc,
  ) {
    this.placement = world.pool.placement;
  }

  /** Takes the newest map; deletes old versions, beside a run only newer ones than it copies. */
  upkeep(): void {
    this.placement = this.world.pool.placement;
    if (!this.running) this.shards.aggregate();
    else if (this.running.started !== undefined) this.shards.aggregateValues(this.running.started);
  }

  async serve(request: Request): Promise<Reply> {
    if (this.world.isEarlierRelease && ['startAnnounced', 'seal', 'announce'].includes(request.kind)) throw new DaosError('UNREG');
    switch (request.kind) {
      case 'prepare':
        return this.prepare(request.run);
      case 'start':
        this.start(request.run, request.epoch);
        return this.seal(request.run, true);
      case 'startAnnounced':
        return this.start(request.run, request.epoch);
      case 'seal':
        return this.seal(request.run, false);
      case 'announce':
        this.known(request.run).sources.add(request.rank);
        return undefined;
      case 'status':
        return this.status(request.run);
      case 'end':
        if (this.running && !isOlder(request.run, this.running.run)) this.running = undefined;
        return undefined;
      case 'discard':
        return this.discard(request.targets);
      case 'list':
        return this.list(this.known(request.run), request.rank);
      case 'export':
        this.known(request.run);
        return this.export(request.place, request.epoch, request.part);
      case 'write':
        this.checkMap(request.mapVersion);
        this.shards.write(request.entry, request.place);
        return undefined;
      case 'read':
        this.checkMap(request.mapVersion);
        return this.shards.visible(request.place)?.value;
    }
  }

  private checkMap(version: number): void {
    if (version < this.placement.map.version) throw new DaosError('STALE', `map ${version}`);
  }

  private prepare(run: RebuildRun): Epoch {
    const { running, placement } = this;
    const { version } = placement.map;
    if (version > run.version || (running && isOlder(run, running.run))) throw new DaosError('STALE', 'an old run');
    if (version < run.version || this.shards.hasUndecided()) throw new DaosError('BUSY', 'not ready');
    if (!running || isOlder(running.run, run)) {
      this.running = {
        run,
        placement,
        started: undefined,
        sources: new Set(),
        isSealed: false,
        isScanned: false,
        isDone: false,
        status: 0,
        objects: 0,
      };
    }
    return this.world.now();
  }

  private known(run: RebuildRun): Running {
    const { running } = this;
    if (running?.run.term !== run.term || running.run.generation !== run.generation) throw new DaosError('NONEXIST', 'no such run');
    return running;
  }

  private start(run: RebuildRun, epoch: Epoch): undefined {
    const running = this.known(run);
    if (running.started !== undefined) return undefined;
    running.started = epoch;
    this.process.task(async () => {
      try {
        if (run.op === RebuildOp.REBUILD) await Promise.all([this.scan(running), this.fill(running, epoch)]);
        else await this.reclaim(running, epoch);
        running.isDone = true;
      } catch (error) {
        if (!isDaosError(error)) throw error;
        running.status = error.status;
      }
    });
    return undefined;
  }

  private seal(run: RebuildRun, hasAllSources: boolean): undefined {
    const running = this.known(run);
    if (hasAllSources) for (const { rank } of running.placement.map.targetsByStatus(HOLDING)) running.sources.add(rank);
    running.isSealed = true;
    return undefined;
  }

  private status(run: RebuildRun): EngineStatus {
    const { isScanned, isDone, status, objects } = this.known(run);
    return { isScanned, isDone, status, found: objects, objects, records: objects, bytes: 0 };
  }

  private discard(targets: readonly number[]): undefined {
    const { map } = this.placement;
    if (targets.some((id) => ((map.targetById(id)?.status ?? 0) & SERVING) !== 0)) throw new DaosError('BUSY', 'it serves');
    this.running = undefined;
    for (const place of this.shards.places()) if (targets.includes(place.targetId)) this.shards.remove(place, this.world.now());
    return undefined;
  }

  /** Shards that another rank has to fill, as far as this one has copies of them. */
  private list({ placement, started, run }: Running, rank: number): Place[] {
    if (started === undefined) throw new DaosError('BUSY', 'not begun');
    const found = new Map<string, Place>();
    for (const { object, shard: own } of this.held(placement, HOLDING)) {
      const oid = this.oid(object);
      const group = Math.trunc(own / placement.placeObject(oid, { faultLevel: 1 }).classGroupSize);
      for (const { shard, targetId } of placement.findRebuild(oid, run.version, { group, faultLevel: 1 })) {
        const isHere = placement.map.targetById(targetId)?.rank === rank;
        if (isHere) found.set(`${object}/${shard}/${targetId}`, { object, shard, targetId });
      }
    }
    return [...found.values()];
  }

  private export(place: Place, epoch: Epoch, part: number): Entry[] {
    const entries = this.shards.committed(place, epoch);
    if (!entries) throw new DaosError('BUSY', 'not decided');
    return entries.filter((_, i) => i % PARTS === part);
  }

  private async scan(running: Running): Promise<void> {
    await this.process.sleep(this.process.random.next() * SCAN_MS);
    for (const rank of this.world.isEarlierRelease ? [] : running.placement.map.ranks()) {
      if (this.list(running, rank).length === 0) continue;
      await this.ask(running, rank, { kind: 'announce', run: running.run, rank: this.rank }).catch((error: unknown) => {
        if (!isDaosError(error, 'UNREG')) throw error;
      });
    }
    running.isScanned = true;
  }

  private async fill(running: Running, epoch: Epoch): Promise<void> {
    while (!running.isSealed) {
      await this.process.sleep(RETRY_MS);
      this.check(running);
    }
    const wanted = new Map<string, Place>();
    for (const rank of [...running.sources]) {
      const places = (await this.ask(running, rank, { kind: 'list', run: running.run, rank: this.rank })) as readonly Place[];
      for (const place of places) wanted.set(JSON.stringify(place), place);
    }
    for (const place of wanted.values()) await this.pull(running, place, epoch);
  }

  /** Copies a shard from one of its healthy places. */
  private async pull(running: Running, place: Place, epoch: Epoch): Promise<void> {
    const { placement, run } = running;
    const oid = this.oid(place.object);
    const layout = placement.placeObject(oid, { faultLevel: 1, readOnly: true });
    const group = Math.trunc(place.shard / layout.classGroupSize);
    const sources = layout.shards.filter(
      ({ shard, rebuilding, reintegrating }) =>
        shard >= 0 && Math.trunc(shard / layout.classGroupSize) === group && !rebuilding && !reintegrating,
    );
    const source = sources[this.process.random.below(Math.max(1, sources.length))];
    for (let part = 0; part < PARTS && source; part++) {
      const from = { object: place.object, shard: source.shard, targetId: source.targetId };
      const entries = (await this.ask(running, source.rank, { kind: 'export', run, place: from, epoch, part })) as readonly Entry[];
      for (const entry of entries) this.shards.write(entry, place);
      await this.process.sleep(this.process.random.next() * WORK_MS);
      this.check(running);
    }
    running.objects++;
  }

  private async reclaim(running: Running, epoch: Epoch): Promise<void> {
    const { placement, run } = running;
    for (const place of this.held(placement, SERVING)) {
      const layout = placement.placeObject(this.oid(place.object), { faultLevel: 1, readOnly: true });
      const group = Math.trunc(place.shard / layout.classGroupSize);
      const members = layout.shards.filter(({ shard }) => shard >= 0 && Math.trunc(shard / layout.classGroupSize) === group);
      const here = members.find(({ shard, targetId }) => shard === place.shard && targetId === place.targetId);
      const isFilled = here !== undefined && (here.rebuilding || here.reintegrating);
      const isElsewhere = members.some(({ rebuilding, reintegrating }) => !rebuilding && !reintegrating);
      const isNeeded = here !== undefined && !(run.op === RebuildOp.FAIL_RECLAIM && isFilled && isElsewhere);
      if (!isNeeded) this.shards.remove(place, epoch);
      await this.process.sleep(this.process.random.next() * WORK_MS);
      this.check(running);
    }
  }

  /** Throws when the run is over: nothing of it may happen any more. */
  private check(running: Running): void {
    if (this.running !== running) throw new DaosError('CANCELED', 'the run is over');
  }

  private async ask(running: Running, rank: number, request: Request): Promise<Reply> {
    for (;;) {
      this.check(running);
      try {
        const reply =
          rank === this.rank
            ? await this.serve(request)
            : await this.rpc().call(this.world.processOf(rank), request, this.process.clock.monotonicMs() + CALL_MS);
        this.check(running);
        return reply;
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
      await this.process.sleep(RETRY_MS);
    }
  }

  private held({ map }: Placement, status: number): Place[] {
    return this.shards.places().filter(({ targetId }) => ((map.targetById(targetId)?.status ?? 0) & status) !== 0);
  }

  private oid(object: number): ObjectId {
    const oid = this.world.oids[object];
    if (!oid) throw new Error(`no object ${object}`);
    return oid;
  }
}

function isOlder(a: RebuildRun, b: RebuildRun): boolean {
  return a.term < b.term || (a.term === b.term && a.generation < b.generation);
}
