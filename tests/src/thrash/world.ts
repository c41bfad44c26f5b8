import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit, type Container, type Daos, type Pool } from '@daos/client';
import { pause } from '@daos/common';
import { assert, errorMessage } from '@daos/gurt';

import { WORKSPACE } from '../commands.js';
import { ABSENT, textOf, type Tree } from '../simulation/workloads/history/ledger.js';
import type { Access, Place } from './access/access.js';
import { BindingReaders } from './access/binding_readers.js';
import { CommandAccess } from './access/command_access.js';
import { MountAccess } from './access/mount_access.js';
import { ProgramAccess } from './access/program_access.js';
import { RawAccess } from './access/raw_access.js';
import { S3Access } from './access/s3_access.js';
import { TenantAccess } from './access/tenant_access.js';
import { Calls } from './model/calls.js';
import { Conditions, NO_SPACE, ROLLBACK } from './model/conditions.js';
import { Contents } from './model/contents.js';
import { Discards } from './model/discards.js';
import { Expiry } from './model/expiry.js';
import { Failures } from './model/failures.js';
import { FILES, HOME_DIRECTORIES, HOME_FILES, LOCK_FILE, bytesOf, treeOf, treeWith, treeWithAll } from './model/files.js';
import type { Snapshot } from './model/snapshots.js';
import { Versions } from './model/versions.js';
import { Violation } from './model/violation.js';
import type { Configuration } from './plan.js';
import { Cluster } from './system/cluster.js';
import { DiskHost } from './system/disk_host.js';
import { Interrupted, hasVerifier } from './system/programs.js';
import { tenantFilesOf } from './system/second_pool.js';
import { Servers, type Device } from './system/servers.js';

/** A target with less is full: it reserves 40 MiB for aggregation, and some for mounts. */
const FREE_BYTES_MIN = 56n << 20n;
const POLL_MS = 1000;
/** The gateway says so at each pass over a copy of `home`. */
const SUSPENDED_RULES = /^s3\.out: .*lifecycle rules of bucket (?!home)\w+ are not in force/;

/** The system of one seed, its users, and the model beside them. */
export class World {
  readonly startedAt = Date.now();
  readonly nowMs = (): number => performance.timeOrigin + performance.now() - this.startedAt;
  readonly servers: Servers;
  readonly mounts: readonly [MountAccess, MountAccess];
  readonly library: ProgramAccess;
  readonly s3: S3Access;
  readonly fileCommands: CommandAccess;
  readonly tenant: TenantAccess;
  /** They use the SDK of this checkout, so a test of another one has none. */
  readonly bindings: BindingReaders | undefined;
  readonly raw = new RawAccess(this);
  readonly conditions = new Conditions(this.nowMs);
  readonly failures: Failures;
  /** The functions that end conditions which last until the verifier has run. */
  readonly untilVerified: (() => void)[] = [];
  readonly hasVerifier: boolean;
  readonly expiry = new Expiry(() => this.contents, this.nowMs);
  readonly versions = new Versions(this.nowMs);
  readonly violations: Violation[] = [];
  readonly calls = new Calls();
  /** Aborted when only the users of the round are left, and between rounds. */
  ending = AbortSignal.abort();
  contents: Contents;
  /** The oldest first. */
  snapshots: Snapshot[] = [];
  /** The snapshot that the container `standby` equals. */
  standby: Snapshot | undefined;
  /** As they were when the round began. */
  devices: Device[] = [];
  needsUpgrade: boolean;
  /** Of writes to files that another client may have removed meanwhile. As in DAOS, only the checker is sure to free such data. */
  readonly strandedStamps = new Set<number>();
  private readonly discards = new Discards((name) =>
    this.mounts.some((mount) => mount.name === name) ? readFileSync(join(this.servers.folder.logDir, `${name}.out`), 'utf8') : undefined,
  );
  private readonly stopped = new AbortController();
  private stamp = FILES.length;
  private daos: Daos | undefined;
  private connected: Pool | undefined;

