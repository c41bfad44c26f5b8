import { isDeepStrictEqual } from 'node:util';

import { engineFailures } from '@daos/control';
import type { SystemMember } from '@daos/proto/mgmt/system';

import type { ClientHost } from '../clients/client_host.js';
import type { ServerPlan } from '../folder.js';
import type { ManagedProcess } from '../process.js';
import type { DiskSet } from './disk_set.js';
import { hasDiverged } from './membership.js';
import { probe, problemOf, within, writeProblem, type Probe } from './probe.js';
import { QUERY, Ranks } from './ranks.js';
import { readRecord } from './record.js';

const WRITE_TEST_MS = 10_000;
const ENGINE_TEST_MS = 5_000;
/** For a disk that is out of service: it may hang, and must not hold up the supervision of the others. */
const PATIENCE_MS = 2_000;
const RETRY_MS_FIRST = 2_000;
/** A server that has run this long is restarted without a pause. */
const RETRY_MS_MAX = 60_000;
const ENGINE_FAILURE = 'its engine does not start';

/** What runs the processes. Servers are numbered by slot. */
export interface ServerHost extends Pick<ClientHost, 'folder'> {
  readonly onStep: (step: string) => void;
  readonly start: (slot: number) => ManagedProcess;
  readonly kill: (slot: number) => Promise<void>;
  /** Ports for `count` servers, of which the first have `chosen` ones. */
  readonly plan: (count: number, targets: number, chosen: readonly ServerPlan[]) => Promise<ServerPlan[]>;
  readonly configure: (servers: readonly ServerPlan[]) => Promise<void>;
}

interface Run {
  readonly process: ManagedProcess;
  readonly startedMs: number;
  writeTestDueMs: number;
  engineTestDueMs: number;
  /** Of the storage that it has open. */
  identity?: string | undefined;
}

/** Runs a server for each attached disk: ends that of a disk that is gone, and starts that of one that has returned. */
export class DiskServers {
  /** The servers may refuse engines meanwhile. */
  isRecovering = false;
  /** The ranks whose storage the servers could read at their last report. */
  presentRanks: readonly number[] | undefined;
  private readonly runs = new Map<number, Run>();
  private readonly retries = new Map<number, { readonly atMs: number; readonly pauseMs: number }>();
  /** Disks that the servers cannot use. They are tried again at the next start. */
  private readonly refused = new Set<number>();
  /** Storage that was created later is a copy, which may still be incomplete. */
  private readonly seenMs = new Map<number, number>();
  private readonly openedMs = Date.now();
  private tail: Promise<unknown> = Promise.resolve();

  constructor(
    readonly set: DiskSet,
    readonly host: ServerHost,
    readonly signal: AbortSignal,
  ) {}

  /** The attached disks that have an engine's storage. */
  get formatted(): number[] {
    return this.set.attached.filter((slot) => this.set.member(slot).state !== 'new');
  }

