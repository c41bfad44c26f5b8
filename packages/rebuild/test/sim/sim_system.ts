import {
  ComponentFlag,
  ComponentStatus,
  DaosError,
  MapOp,
  isDaosError,
  objectClassByName,
  objectIdEncode,
  poolMapExclude,
  poolMapExtend,
  poolMapUpdate,
  type Epoch,
  type ObjectId,
  type PoolMap,
  type PoolTarget,
} from '@daos/common';
import type { ShardPlace } from '@daos/placement';
import { SimRpc, type Simulation } from '@daos/simulation';

import { canMove, movingTargets } from '../../src/ds/leader/map_facts.js';
import { RebuildLeader } from '../../src/ds/leader/rebuild_leader.js';
import { RunSlots } from '../../src/ds/leader/run_slots.js';
import type { RebuildEngines } from '../../src/ds/leader/types.js';
import type { Entry, Packet, Place, Process, Reply, Request, Rpc } from './messages.js';
import { PoolState, type Fates } from './pool_state.js';
import { SimEngine } from './sim_engine.js';
import { SimShards } from './sim_shards.js';

const { UP, DOWN, DOWNOUT, DRAIN } = ComponentStatus;
const CALL_MS = 1000;
const ELECTION_MS = 400;
const UPKEEP_MS = 500;
/** A rank that was down for so long is excluded. */
const DEAD_MS = 3000;
const DELAY_MS = 1000;
const WRITE_MS = 2500;
const TARGETS = 2;
const FOR_CLIENTS = { faultLevel: 1, forClients: true };

export interface SystemSetting {
  /** Ranks at first; one more joins. */
  readonly rankCount: number;
  /** Failures that the objects survive: their classes follow from it. */
  readonly tolerance: number;
}

const CLASSES = [
  ['S1', 'S2'],
  ['RP_2G1', 'RP_2G2'],
  ['RP_3G1', 'RP_3G2'],
];
const OBJECTS = 6;

interface Lead {
  readonly process: Process;
  readonly incarnation: number;
  readonly leader: RebuildLeader;
  readonly rpc: Rpc;
}

/**
 * A pool on engines that fail, whose leader rebuilds it, with clients that write, punch and read all the time. Placement and the pool's map
 * are the real ones; engines copy and delete as they must, in a few lines.
 */
export class SimSystem {
  readonly pool: PoolState;
  private readonly fates: Fates = new Map();
  private readonly oids: ObjectId[];
  private readonly shards: SimShards[];
  private readonly rpcs = new Map<number, Rpc>();
  private readonly downSince = new Map<number, number>();
  /** What clients know to be written, by object; none while a write goes on. */
  private readonly known = new Map<number, Entry | undefined>();
  private readonly writing = new Set<number>();
  private lead: Lead | undefined;
  private isWriting = true;
  private writes = 0;
  private epochs = 0n;
  finished = 0;
  acknowledged = 0;

  constructor(
    private readonly simulation: Simulation<Packet>,
    private readonly setting: SystemSetting,
  ) {
    const { random } = simulation;
    const classes = CLASSES[setting.tolerance] ?? [];
    this.oids = Array.from({ length: OBJECTS }, (_, i) => oidOf(classes[i % classes.length] ?? '', random.below(2 ** 32)));
    this.pool = new PoolState(setting.rankCount, TARGETS);
    this.pool.onFinish = () => {
      this.finished++;
      this.check('when the map says that data have moved');
    };
    this.shards = Array.from({ length: setting.rankCount + 1 }, () => new SimShards(this.fates));
    this.shards.forEach((_, rank) => simulation.process(`r${rank}`, (process) => process.task(() => this.boot(process, rank))));
    for (let object = 0; object < OBJECTS; object++) {
      simulation.process(`c${object}`, (process) => process.task(() => this.use(process, object)));
    }
    this.every(ELECTION_MS, () => this.elect());
    this.every(UPKEEP_MS, () => this.detect());
  }

  stopClients(): void {
    this.isWriting = false;
  }

  get isSettled(): boolean {
    return movingTargets(this.pool.map).length === 0 && !this.pool.record.isUnclean && this.lead?.leader.state.state !== 'busy';
  }

