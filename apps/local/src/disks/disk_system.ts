import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import { pause } from '@daos/common';
import { getAttachInfo, poolQuery } from '@daos/control';
import { errorMessage } from '@daos/gurt';
import { FILE_CLASS_ATTRIBUTE } from '@daos/s3/internal';

import { reachAgent } from '../administrator.js';
import { POOL_LABEL } from '../storage/defaults.js';
import type { TierBytes } from '../sizes.js';
import { assemble, type Assembly, type DiskOptions } from './assembly.js';
import { ChangeRunner } from './change_request.js';
import { deviceWarnings } from './device_warnings.js';
import { DiskServers, type ServerHost } from './disk_servers.js';
import { DiskSet } from './disk_set.js';
import { restoreKeptFiles } from './kept_files.js';
import { ENGINE_NAME } from './label.js';
import { ERASURE_CODE, VOTERS, firstTierBytes } from './layout.js';
import { isUnfinished, successorOf } from './membership.js';
import { problemOf } from './probe.js';
import { Quorum } from './quorum.js';
import { STEP } from './ranks.js';
import { hasDisks, readRecord } from './record.js';
import { replaceCommand } from './wording.js';

const WATCH_MS = 1_000;

type Options = DiskOptions & { readonly capacity?: bigint | undefined };

/**
 * The part of a local system that keeps it on several disks. Each disk is a server with one engine, and a fault domain.
 *
 * 1. `find` reads the labels. `open` locks the disks, and restores the system's directory from them.
 * 2. `startServers` formats new disks or starts those that work, and has the servers resume from these if they must.
 * 3. `markReady`, once the pool exists: from then on, no start formats. It continues an interrupted change.
 * 4. `watch` follows disks that fail and return, until `close`.
 */
export class DiskSystem {
  readonly changes: ChangeRunner;
  /** Of the pool of a new system. */
  firstTierBytes: TierBytes | undefined;
  private readonly controller = new AbortController();
  private readonly set: DiskSet;
  private readonly servers: DiskServers;
  private readonly quorum: Quorum;

  private constructor(
    private readonly host: ServerHost,
    private readonly options: Options,
    private readonly assembly: Assembly,
  ) {
    this.set = new DiskSet(host.folder.dir, assembly);
    this.servers = new DiskServers(this.set, host, this.controller.signal);
    this.quorum = new Quorum(this.servers);
    this.changes = new ChangeRunner(this.servers);
  }

  /** Undefined for a system whose storage is in its directory. */
  static async find(host: ServerHost, options: Options): Promise<DiskSystem | undefined> {
    const { dir } = host.folder;
    if (!options.disks && !hasDisks(dir)) {
      if (options.erasureCode) throw new Error('--erasure-code is for several disks: add --disk for each, or omit it');
      return undefined;
    }
    if ([join(dir, 'storage_state'), join(dir, 'storage', 'engine0')].some((path) => existsSync(path)))
      throw new Error(
        `${dir} holds a system without --disk: start the disks with another --dir, and move the data as "Move an existing system" in the manual describes`,
      );
    return new DiskSystem(host, options, await assemble(dir, options));
  }

  get isDegraded(): boolean {
    return this.servers.formatted.length < this.set.slots.length;
  }

  async open(): Promise<void> {
    const { set, host } = this;
    const record = readRecord(set.dir);
    if (set.membership.phase === 'creating') await this.labelNewDisks();
    else this.attachDisks();
    if (record?.membership.phase === 'ready' && record.membership.generation > set.membership.generation)
      host.onStep(`WARNING: these disks are older than the last run of the system in ${set.dir}, and may lack its latest writes`);
    // Otherwise the directory's files are the newer ones, and its owner may have removed some on purpose.
    if (record?.membership.generation !== set.membership.generation) await restoreKeptFiles(set.dir, this.assembly.files);
    for (const warning of deviceWarnings(set, (slot) => !set.problems.has(slot))) host.onStep(`WARNING: ${warning}`);
  }

  async startServers(): Promise<void> {
    const { set, servers, host } = this;
    await servers.configure();
    for (const [slot, problem] of set.problems) {
      if (successorOf(set.membership, slot) !== undefined) continue;
      const remedy = `Bring it back; or to restore the redundancy, run: ${replaceCommand(set.dir, set.name(slot))}`;
      host.onStep(`WARNING: starting without the disk ${set.name(slot)}: ${problem}. ${remedy}`);
    }
    const slots = servers.formatted;
    host.onStep(`starting the servers of ${slots.length} disk(s)`);
    for (const slot of slots) servers.start(slot);
    if (set.membership.phase === 'creating') {
      host.onStep('formatting storage');
      using ranks = await servers.connect();
      await ranks.format(servers.addressesOf(slots));
    }
    const isInterrupted =
      set.membership.phase === 'resuming' || this.assembly.probes.some(({ resumingAt }) => resumingAt === set.membership.generation);
    await this.quorum.untilServing({
      resumes: this.options.degraded === true || isInterrupted,
      acceptsLoss: this.options.acceptLoss === true,
    });
  }

