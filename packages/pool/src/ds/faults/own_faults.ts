import { isNoRoom, type Epoch, type Uuid } from '@daos/common';

import { REPORT_ITEMS_MAX, type RankReport } from '../../lease_rpc.js';
import { probeDirectory, type DataDevice } from '../devices/data_device.js';
import { ENGINE_DEVICES } from '../devices/engine_devices.js';
import { ChildOp } from '../shard/child.js';
import type { PoolSystem } from '../system.js';
import type { TargetReport } from './target_report.js';

/** A write that has taken this long may be waiting for a disk, which is then probed. */
const PROBE_AFTER_MS = 2000;
const SLOW_WRITE_MS = 5000;
/** A disk or a thread that has not responded for this long is stalled. A busy disk can take seconds for a flush. */
const STALLED_MS = 15_000;
/** For one of several devices, which then stays out of service until an administrator acts. */
const DEVICE_STALLED_MS = 30_000;
const DISK = 'the disk of';
const ERROR_SHOWN_MS = 10_000;

/** Collects what is wrong with one pool on this engine, for the report that goes with each renewal of the lease. */
export class OwnFaults {
  private readonly targets: (TargetReport | undefined)[];
  /** Since when each question to a target or a disk has been open, by its subject. */
  private readonly pending = new Map<string, number>();
  /** While a shard is failing: the error of each disk's last probe, if any, by its subject. */
  private readonly probed = new Map<string, unknown>();
  private lastError: { readonly name: string; readonly atMs: number } | undefined;

  constructor(
    private readonly system: PoolSystem,
    private readonly pool: Uuid,
  ) {
    this.targets = Array.from({ length: system.xs.engine.targetCount }, () => undefined);
  }

  /** 0 until every target has reported. */
  get oldestOpen(): Epoch {
    const epochs = this.system.targetsOf(this.pool).map((target) => this.targets[target]?.oldestOpen ?? 0n);
    return epochs.reduce((a, b) => (a < b ? a : b), epochs[0] ?? 0n);
  }

  /** Asks the targets, and the disks if something is slow. Does not wait for them. */
  poll(): void {
    this.isolateDevices();
    const isFailing = this.failingTarget >= 0;
    if (!isFailing) this.probed.clear();
    if (isFailing || this.longestWaitMs() >= PROBE_AFTER_MS || this.overdue(PROBE_AFTER_MS).length > 0) {
      for (const [subject, probe] of this.disks) {
        const note = (error: unknown): void => void this.probed.set(subject, error);
        this.ask(subject, () => probe().then(note, note));
      }
    }
    for (const target of this.targets.keys()) this.ask(`target ${target}`, () => this.pollTarget(target));
  }

  report(): Omit<RankReport, 'isLeaving' | 'isRolledBack'> {
    this.isolateDevices();
    const { system, lastError, targets } = this;
    const separate = this.separateDevices.map(subjectOf);
    const { map } = system.lookup(this.pool);
    const doubts = targets.flatMap((report) => report?.doubts ?? []).sort((a, b) => b.seconds - a.seconds);
    const waitMs = this.longestWaitMs();
    return {
      unreachable: system.peers
        .unreachable()
        .filter(({ rank }) => map?.rankDomain(rank))
        .slice(0, REPORT_ITEMS_MAX),
      // A disk explains a stalled thread, and sorts after it.
      stalled:
        this.overdue(STALLED_MS)
          .filter((subject) => !separate.includes(subject))
          .sort()
          .at(-1) ?? this.failingStorage(),
      slowWriteSeconds: waitMs >= SLOW_WRITE_MS ? Math.floor(waitMs / 1000) : 0,
      writeError: lastError && performance.now() - lastError.atMs < ERROR_SHOWN_MS ? lastError.name : undefined,
      doubtCount: targets.reduce((sum, report) => sum + (report?.doubtCount ?? 0), 0),
      doubts: doubts.slice(0, REPORT_ITEMS_MAX),
    };
  }

