import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';

import type { Epoch, Uuid } from '@daos/common';

import { REPORT_ITEMS_MAX, type RankReport } from '../../lease_rpc.js';
import { ChildOp } from '../shard/child.js';
import type { PoolSystem } from '../system.js';
import type { TargetReport } from './target_report.js';

/** A write that has taken this long may be waiting for a disk, which is then probed. */
const PROBE_AFTER_MS = 2000;
const SLOW_WRITE_MS = 5000;
/** A disk or a thread that has not responded for this long is stalled. A busy disk can take seconds for a flush. */
const STALLED_MS = 15_000;
const ERROR_SHOWN_MS = 10_000;

/** Collects what is wrong with one pool on this engine, for the report that goes with each renewal of the lease. */
export class OwnFaults {
  private readonly targets: (TargetReport | undefined)[];
  /** Since when each question to a target or a disk has been open, by its subject. */
  private readonly pending = new Map<string, number>();
  /** While a shard is failing: whether each disk has failed its last probe, by its subject. */
  private readonly probed = new Map<string, boolean>();
  private lastError: { readonly name: string; readonly atMs: number } | undefined;

  constructor(
    private readonly system: PoolSystem,
    private readonly pool: Uuid,
  ) {
    this.targets = Array.from({ length: system.xs.engine.targetCount }, () => undefined);
  }

  /** 0 until every target has reported. */
  get oldestOpen(): Epoch {
    return this.targets.map((report) => report?.oldestOpen ?? 0n).reduce((a, b) => (a < b ? a : b));
  }

  /** Asks the targets, and the disks if something is slow. Does not wait for them. */
  poll(): void {
    const isFailing = this.failingTarget >= 0;
    if (!isFailing) this.probed.clear();
    if (isFailing || this.longestWaitMs() >= PROBE_AFTER_MS || this.overdue(PROBE_AFTER_MS).length > 0) {
      for (const dir of this.directories) {
        const subject = `the disk of ${dir}`;
        const note = (hasFailed: boolean) => (): void => void this.probed.set(subject, hasFailed);
        this.ask(subject, () => probeDisk(join(dir, this.pool, 'probe')).then(note(false), note(true)));
      }
    }
    for (const target of this.targets.keys()) this.ask(`target ${target}`, () => this.pollTarget(target));
  }

  report(): Omit<RankReport, 'isLeaving' | 'isRolledBack'> {
    const { system, lastError, targets } = this;
    const { map } = system.lookup(this.pool);
    const doubts = targets.flatMap((report) => report?.doubts ?? []).sort((a, b) => b.seconds - a.seconds);
    const waitMs = this.longestWaitMs();
    return {
      unreachable: system.peers
        .unreachable()
        .filter(({ rank }) => map?.rankDomain(rank))
        .slice(0, REPORT_ITEMS_MAX),
      // A disk explains a stalled thread, and sorts after it.
      stalled: this.overdue(STALLED_MS).sort().at(-1) ?? this.failingStorage(),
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

  private get directories(): string[] {
    const { storageDir, dataDir } = this.system.xs.engine;
    return dataDir === undefined ? [storageDir] : [storageDir, dataDir];
  }

  /** -1: none. */
  private get failingTarget(): number {
    return this.targets.findIndex((report) => report?.isFailing);
  }

  /** The disk that fails its probes, or else the target's files, whose errors are then not the whole disk's. */
  private failingStorage(): string | undefined {
    const { failingTarget: target, system, pool } = this;
    if (target < 0 || this.probed.size < this.directories.length) return undefined;
    return [...this.probed].find(([, hasFailed]) => hasFailed)?.[0] ?? `the storage of ${system.storage.shard(pool, target).dir}`;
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

async function probeDisk(path: string): Promise<void> {
  const file = await open(path, 'w');
  try {
    await file.writeFile('probe');
    await file.datasync();
  } finally {
    await file.close();
    await rm(path, { force: true });
  }
}