  /** Gives a new pool the class of its files, before it has a container. */
  async preparePool(): Promise<void> {
    const { phase, erasureCode } = this.set.membership;
    if (phase !== 'creating' || !erasureCode) return;
    await using daos = await reachAgent(this.host.folder.runDir);
    await (await daos.poolConnect(POOL_LABEL, { mode: 'rw' })).setAttrs({ [FILE_CLASS_ATTRIBUTE]: ERASURE_CODE.fileClass });
  }

  async markReady(): Promise<void> {
    const { set, servers } = this;
    if (set.membership.phase === 'creating') await this.completeCreation();
    else await set.commit({ phase: 'ready' });
    await set.keepFiles();
    const slot = set.attached.find((each) => isUnfinished(set.member(each)) && successorOf(set.membership, each) === undefined);
    if (slot !== undefined && !servers.signal.aborted) this.changes.begin(set.name(slot), (changes) => changes.fill(slot));
  }

  /** Stores the credentials of the system's directory on the disks. */
  keepFiles(): Promise<void> {
    return this.servers.inTurn(() => this.set.keepFiles());
  }

  /** Resolves with the reason when the system cannot serve any more. */
  async watch(): Promise<string> {
    const { set, servers, host } = this;
    let told = '';
    const warn = (error: unknown): void => {
      if (errorMessage(error) !== told && !servers.signal.aborted) host.onStep(`WARNING: ${errorMessage(error)}`);
      told = errorMessage(error);
    };
    const round = async (): Promise<void> => {
      servers.signal.throwIfAborted();
      await servers.tend().catch(warn);
      await this.quorum.check();
      await set.keepFiles().catch(warn);
    };
    try {
      for (; ; await pause(WATCH_MS, servers.signal)) await servers.inTurn(round);
    } catch (error) {
      return errorMessage(error);
    }
  }

  /** No server is started from this call on. Resolves when no label is being written. */
  async cancel(): Promise<void> {
    this.controller.abort(new Error('the system is stopping: start it, and run the command again'));
    await this.changes.ended;
    await this.servers.inTurn(() => Promise.resolve());
  }

  /** After the servers have ended. */
  close(): void {
    this.set.close();
  }

  /** The labels come first: they permit the next start to remove an unfinished format. */
  private async labelNewDisks(): Promise<void> {
    const { set } = this;
    const paths = set.slots.map((slot) => set.name(slot));
    for (const [slot, path] of paths.entries()) set.attach(slot, path);
    for (const path of paths) await rm(join(path, ENGINE_NAME), { recursive: true, force: true });
    this.firstTierBytes = firstTierBytes(this.options.capacity, set.membership, paths);
    await Promise.all(paths.map((path, slot) => set.writeLabel(path, set.member(slot))));
  }

  private attachDisks(): void {
    const { set, host } = this;
    const { probes } = this.assembly;
    for (const slot of set.slots) {
      const found = probes.find(({ path }) => path === set.name(slot));
      const problem = problemOf(set.membership, set.member(slot), found);
      if (problem === undefined) set.attach(slot, set.name(slot));
      else set.detach(slot, problem);
    }
    for (const { path, problem = 'it was replaced' } of probes) {
      if (set.places.some((place) => place?.path === path)) continue;
      host.onStep(`WARNING: ${path} is not a disk of this system, and is not used: ${problem}. Omit it, or run "daos_local disk add"`);
    }
  }

  private async completeCreation(): Promise<void> {
    const { set, servers } = this;
    using ranks = await servers.connect();
    const isReplicated = async (): Promise<boolean> => {
      const [{ msRanks }, { serviceRanks }] = await Promise.all([
        getAttachInfo(ranks.client, { allRanks: true }),
        poolQuery(ranks.client, POOL_LABEL, ['rebuild'], STEP),
      ]);
      return Math.min(msRanks.length, serviceRanks.length) >= Math.min(set.slots.length, VOTERS);
    };
    await ranks.until(() => 'the replicas of the services', isReplicated);
    const members = await Promise.all(set.slots.map(async (slot) => ({ ...set.member(slot), rank: await ranks.rankOf(slot) })));
    await set.commit({ phase: 'ready', members });
  }
}