  /** Where it stands, for a run that does not end. */
  describe(): string {
    this.noteMap();
    return `${JSON.stringify(this.pool.record)} ${JSON.stringify(this.lead?.leader.state)}`;
  }

  /** The administrator takes data off a target. */
  drain(random: number): void {
    const { map } = this.pool;
    const target = map.targets[random % map.targets.length];
    if (target && this.unrepaired(map).size === 0) this.change(MapOp.DRAIN, [target.id]);
  }

  /** The administrator adds a rank. */
  async extend(): Promise<void> {
    const { map } = this.pool;
    const rank = this.setting.rankCount;
    if (!map.rankDomain(rank)) {
      this.adopt(poolMapExtend(map, { ranks: map.ranks().concat(rank), targetsPerRank: TARGETS }).map, undefined);
    }
    const ids = this.targetsOf(rank);
    if (await this.discard(rank, ids)) this.change(MapOp.EXTEND, ids);
  }

  /** The administrator takes back what is out and runs. */
  async reintegrate(): Promise<void> {
    for (const rank of this.pool.map.ranks()) {
      const out = this.targetsOf(rank).filter((id) => ((this.pool.map.targetById(id)?.status ?? 0) & (DOWN | DOWNOUT)) !== 0);
      if (out.length > 0 && this.processOf(rank).isUp && (await this.discard(rank, out))) this.change(MapOp.REINT, out);
    }
  }

  /** Stops or starts the rebuild by hand. */
  async byHand(isStart: boolean, force: boolean): Promise<void> {
    try {
      await (isStart ? this.lead?.leader.startByHand(0) : this.lead?.leader.stopByHand({ force }));
    } catch (error) {
      if (!isDaosError(error)) throw error;
    }
  }

  /** Throws when a place from which readers take an object lacks something. */
  check(when: string): void {
    const { placement, map } = this.pool;
    for (const [object, entry] of this.known) {
      if (this.writing.has(object)) continue;
      for (const place of this.readable(object)) {
        const value = this.shards[place.rank]?.visible({ object, shard: place.shard, targetId: place.targetId })?.value;
        if (value === entry?.value) continue;
        const where = `shard ${place.shard} on rank ${place.rank} target ${place.targetId}`;
        throw new Error(`${when}: object ${object} is ${value} in ${where}, not ${entry?.value} (map ${map.version}, ${placement.type})`);
      }
    }
  }

  /** Throws when engines keep shards that the map puts elsewhere. */
  checkClean(): void {
    const { placement, map } = this.pool;
    this.shards.forEach((shards, rank) => {
      for (const { object, shard, targetId } of shards.places()) {
        if (((map.targetById(targetId)?.status ?? 0) & (ComponentStatus.UPIN | DRAIN)) === 0) continue;
        const { shards: places } = placement.placeObject(this.oid(object), { faultLevel: 1 });
        if (!places.some((place) => place.shard === shard && place.targetId === targetId)) {
          throw new Error(`rank ${rank} keeps shard ${shard} of object ${object} on target ${targetId}`);
        }
      }
    });
  }

  private every(ms: number, run: () => void): void {
    this.simulation.after(ms, () => {
      run();
      this.every(ms, run);
    });
  }

  private async boot(process: Process, rank: number): Promise<void> {
    const shards = this.shards[rank];
    if (!shards) throw new Error(`no rank ${rank}`);
    // In a quarter of the seeds, each incarnation may be of either release.
    const isEarlierRelease = this.simulation.seed % 4 === 0 && process.random.below(3) === 0;
    const world = {
      isEarlierRelease,
      pool: this.pool,
      oids: this.oids,
      processOf: (of: number) => this.processOf(of),
      now: () => this.now(),
    };
    const engine = new SimEngine(world, process, rank, shards, () => rpc);
    const rpc: Rpc = new SimRpc<Request, Reply>(process, (_from, request) => engine.serve(request));
    this.rpcs.set(rank, rpc);
    for (;;) {
      await process.sleep(process.random.next() * UPKEEP_MS);
      engine.upkeep();
    }
  }

