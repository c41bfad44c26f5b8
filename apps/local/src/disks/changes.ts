import { existsSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

import { isDaosError, uuidGenerate } from '@daos/common';
import { FeatureLevel } from '@daos/common/internal';
import {
  RpcStatusError,
  poolQuery,
  poolUpgrade,
  replaceProblem,
  systemReplace,
  systemReplaceWait,
  systemRetire,
  type ControlClient,
} from '@daos/control';
import { assert, errorMessage, syncFolder } from '@daos/gurt';

import { POOL_LABEL } from '../storage/defaults.js';
import { poolNames, queryPools } from '../storage/pools.js';
import { deviceWarnings } from './device_warnings.js';
import type { DiskServers } from './disk_servers.js';
import type { DiskSet } from './disk_set.js';
import { ASIDE_NAME, DISKS_MAX, ENGINE_NAME, REPLACED_NAME, type Member } from './label.js';
import { isUnfinished, shareCount, successorOf } from './membership.js';
import { checkNewDisk } from './new_disk.js';
import { absentMount, isSame } from './paths.js';
import { RESUME_NAME, writeProblem } from './probe.js';
import { STEP, type Ranks } from './ranks.js';
import { faultyRanks } from './report.js';
import { inDiskTerms, replaceCommand } from './wording.js';

/** A query waits 10 s for a disk that has just failed. */
const LEVEL_QUERY_MS = 30_000;

/**
 * Replaces and adds disks while the system serves. The labels record each step, so `fill` completes whatever was interrupted.
 *
 * 1. The new disk gets a label and a slot of its own, as `new`.
 * 2. It is formatted, and its engine joins as a new rank: `filling`.
 * 3. The management service gives it the place of the old rank, or the pools are extended to it.
 * 4. It is `active`, and the old disk's slot is free. The files of that disk stay, unless they are within the new one.
 *
 * Only a command gives up the data of a disk, and only if that had failed when the command was given.
 */
export class DiskChanges {
  private readonly set: DiskSet;

  constructor(
    private readonly servers: DiskServers,
    private readonly tell: (step: string) => void,
    private readonly onProgress: (text: string) => void,
  ) {
    this.set = servers.set;
  }

  /** Without `successor`, the new disk is where the old one was. */
  async replace(old: string, successor: string | undefined): Promise<void> {
    const { set, servers } = this;
    const [named, present] = [this.slotAt(old), this.slotAt(successor ?? old)];
    // When the command is repeated, the new disk may already have its slot.
    const isEnrolled = present !== undefined && set.attached.includes(present);
    const isRepeated =
      isEnrolled &&
      (named === undefined || (isUnfinished(set.member(present)) && (named === present || successorOf(set.membership, named) === present)));
    // Repeating a command for the old disk is no consent: that disk may have worked the first time.
    if (isRepeated) return this.fill(present, named === present ? await this.shownAsFailed() : undefined);
    if (named === undefined)
      throw new Error(`${old} is not a disk of this system, which has ${set.slots.map((each) => set.name(each)).join(', ')}`);
    const slot = successorOf(set.membership, named) ?? named;
    if (slot !== named && set.attached.includes(slot)) {
      if (successor === undefined) return this.fill(slot);
      throw new Error(`${set.name(slot)} is already replacing ${old}: run ${replaceCommand(set.dir, old)}`);
    }
    const path = successor ?? this.formerPath(slot);
    // It may have come back a moment ago, with data that no other disk has.
    if (set.problems.has(slot) && set.member(slot).state !== 'new') await servers.inTurn(() => servers.restart(slot));
    await this.checkOthers(slot);
    const { replaces = [], isAdded } = set.member(slot);
    const givenUp = await this.shownAsFailed();
    await this.fill(await this.enroll(path, { replaces: [...replaces, slot], ...(isAdded && { isAdded }) }), givenUp);
  }

  async add(path: string): Promise<void> {
    const { set } = this;
    const present = this.slotAt(path);
    if (present !== undefined && set.attached.includes(present)) return this.fill(present);
    if (present !== undefined) throw new Error(`${path} is the place of a disk that has failed: run ${replaceCommand(set.dir, path)}`);
    if (shareCount(set.membership) === DISKS_MAX)
      throw new Error(`a system has at most ${DISKS_MAX} disks: replace them with larger ones instead`);
    await this.checkOthers(undefined);
    await this.fill(await this.enroll(path, { isAdded: true }));
  }

  /** Data that only the disk to be replaced has may be lost if that is among `givenUp`, and still out of service. */
  async fill(slot: number, givenUp: ReadonlySet<number> = new Set()): Promise<void> {
    const { set } = this;
    const path = set.name(slot);
    if (!isUnfinished(set.member(slot))) return this.tell(`${path} is already a disk of this system`);
    const names = { membership: set.membership, places: [...set.places], servers: set.servers };
    try {
      await this.putInService(slot, givenUp);
    } catch (cause) {
      // The pool may notice a failure of the disk first, and knows only its rank.
      const problem = set.problems.get(slot) ?? (await writeProblem(path));
      if (problem === undefined) throw new Error(inDiskTerms(inDiskTerms(textOf(cause), set), names), { cause });
      throw new Error(`the new disk ${path} has failed: ${problem}. Mount another one, and run: ${replaceCommand(set.dir, path)}`, {
        cause,
      });
    }
  }

  private async putInService(slot: number, givenUp: ReadonlySet<number>): Promise<void> {
    const { set, servers } = this;
    const path = set.name(slot);
    if (set.member(slot).state === 'new') await servers.inTurn(() => this.format(slot));
    const { rank, replaces = [], isAdded } = set.member(slot);
    assert(rank !== undefined, 'a disk that is being filled has a rank');
    this.tell(`filling ${path}`);
    using ranks = await servers.connect();
    const problem = await this.succeed(ranks, slot, rank, givenUp);
    if (isAdded) await this.extendPools(ranks, rank);
    await servers.inTurn(async () => {
      await servers.stop(replaces);
      for (const name of [REPLACED_NAME, ASIDE_NAME]) await rm(join(path, name), { recursive: true, force: true });
      await set.complete(slot);
      await servers.configure();
    });
    this.tell(`${path} is in service`);
    if (problem !== undefined) throw new Error(problem);
  }

  /** Returns what data has no intact copy, if any. */
  private async succeed(ranks: Ranks, slot: number, successor: number, givenUp: ReadonlySet<number>): Promise<string | undefined> {
    const { set, servers } = this;
    const { client } = ranks;
    const { replaces = [] } = set.member(slot);
    const known = await Promise.all(replaces.map(async (each) => set.member(each).rank ?? (await ranks.rankOf(each))));
    const [rank, ...failed] = known.filter((each) => each !== undefined);
    if (rank === undefined) return undefined;
    const old = replaces[known.indexOf(rank)] ?? slot;
    const force = givenUp.has(old) && (await this.slotsOutOfService()).has(old);
    const refusal = async (text: string, otherwise = ''): Promise<string> =>
      !force && (await this.shownAsFailed()).has(old)
        ? `${text}. ${set.name(old)} has failed: bring it back, or give it up with ${replaceCommand(set.dir, set.name(slot))}`
        : text + otherwise;
    // `checkNewDisk` has compared the sizes.
    const begin = (): Promise<unknown> => systemReplace(client, { rank, successor, force, overcommit: true }, STEP);
    await begin()
      .catch(async (error: unknown) => {
        if (!errorMessage(error).includes('needs feature level') || !(await this.upgradePools(client))) throw error;
        await begin();
      })
      .catch(async (cause: unknown) => {
        throw new Error(await refusal(textOf(cause)), { cause });
      });
    const status = await systemReplaceWait(client, (text) => this.onProgress(inDiskTerms(text, set)), servers.signal);
    if (status.state === 'none') throw new Error('the replacement was cancelled: run the command again');
    if (status.state === 'blocked') throw new Error(await refusal(`${replaceProblem(status)}`, '. Afterwards, run this command again'));
    // The service has not heard of a disk that failed right after it had joined.
    const unknown = failed.filter((each) => !status.ranks.includes(each));
    if (unknown.length > 0) await systemRetire(client, { ranks: unknown.join() }, STEP);
    return replaceProblem(status);
  }

  /** For pools of 0.7.0, which refuses the labels by now anyway. False if none needed it. */
  private async upgradePools(client: ControlClient): Promise<boolean> {
    const pools = await queryPools(client, LEVEL_QUERY_MS);
    const older = pools.filter(({ info }) => (info?.featureLevel ?? Infinity) < FeatureLevel.SUCCESSION);
    for (const { name } of older) {
      this.tell(`upgrading pool ${name}, which the replacement needs; earlier versions cannot open it afterwards`);
      await poolUpgrade(client, name, STEP);
    }
    return older.length > 0;
  }

  /** A pool that was created on some of the disks stays there. */
  private async extendPools(ranks: Ranks, rank: number): Promise<void> {
    const names = await poolNames(ranks.client, STEP);
    for (const pool of [POOL_LABEL, ...names.filter((name) => name !== POOL_LABEL)]) {
      if ((await poolQuery(ranks.client, pool, ['rebuild'], STEP)).totalEngines < shareCount(this.set.membership)) continue;
      await ranks.extend(pool, rank, this.onProgress).catch((error: unknown) => {
        if (pool === POOL_LABEL || !isDaosError(error, 'NOSPACE')) throw error;
        this.tell(`WARNING: pool ${pool} was not extended, because the new disk has no space left for it`);
      });
    }
  }

  /** Returns the slot of the new disk. */
  private enroll(path: string, role: Pick<Member, 'replaces' | 'isAdded'>): Promise<number> {
    const { set, servers } = this;
    return servers.inTurn(async () => {
      const former = this.slotAt(path);
      using ranks = await servers.connect();
      await checkNewDisk(set, ranks.client, path, role.replaces ?? [], former);
      if (former !== undefined) await this.vacate(former, path);
      const [engine, replaced] = [join(path, ENGINE_NAME), join(path, REPLACED_NAME)];
      if (existsSync(engine) && !existsSync(replaced)) await rename(engine, replaced);
      await rm(join(path, RESUME_NAME), { force: true });
      const free = set.membership.members.findIndex(({ state }) => state === 'gone');
      const slot = free < 0 ? set.membership.members.length : free;
      await set.enroll(slot, { ...role, id: uuidGenerate(), state: 'new' }, path);
      for (const warning of deviceWarnings(set, (each) => !set.problems.has(each))) this.tell(`WARNING: ${warning}`);
      return slot;
    });
  }

  /** Frees a directory for the successor of the disk that is there. One that works goes on serving from a subdirectory. */
  private async vacate(slot: number, path: string): Promise<void> {
    const { set, servers } = this;
    if (set.places[slot]?.isAside) return;
    if (!set.attached.includes(slot)) return void (set.places[slot] = null);
    const aside = join(path, ASIDE_NAME);
    this.tell(`moving the content of ${path} to ${aside}; clients may wait meanwhile`);
    await mkdir(aside, { recursive: true });
    await set.writeLabel(aside, set.member(slot));
    await servers.stop([slot]);
    await rename(join(path, ENGINE_NAME), join(aside, ENGINE_NAME));
    await Promise.all([syncFolder(aside), syncFolder(path)]);
    set.detach(slot, '');
    set.attach(slot, aside, true);
    await servers.configure();
    servers.start(slot);
    await servers.untilJoined(slot);
  }

  private async format(slot: number): Promise<void> {
    const { set, servers } = this;
    const checkAttached = (): void => {
      if (set.problems.has(slot)) throw new Error(`cannot use ${set.name(slot)}: ${set.problems.get(slot)}`);
    };
    this.tell(`formatting ${set.name(slot)}`);
    await servers.stop([slot]);
    // This verifies that the directory still has the label of a disk without data.
    await set.commit();
    checkAttached();
    await rm(join(set.name(slot), ENGINE_NAME), { recursive: true, force: true });
    await servers.configure();
    using ranks = await servers.connect();
    const rank = await ranks.rankOf(slot);
    servers.start(slot);
    await ranks.format(servers.addressesOf([slot]), rank);
    await servers.untilJoined(slot);
    checkAttached();
    await set.update(slot, { ...set.member(slot), state: 'filling', rank: await ranks.rankOf(slot) });
  }

  /** A directory's own disk comes before the one that has been moved aside in it. */
  private slotAt(path: string): number | undefined {
    const { set } = this;
    const own = set.slots.find((slot) => (set.places[slot] ? isSame(set.name(slot), path) : set.name(slot) === basename(path)));
    return own ?? set.slots.find((slot) => set.places[slot]?.isAside && isSame(dirname(set.name(slot)), path));
  }

  private formerPath(slot: number): string {
    const place = this.set.places[slot];
    if (!place) throw new Error(`${this.set.name(slot)} has no directory on this host: name the new one after it`);
    const path = place.isAside ? dirname(place.path) : place.path;
    const mountPoint = absentMount(path, place.mountPoint);
    if (mountPoint === undefined) return path;
    throw new Error(`nothing is mounted at ${mountPoint}: mount the new disk there. To use the bare directory, name ${path} twice`);
  }

  /** Those that this host cannot use, and those whose data the servers cannot. */
  private async failedSlots(): Promise<Set<number>> {
    const { set, servers } = this;
    using ranks = await servers.connect();
    const faulty = await faultyRanks(ranks.client);
    return new Set(set.slots.filter((slot) => set.problems.has(slot) || faulty.has(set.member(slot).rank ?? -1)));
  }

  /** As `status` does, this counts a disk whose engine is being tried again. */
  private async shownAsFailed(): Promise<Set<number>> {
    return new Set([...(await this.failedSlots()), ...this.set.retried.keys()]);
  }

  /** A disk whose engine does not start is tried again and again, and has no known problem during an attempt. */
  private async slotsOutOfService(): Promise<Set<number>> {
    const { set, servers } = this;
    const { slots } = set;
    using ranks = await servers.connect();
    const [failed, members] = await Promise.all([this.failedSlots(), ranks.membersOf(slots)]);
    return new Set(slots.filter((slot, index) => failed.has(slot) || !servers.hasJoined(slot, members[index])));
  }

  /** One disk changes at a time, and those that have failed come first. */
  private async checkOthers(slot: number | undefined): Promise<void> {
    const { set } = this;
    const failed = slot !== undefined && set.problems.has(slot) ? new Set([slot]) : await this.slotsOutOfService();
    const isUrgent = slot !== undefined && failed.has(slot);
    const others = set.slots.filter((each) => each !== slot && successorOf(set.membership, each) === undefined);
    const other = others.find(
      (each) => (isUnfinished(set.member(each)) && !(isUrgent && !set.member(each).replaces)) || (!isUrgent && failed.has(each)),
    );
    if (other === undefined) return;
    throw new Error(`${set.name(other)} is not in service: wait until it is, or first run ${replaceCommand(set.dir, set.name(other))}`);
  }
}

function textOf(error: unknown): string {
  return error instanceof RpcStatusError ? error.details : errorMessage(error);
}