  constructor(
    readonly dir: string,
    checkout: string,
    readonly configuration: Configuration,
  ) {
    const { programs } = (this.servers = new Servers(dir, checkout, configuration));
    const mount = (name: string, buffers: boolean): MountAccess => new MountAccess(name, programs, join(dir, name), buffers);
    this.mounts = [mount('mount', false), mount('asyncMount', true)];
    this.library = new ProgramAccess('library', programs, ['library', checkout, 'tank']);
    this.s3 = new S3Access(programs, this.versions, configuration.hasLifecycle, configuration.hasDisks ? this.host.service : undefined);
    this.fileCommands = new CommandAccess(programs);
    this.tenant = new TenantAccess(programs, checkout);
    this.bindings = checkout === WORKSPACE ? new BindingReaders(programs, dir) : undefined;
    this.failures = new Failures(this.conditions, configuration);
    this.hasVerifier = hasVerifier(checkout);
    const absent = treeWithAll([...HOME_FILES, ...tenantFilesOf(configuration)], ABSENT);
    this.contents = new Contents(new Map([...absent, ...FILES.flatMap((file, i) => [...treeWith(file, i + 1)])]), this.nowMs);
    this.needsUpgrade = configuration.isPoolOld;
  }

  /** The interfaces that a running process serves. */
  get clients(): Access[] {
    return [...this.mounts, this.library, this.s3];
  }

  /** Those, and the program of the second user. */
  get processes(): Access[] {
    return this.configuration.hasSecondPool ? [...this.clients, this.tenant] : this.clients;
  }

  get host(): DiskHost {
    assert(this.servers.deployment instanceof DiskHost, 'the configuration has disks');
    return this.servers.deployment;
  }

  get cluster(): Cluster {
    assert(this.servers.deployment instanceof Cluster, 'the configuration has no disks');
    return this.servers.deployment;
  }

  get isClosed(): boolean {
    return this.stopped.signal.aborted;
  }

  /** For the thrasher's own bookkeeping. */
  get pool(): Pool {
    if (!this.connected) throw new Error('the thrasher is not connected');
    return this.connected;
  }

  async start(hasOwnFileSystems: boolean): Promise<void> {
    const { servers, library } = this;
    await servers.deployment.start(hasOwnFileSystems);
    await this.connect();
    await this.resetQuotas();
    await Promise.all(this.processes.map(async (client) => client.start?.()));
    const create = (path: string, data: Uint8Array): Promise<boolean> =>
      library.write({ path, data, offset: 0, mode: 'truncate', syncs: false });
    for (const directory of HOME_DIRECTORIES) await library.call('mkdir', [directory]);
    for (const [i, file] of FILES.entries()) await create(file.path, bytesOf(file, i + 1));
    await create(LOCK_FILE, new Uint8Array(0));
    if (this.configuration.hasVersions) await this.s3.bucket('home').setStatus('Enabled');
    if (!this.configuration.hasLifecycle) return;
    this.conditions.begin(SUSPENDED_RULES, { outlastsHealing: true });
    await this.s3.setLifecycleRule();
  }

  /** Of a server with one engine. Ranks are given in the order of joining. */
  rankOf(server: number): number {
    const address = this.cluster.addressOf(server);
    const device = this.devices.find(({ host }) => host === address);
    if (!device) throw new Error(`no device is known at ${address}`);
    return device.rank;
  }

  /** From now on, no fault of the round explains an error. */
  healed(): void {
    this.conditions.healed();
    this.failures.healed();
    for (const { name } of this.mounts) this.discards.healed(name);
  }

  wasRolledBackSince(startMs: number): boolean {
    return this.conditions.hasOverlapped(ROLLBACK, startMs);
  }

  /** Connects `pool`, unless it is connected. */
  async connect(): Promise<void> {
    this.daos ??= await daosInit({ agentDir: this.servers.folder.runDir });
    this.connected ??= await this.daos.poolConnect('tank', { reconnect: true });
  }

  async disconnect(): Promise<void> {
    const { daos } = this;
    this.daos = this.connected = undefined;
    await Promise.race([daos?.close().catch(() => undefined), sleep(POLL_MS)]);
  }

  async resetQuotas(): Promise<void> {
    const limit = this.configuration.hasQuotas ? '1GiB' : '0';
    await this.withHome((home) => home.setProps({ quota: limit, total_quota: limit }));
  }