  /** There is a leader; one that hangs on does no harm. */
  private elect(): void {
    const { lead, simulation } = this;
    if (lead?.process.isUp && lead.process.incarnation === lead.incarnation && simulation.random.next() > 0.003) return;
    const alive = this.pool.map.ranks().filter((rank) => this.processOf(rank).isUp && !this.isOut(rank));
    const rank = alive[simulation.random.below(alive.length)];
    const rpc = rank === undefined ? undefined : this.rpcs.get(rank);
    if (rank === undefined || !rpc) return;
    const process = this.processOf(rank);
    if (lead?.process.isUp) simulation.after(simulation.random.next() * ELECTION_MS * 4, () => lead.process.task(() => lead.leader.stop()));
    const term = ++this.pool.term;
    const { incarnation } = process;
    const leader = new RebuildLeader({
      name: 'pool',
      pool: this.pool.leadBy(process, term, () => {
        this.noteMap();
        leader.mapChanged();
      }),
      engines: this.enginesOf(process, rpc),
      clock: process.clock,
      term,
      slots: new RunSlots(),
      tell: () => undefined,
    });
    this.lead = { process, incarnation, leader, rpc };
    simulation.note(`${process.name} leads in term ${term}`);
    simulation.reach('leader');
    process.task(async () => {
      try {
        await leader.start(DELAY_MS);
      } catch (error) {
        if (!isDaosError(error, 'NOTLEADER')) throw error;
      }
    });
  }

  private enginesOf(process: Process, rpc: Rpc): RebuildEngines {
    const { incarnation } = process;
    const call = async <T>(rank: number, request: Request): Promise<T> => {
      // what is left of a process that crashed does nothing more
      if (!process.isUp || process.incarnation !== incarnation) return new Promise<T>(() => undefined);
      return (await rpc.call(this.processOf(rank), request, process.clock.monotonicMs() + CALL_MS)) as T;
    };
    return {
      prepare: (rank, run) => call(rank, { kind: 'prepare', run }),
      start: (rank, run, epoch) => call(rank, { kind: 'start', run, epoch }),
      startAnnounced: (rank, run, epoch) => call(rank, { kind: 'startAnnounced', run, epoch }),
      seal: (rank, run) => call(rank, { kind: 'seal', run }),
      status: (rank, run) => call(rank, { kind: 'status', run }),
      end: (rank, run) => call(rank, { kind: 'end', run }),
    };
  }

  private detect(): void {
    const { nowMs } = this.simulation;
    for (const rank of this.pool.map.ranks()) {
      if (this.processOf(rank).isUp) this.downSince.delete(rank);
      else if (!this.downSince.has(rank)) this.downSince.set(rank, nowMs);
      else if (nowMs - (this.downSince.get(rank) ?? nowMs) > DEAD_MS && !this.isOut(rank)) this.exclude(rank);
    }
  }

  private exclude(rank: number): void {
    const ids = this.targetsOf(rank);
    const { map } = poolMapExclude(this.pool.map, ids, { excludeRank: true });
    if (canMove(map) && this.unrepaired(map).size <= this.setting.tolerance) this.adopt(map, DELAY_MS);
  }

  /** Ranks whose copies do not count: lost, or not back yet. */
  private unrepaired(map: PoolMap): Set<number> {
    const isMissing = ({ status, flags }: PoolTarget): boolean =>
      status === DOWN || (status === UP && (flags & ComponentFlag.DOWN2UP) !== 0);
    return new Set(map.targets.filter(isMissing).map(({ rank }) => rank));
  }

  private change(op: MapOp, ids: readonly number[]): void {
    try {
      const { map, changedVersion } = poolMapUpdate(this.pool.map, op, ids);
      if (changedVersion !== 0 && canMove(map)) this.adopt(map, DELAY_MS);
    } catch (error) {
      if (!isDaosError(error, 'BUSY', 'NOSYS')) throw error;
    }
  }

  private adopt(map: PoolMap, delayMs: number | undefined): void {
    const { lead } = this;
    this.pool.map = map;
    this.noteMap();
    if (!lead?.process.isUp || lead.process.incarnation !== lead.incarnation) return;
    lead.leader.mapChanged();
    if (delayMs !== undefined) lead.leader.request(delayMs);
  }

  private noteMap(): void {
    const { version, targets } = this.pool.map;
    this.simulation.note(`map ${version}: ${targets.map(({ rank, index, status }) => `${rank}.${index}:${status}`).join(' ')}`);
  }