  /** Whatever changes labels or servers takes turns. */
  inTurn<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.tail.then(work);
    this.tail = turn.catch(() => undefined);
    return turn;
  }

  /** The slots whose servers have been started. */
  get running(): number[] {
    return [...this.runs.keys()].sort((a, b) => a - b);
  }

  connect(): Promise<Ranks> {
    return Ranks.connect(this.host.folder.controlConfig, this.signal);
  }

  addressesOf(slots: readonly number[]): string[] {
    return slots.map((slot) => this.host.folder.serverAddress(slot));
  }

  async configure(): Promise<void> {
    const { set, host } = this;
    set.servers = await host.plan(set.membership.members.length, set.membership.targets, set.servers);
    await set.save();
    // The configuration is derived from the record.
    if (!isDeepStrictEqual(readRecord(set.dir)?.places, set.places))
      throw new Error(`the file system of ${set.dir} is full: free up space`);
    await host.configure(set.servers);
  }

  start(slot: number): void {
    this.signal.throwIfAborted();
    const engineTestDueMs = performance.now() + ENGINE_TEST_MS;
    this.runs.set(slot, { startedMs: Date.now(), writeTestDueMs: 0, engineTestDueMs, process: this.host.start(slot) });
  }

  async stop(slots: readonly number[]): Promise<void> {
    const stopping = slots.flatMap((slot) => this.runs.get(slot)?.process.stop() ?? []);
    for (const slot of slots) this.runs.delete(slot);
    await Promise.all(stopping);
  }

  /** Detaches the disks that have failed. Returns those of the other slots whose engines have not joined since they were started. */
  async unjoined(ranks: Ranks, slots: readonly number[]): Promise<number[]> {
    for (const [slot, run] of this.runs) {
      const { process } = run;
      const problem = process.isRunning ? await this.problemOf(slot, run) : `${process.name} has exited: ${process.logTail(1)}`;
      if (problem !== undefined) await this.drop(slot, problem);
    }
    const members = await ranks.peek(slots);
    return slots.filter((slot, index) => this.runs.has(slot) && !this.hasJoined(slot, members[index]));
  }

  /** Since its server was started: the database still has the state from before. */
  hasJoined(slot: number, member: SystemMember | undefined): boolean {
    const run = this.runs.get(slot);
    return run !== undefined && member?.state === 'joined' && Date.parse(member.lastUpdate) >= run.startedMs;
  }

  /** Waits until it has joined or is detached. */
  async untilJoined(slot: number): Promise<void> {
    using ranks = await this.connect();
    await ranks.until(
      () => `the engine of ${this.set.name(slot)} to join`,
      async () => (await this.unjoined(ranks, [slot])).length === 0,
    );
  }

  /** One round of supervision. */
  async tend(): Promise<void> {
    const { set, host } = this;
    for (const [slot, run] of this.runs) {
      const problem = await this.problemOf(slot, run);
      if (problem !== undefined) {
        await this.drop(slot, problem);
      } else if (!run.process.isRunning) {
        host.onStep(await run.process.describeEnd());
        this.retryLater(slot);
      }
    }
    for (const slot of set.slots) {
      if (this.runs.has(slot) || performance.now() < (this.retries.get(slot)?.atMs ?? 0)) continue;
      if (set.member(slot).state !== 'new') await this.restart(slot);
    }
    if (set.retried.size > 0) await this.endRetries();
  }

  private async endRetries(): Promise<void> {
    const slots = [...this.set.retried.keys()];
    using ranks = await this.connect();
    const members = await ranks.peek(slots);
    const joined = slots.filter((slot, index) => this.hasJoined(slot, members[index]));
    for (const slot of joined) this.set.retried.delete(slot);
    if (joined.length > 0) await this.set.save();
  }

  private async problemOf(slot: number, run: Run): Promise<string | undefined> {
    const { set } = this;
    const found = await probe(set.name(slot));
    const problem = set.problems.get(slot) ?? problemOf(set.membership, set.member(slot), found);
    if (problem !== undefined) return problem;
    run.identity ??= found.storage?.identity;
    if (found.storage && run.identity !== found.storage.identity) return 'it was exchanged while in use';
    this.seenMs.set(slot, Date.now());
    const failure = await this.engineFailure(slot, run);
    if (failure !== undefined) return `${ENGINE_FAILURE}: ${failure}`;
    if (performance.now() < run.writeTestDueMs) return undefined;
    run.writeTestDueMs = performance.now() + WRITE_TEST_MS;
    return writeProblem(found.path);
  }

  private async engineFailure(slot: number, run: Run): Promise<string | undefined> {
    const { state, rank = -1 } = this.set.member(slot);
    // The system refuses the engine of a disk that it has given up, until it readmits that.
    const mayBeRefused = (state === 'lost' || this.isRecovering) && this.presentRanks?.includes(rank) !== false;
    if (mayBeRefused || performance.now() < run.engineTestDueMs) return undefined;
    run.engineTestDueMs = performance.now() + ENGINE_TEST_MS;
    using ranks = await this.connect();
    const [failure] = await engineFailures(ranks.client, { hosts: this.addressesOf([slot]), ...QUERY });
    return failure?.replaceAll('\n', ' ');
  }

  /** An orderly stop would write to the bare mount point. */
  async drop(slot: number, problem: string): Promise<void> {
    this.set.detach(slot, problem);
    this.host.onStep(`WARNING: the disk ${this.set.name(slot)} is out of service: ${problem}`);
    this.retryLater(slot);
    await within(PATIENCE_MS, this.host.kill(slot), undefined);
    await this.set.save();
  }

  refuse(slot: number, problem: string): Promise<void> {
    this.refused.add(slot);
    return this.drop(slot, problem);
  }

  private retryLater(slot: number): void {
    const hasLasted = Date.now() - (this.runs.get(slot)?.startedMs ?? Date.now()) > RETRY_MS_MAX;
    const pauseMs = hasLasted ? 0 : (this.retries.get(slot)?.pauseMs ?? 0);
    this.retries.set(slot, { atMs: performance.now() + pauseMs, pauseMs: Math.min(2 * pauseMs + RETRY_MS_FIRST, RETRY_MS_MAX) });
    this.runs.delete(slot);
  }

  /** Unless the disk still has a problem. */
  async restart(slot: number): Promise<void> {
    const { set, host } = this;
    const place = set.places[slot];
    if (!place || this.refused.has(slot)) return;
    const timeoutMs = set.problems.has(slot) ? PATIENCE_MS : undefined;
    const found = await probe(place.path, timeoutMs);
    const problem =
      problemOf(set.membership, set.member(slot), found) ?? this.objectionTo(slot, found) ?? (await writeProblem(place.path, timeoutMs));
    if (problem !== undefined) {
      if (problem !== set.problems.get(slot)) host.onStep(`WARNING: the disk ${place.path} is out of service: ${problem}`);
      set.detach(slot, problem);
      return set.save();
    }
    this.retryLater(slot);
    const last = set.problems.get(slot);
    if (last !== undefined) {
      set.attach(slot, place.path);
      // Unlike the other problems, only the attempt shows whether this one has ended.
      if (last.startsWith(ENGINE_FAILURE)) set.retried.set(slot, last);
      await set.commit();
      if (set.problems.has(slot)) return;
      await this.configure();
    }
    host.onStep(`starting the server of ${place.path} again`);
    this.start(slot);
  }

  private objectionTo(slot: number, { storage, label }: Probe): string | undefined {
    if (label && hasDiverged(label.membership, this.set.membership)) return 'it has run without the other disks';
    const isCopy = this.set.problems.has(slot) && (storage?.createdMs ?? 0) > (this.seenMs.get(slot) ?? this.openedMs);
    return isCopy ? 'it is a copy; restart the system when that is complete' : undefined;
  }
}