  async withHome<T>(work: (home: Container) => Promise<T>): Promise<T> {
    await using home = await this.pool.contOpen('home', { mode: 'rw' });
    return await work(home);
  }

  nextStamp(): number {
    return ++this.stamp;
  }

  async readTree(access: Access, place?: Place, files = HOME_FILES): Promise<Tree> {
    const found = await access.read(
      files.map(({ path }) => path),
      place,
    );
    return new Map(files.flatMap((file, i) => [...treeOf(file, found[i])]));
  }

  /** Records what a read that has just ended has found. */
  saw(who: string, files: Tree, startMs: number): void {
    this.log(`${who} has read ${textOf(files)} since ${startMs.toFixed(0)}`);
    this.contents.observe({ what: who, files, startMs, endMs: this.nowMs() });
  }

  /** Runs a command, and logs it. */
  async run(...[line, options]: Parameters<Servers['programs']['run']>): Promise<string> {
    this.log(`$ ${String(line)}`);
    return String(await this.servers.programs.run(line, options));
  }

  /** Returns whether the call has succeeded. Its error is a violation unless something explains it. */
  async attempt(who: string, call: () => Promise<unknown>): Promise<boolean> {
    const hasSucceeded = await this.supervise(who, call);
    if (hasSucceeded) this.calls.succeeded++;
    return hasSucceeded;
  }

  /** An `attempt` of a user, whose name begins `who`. It backs off after an error, as a program would. */
  async request(who: string, call: () => Promise<unknown>): Promise<boolean> {
    const hasSucceeded = await this.attempt(who, call);
    const ms = this.calls.pauseAfter(who.replace(/ .*/, ''), hasSucceeded);
    if (ms > 0) await pause(ms, this.ending);
    return hasSucceeded;
  }

  /** An `attempt` of work whose calls count themselves, so that only its failure counts. */
  async supervise(who: string, work: () => Promise<unknown>): Promise<boolean> {
    const startMs = this.nowMs();
    try {
      await work();
      return true;
    } catch (error) {
      this.stopped.signal.throwIfAborted();
      this.calls.failed++;
      const text = `${who}: ${String(error)}`;
      if (error instanceof Violation) this.report(error);
      else if (
        error instanceof Interrupted ||
        (await this.isExplained(text, startMs)) ||
        this.discards.explain(text) ||
        this.discards.explainRecent(text)
      )
        this.log(text);
      else this.report(new Violation('unexplained error', text));
      return false;
    }
  }

  /** Repeats the work until it succeeds. Throws its last error after that long, and a violation at once. */
  async eventually<T>(timeoutMs: number, work: () => Promise<T>): Promise<T> {
    const endMs = this.nowMs() + timeoutMs;
    for (let last = ''; ; await this.sleep(POLL_MS)) {
      try {
        return await work();
      } catch (error) {
        if (error instanceof Violation || this.nowMs() > endMs) throw error;
        if (errorMessage(error) !== last) this.log(`not yet: ${(last = errorMessage(error))}`);
      }
    }
  }

  report(violation: Violation): void {
    this.violations.push(violation);
    this.log(`VIOLATION (${violation.property}): ${violation.message}`);
  }

  log(text: string): void {
    if (this.isClosed) return;
    const time = `${new Date().toTimeString().slice(0, 8)} ${this.nowMs().toFixed(0).padStart(7)}`;
    appendFileSync(join(this.dir, 'steps.log'), `${time} ${text.replaceAll('\n', ' | ')}\n`);
  }

  /** Throws once the world is closed, which ends all loops. */
  sleep(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.stopped.signal });
  }

  async close(): Promise<void> {
    this.stopped.abort();
    await this.disconnect();
    await this.servers.close();
    for (const mount of this.mounts) mount.unmount();
  }

  private async isExplained(error: string, startMs: number): Promise<boolean> {
    if (this.conditions.explain(error, startMs, this.nowMs())) return true;
    if (!NO_SPACE.test(error)) return false;
    const freeBytes = (await this.servers.pool().catch(() => undefined))?.tiers?.at(-1)?.minBytes;
    if (freeBytes === undefined || freeBytes >= FREE_BYTES_MIN) return false;
    this.conditions.begin(NO_SPACE)();
    return true;
  }
}