  private async discard(rank: number, targets: readonly number[]): Promise<boolean> {
    const { lead } = this;
    if (!lead?.process.isUp || lead.process.incarnation !== lead.incarnation) return false;
    try {
      await lead.rpc.call(this.processOf(rank), { kind: 'discard', targets }, lead.process.clock.monotonicMs() + CALL_MS);
      return true;
    } catch (error) {
      if (!isDaosError(error)) throw error;
      return false;
    }
  }

  private isOut(rank: number): boolean {
    return this.targetsOf(rank).every((id) => ((this.pool.map.targetById(id)?.status ?? 0) & (ComponentStatus.NEW | DOWN | DOWNOUT)) !== 0);
  }

  private targetsOf(rank: number): number[] {
    return this.pool.map.targets.filter((target) => target.rank === rank).map(({ id }) => id);
  }

  /** Writes, punches and reads one object. */
  private async use(process: Process, object: number): Promise<void> {
    const rpc: Rpc = new SimRpc<Request, Reply>(process, () => Promise.reject(new DaosError('NOSYS')));
    for (;;) {
      await process.sleep(process.random.next() * WRITE_MS);
      if (this.isWriting && process.random.below(3) > 0) await this.write(process, rpc, object);
      else await this.read(process, rpc, object);
    }
  }

  private async write(process: Process, rpc: Rpc, object: number): Promise<void> {
    const value = process.random.below(4) === 0 ? undefined : `v${++this.writes}`;
    const { placement, map } = this.pool;
    const epoch = this.now();
    const entry = { epoch, value };
    this.writing.add(object);
    const places = placement.placeObject(this.oid(object), FOR_CLIENTS).shards.filter(({ shard }) => shard >= 0);
    const answers = await Promise.allSettled(
      places.map((place) => {
        const request = { kind: 'write', mapVersion: map.version, place: placeOf(object, place), entry } as const;
        return rpc.call(this.processOf(place.rank), request, process.clock.monotonicMs() + CALL_MS);
      }),
    );
    const isDone = places.length > 0 && answers.every(({ status }) => status === 'fulfilled');
    this.fates.set(epoch, isDone ? 'committed' : 'aborted');
    if (isDone) {
      this.acknowledged++;
      this.known.set(object, entry);
    }
    this.writing.delete(object);
  }

  private async read(process: Process, rpc: Rpc, object: number): Promise<void> {
    const places = this.readable(object);
    const place = places[process.random.below(places.length)];
    if (!place) return;
    const { version: mapVersion } = this.pool.map;
    let value: Reply;
    try {
      const request = { kind: 'read', mapVersion, place: placeOf(object, place) } as const;
      value = await rpc.call(this.processOf(place.rank), request, process.clock.monotonicMs() + CALL_MS);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      return;
    }
    const entry = this.known.get(object);
    if (value !== entry?.value) throw new Error(`object ${object} reads as ${String(value)} on rank ${place.rank}, not ${entry?.value}`);
  }

  private readable(object: number): ShardPlace[] {
    const { shards } = this.pool.placement.placeObject(this.oid(object), FOR_CLIENTS);
    return shards.filter(({ shard, rebuilding, reintegrating }) => shard >= 0 && !rebuilding && !reintegrating);
  }

  private oid(object: number): ObjectId {
    const oid = this.oids[object];
    if (!oid) throw new Error(`no object ${object}`);
    return oid;
  }

  private processOf(rank: number): Process {
    return this.simulation.processNamed(`r${rank}`);
  }

  /** The time of all engines: they keep their clocks together. */
  private now(): Epoch {
    return (BigInt(Math.round(this.simulation.nowMs * 1000)) << 16n) + (++this.epochs & 0xffffn);
  }
}

function placeOf(object: number, { shard, targetId }: ShardPlace): Place {
  return { object, shard, targetId };
}

function oidOf(name: string, lo: number): ObjectId {
  const id = objectClassByName(name)?.id;
  if (id === undefined) throw new Error(`no class ${name}`);
  return objectIdEncode({ hi: 0n, lo: BigInt(lo) }, 0, Math.trunc(id / 2 ** 24), id % 2 ** 24);
}
