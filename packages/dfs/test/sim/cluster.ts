// Targets with the real lease tables in front of one model container, and the pool map that places objects on them.
import { DaosError, type ObjectId } from '@daos/common';
import { LeaseTable, admit, type AdmissionHost, type Caller } from '@daos/object/ds';
import { LeaseLevel, SESSION_VALID_MS } from '@daos/object/rpc';
import { SimRpc, type SimProcess, type SimRpcMessage, type Simulation } from '@daos/simulation';

import { ModelContainer } from './model_container.js';

/** A request is a function that runs on its target. Its outcome is a value, so that any error can travel. */
export type Work = (target: Target) => Promise<unknown>;
export type Outcome = { readonly value: unknown } | { readonly error: Error };
export type Message = SimRpcMessage<Work, Outcome>;
export type Process = SimProcess<Message>;

export interface Key {
  readonly oid: ObjectId;
  readonly dkey?: Uint8Array | undefined;
}

export interface Modification {
  readonly caller: Caller;
  readonly begunMs: number;
  readonly mapVersion: number;
  readonly writes: readonly Key[];
  readonly reads: readonly Key[];
  readonly fence: 'leased' | 'fenced' | 'lost' | undefined;
  /** It takes no space, or its client says that it has a grant. */
  readonly space: 'none' | 'granted' | 'free';
  readonly apply: () => unknown;
}

export const TARGETS = ['t0', 't1', 't2'];
/** Targets cannot tell whether an older modification was applied. */
export const REMEMBERED_MS = 120_000;

/** One incarnation of a target. */
export class Target implements AdmissionHost {
  readonly table: LeaseTable;
  readonly writes = new Set<Promise<unknown>>();
  readonly startedMs: number;
  /** When each client's grant of space ends. */
  readonly grants = new Map<string, number>();

  constructor(
    readonly process: Process,
    private readonly cluster: Cluster,
  ) {
    this.table = new LeaseTable(process.clock, () => ++cluster.instances, undefined, cluster.leasesMax);
    this.startedMs = process.incarnation === 1 ? -Infinity : cluster.simulation.nowMs;
    new SimRpc<Work, Outcome>(process, (_, work) =>
      work(this).then(
        (value) => ({ value }),
        (error: Error) => (error.name === 'AssertionError' || error instanceof TypeError ? Promise.reject(error) : { error }),
      ),
    );
  }

  get clock() {
    return this.process.clock;
  }

  isEvicted({ caller }: { readonly caller: Caller }): Promise<boolean> {
    return Promise.resolve(this.cluster.closedHandles.has(caller.handle));
  }

  async writesSettled(): Promise<void> {
    await Promise.all(this.writes);
  }
}

export class Cluster {
  readonly container = new ModelContainer();
  readonly closedHandles = new Set<string>();
  readonly targets: Target[] = [];
  readonly processes: Process[];
  /** Called after each modification. */
  readonly observers = new Set<() => void>();
  /** Only what was granted earlier is left. */
  isFull = false;
  mapVersion = 1;
  instances = 0n;
  commits = 0;
  private lastLo = 0n;
  /** Objects move on by one target with each rebuild, and are in both places during one. */
  private shifts = [0];
  private readonly applied = new Map<string, unknown>();

  constructor(
    readonly simulation: Simulation<Message>,
    /** Few, so that some are recalled to make space. */
    readonly leasesMax = 24,
  ) {
    this.processes = TARGETS.map((name, i) => simulation.process(name, (self) => (this.targets[i] = new Target(self, this))));
  }

  allocateLo(): bigint {
    return ++this.lastLo;
  }

  /** Those that are in service first. Every other object has two replicas. */
  placesOf({ hi, lo }: ObjectId): { target: number; isReadable: boolean }[] {
    const targetsAt = (shift: number): number[] => (hi % 2n ? [0, 1] : [0]).map((i) => (Number(hi / 2n + lo) + shift + i) % TARGETS.length);
    const readable = targetsAt(this.shifts[0] as number);
    return [...new Set(this.shifts.flatMap(targetsAt))].map((target) => ({ target, isReadable: readable.includes(target) }));
  }

  checkMap(mapVersion: number, { handle }: Caller): void {
    if (this.closedHandles.has(handle)) throw new DaosError('NO_HDL');
    if (mapVersion < this.mapVersion) throw new DaosError('STALE');
  }

  /** Moves every object. As in an engine, the data is not copied before the leases of the old map have lapsed. */
  rebuild(): void {
    if (this.shifts.length > 1) return;
    this.shifts = [this.shifts[0] as number, (this.shifts[0] as number) + 1];
    this.mapVersion++;
    const waitMs = Math.max(
      ...this.targets.map(({ table, startedMs }) =>
        Math.max(table.staleTrustMs(this.mapVersion), startedMs + SESSION_VALID_MS - this.simulation.nowMs),
      ),
    );
    this.simulation.after(waitMs + 1, () => {
      this.shifts = this.shifts.slice(1);
      this.mapVersion++;
    });
  }

  /** Admits a modification on each participant in turn, and applies it once, whichever attempt gets through. */
  async modify(leader: Target, modification: Modification): Promise<unknown> {
    const { caller, mapVersion, writes, reads, fence, space, apply } = modification;
    const id = `${caller.dtiClient} ${caller.dtiHlc}`;
    this.checkMap(mapVersion, caller);
    if (this.simulation.nowMs > modification.begunMs + REMEMBERED_MS) throw new DaosError('EP_OLD');
    let end = (): void => undefined;
    // It also ends when its leader dies.
    const running = new Promise<void>((resolve) => (end = resolve));
    let isOver = false;
    void running.then(() => (isOver = true));
    this.simulation.after(5000, end);
    const admitted: Target[] = [];
    try {
      for (const [index, target] of [...this.targets].entries()) {
        const here = (key: Key): boolean => this.placesOf(key.oid).some((place) => place.target === index);
        const accesses = [
          ...writes.filter(here).map((key) => ({ key, keep: LeaseLevel.NONE })),
          ...reads.filter(here).map((key) => ({ key, keep: LeaseLevel.SHARED })),
        ];
        if (accesses.length === 0) continue;
        if (!target.process.isUp) throw new DaosError('TIMEDOUT');
        await leader.process.sleep(Math.max(0.1, target.startedMs + SESSION_VALID_MS - this.simulation.nowMs));
        await admit(
          { ...target, clock: leader.clock, isEvicted: (one) => target.isEvicted(one), writesSettled: () => target.writesSettled() },
          target.table,
          caller,
          accesses,
          () => {
            const isFenced = fence === 'lost' || (fence && target.table.isFenced(caller, fence === 'leased'));
            if (isFenced && !this.applied.has(id)) throw new DaosError('EP_RO');
            const isGranted =
              space === 'granted' && this.targets.some(({ grants }) => (grants.get(caller.handle) ?? 0) > this.simulation.nowMs);
            if (this.isFull && space !== 'none' && !isGranted && !this.applied.has(id)) throw new DaosError('NOSPACE');
            target.writes.add(running);
            admitted.push(target);
          },
        );
      }
      await leader.process.sleep(0.5);
      if (this.applied.has(id)) return this.applied.get(id);
      this.checkMap(mapVersion, caller);
      if ((isOver as boolean) || admitted.some((target) => !target.process.isUp || !this.targets.includes(target)))
        throw new DaosError('TIMEDOUT');
      this.applied.set(id, apply());
      this.commits++;
      for (const observer of this.observers) observer();
      return this.applied.get(id);
    } finally {
      for (const target of admitted) target.writes.delete(running);
      end();
    }
  }
}