  private async pollTarget(target: number): Promise<void> {
    const report = await this.system.xs.onTarget<Uuid, TargetReport>(target, ChildOp.REPORT, this.pool);
    this.targets[target] = report;
    for (const rank of report.suspects ?? []) this.system.peers.suspect(rank);
    if (report.writeError !== undefined) this.lastError = { name: report.writeError, atMs: performance.now() };
  }

  /** The probes of the disks in use, by subject. */
  private get disks(): Map<string, () => Promise<void>> {
    const { pool, system } = this;
    const { devices } = system.storage;
    const serving = devices.inUse.filter(({ uuid }) => !devices.areSeveral || !devices.isFaulty(uuid));
    return new Map([
      [this.metadataDisk, () => probeDirectory(system.storage.dir(pool))],
      ...serving.map((device) => [subjectOf(device), () => device.probe(pool)] as const),
    ]);
  }

  private get metadataDisk(): string {
    return subjectOf({ path: this.system.xs.engine.storageDir });
  }

  /** The devices whose failure takes out their own targets, and not the rank. */
  private get separateDevices(): DataDevice[] {
    const { storage, xs } = this.system;
    return storage.devices.areSeveral && xs.engine.autoFaulty?.enable !== false ? storage.devices.inUse : [];
  }

  /** Declares such a device faulty if it is stalled or makes a shard fail, and forgets the faults of withdrawn targets. */
  private isolateDevices(): void {
    const { system, targets, probed, metadataDisk } = this;
    const { devices } = system.storage;
    if (!devices.areSeveral) return;
    const states = system.xs.tls(ENGINE_DEVICES);
    // what hits the metadata tier too is a fault of the host
    const isHostSound = !this.overdue(STALLED_MS).includes(metadataDisk) && probed.get(metadataDisk) === undefined;
    for (const device of isHostSound ? this.separateDevices : []) {
      const [{ uuid }, error] = [device, probed.get(subjectOf(device))];
      const isFailing = probed.has(metadataDisk) && devices.targetsOf(uuid).some((target) => targets[target]?.isFailing);
      if (isFailing && (states.hasIoErrors(uuid) || (error !== undefined && !isNoRoom(error))))
        states.declareFaulty(uuid, 'its shards keep failing');
      else if (this.overdue(DEVICE_STALLED_MS).includes(subjectOf(device))) states.declareFaulty(uuid, 'it does not respond');
    }
    for (const target of targets.keys()) if (devices.isWithdrawn(target)) targets[target] = undefined;
    const { disks } = this;
    for (const subject of [...this.pending.keys(), ...probed.keys()].filter((name) => name.startsWith(DISK) && !disks.has(name))) {
      this.pending.delete(subject);
      probed.delete(subject);
    }
  }

  /** -1: none. */
  private get failingTarget(): number {
    return this.targets.findIndex((report) => report?.isFailing);
  }

  /** The disk that fails its probes, or else the target's files, whose errors are then not the whole disk's. */
  private failingStorage(): string | undefined {
    const { failingTarget: target, system, pool } = this;
    if (target < 0 || this.probed.size < this.disks.size) return undefined;
    return [...this.probed].find(([, error]) => error !== undefined)?.[0] ?? `the storage of ${system.storage.shard(pool, target).dir}`;
  }

  /** An error is a response, too: a disk counts as failing only when a shard does. */
  private ask(subject: string, question: () => Promise<void>): void {
    if (this.pending.has(subject)) return;
    this.pending.set(subject, performance.now());
    const answered = (): void => void this.pending.delete(subject);
    question().then(answered, answered);
  }

  private overdue(ms: number): string[] {
    return [...this.pending].filter(([, sinceMs]) => performance.now() - sinceMs >= ms).map(([subject]) => subject);
  }

  private longestWaitMs(): number {
    return Math.max(...this.targets.map((report) => report?.writeWaitMs ?? 0));
  }
}

function subjectOf({ path }: Pick<DataDevice, 'path'>): string {
  return `${DISK} ${path}`;
}
