import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';

import { assert } from '@daos/gurt';
import { uuidGenerate } from '@daos/common';
import { formatBytes } from '@daos/control';

import { POOL_LABEL } from '../storage/defaults.js';
import { checkMounted } from './assembly.js';
import { sharingDevices } from './devices.js';
import { replaceCommand, type DiskServers } from './disk_servers.js';
import { lockDisk, type DiskSet } from './disk_set.js';
import { DISKS_MAX, ENGINE_NAME, REPLACED_NAME } from './label.js';
import { REPLICAS_MAX, hasDiverged, hasQuorum, isMirror, isUnfinished, resumedFrom } from './membership.js';
import { absentMount, checkDistinct, isSame, spaceOf } from './paths.js';
import { probe, writeProblem } from './probe.js';
import type { DiskPool } from './ranks.js';
import { isServing } from './report.js';

/**
 * Replaces and adds disks while the system serves. The labels record each step, so `fill` completes whatever was interrupted.
 *
 * 1. An old disk leaves the pools. Its files stay.
 * 2. The new one gets a label, as `new`.
 * 3. It is formatted, and its engine joins: `filling`.
 * 4. It has its share of the data and of the services: `active`.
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
    // When the command is repeated, the new disk may already have the slot.
    const slot = named ?? present;
    const isEnrolled = slot !== undefined && slot === present && set.attached.includes(slot);
    if (isEnrolled && (named === undefined || isUnfinished(set.member(slot)))) return this.fill(slot);
    if (slot === undefined)
      throw new Error(`${old} is not a disk of this system, which has ${set.slots.map((each) => set.name(each)).join(', ')}`);
    const path = successor ?? this.formerPath(slot);
    using ranks = await servers.connect();
    const pool = await ranks.query(POOL_LABEL);
    await this.checkNewDisk(slot, path, pool);
    const [isWorking, rank] = [this.isWorking(slot, pool), await ranks.rankOf(slot)];
    const others = set.attached.filter((each) => each !== slot);
    const needsResume = isMirror(set.membership) && !set.member(slot).isAdded && set.member(slot).state !== 'lost';
    if (isWorking || needsResume || !hasQuorum(set.membership, others)) this.checkOthers(slot, pool);
    if (needsResume) {
      if (isWorking) this.tell(`verifying that the other disk has all that ${set.name(slot)} has`);
      if (isWorking) await ranks.verify(this.onProgress);
      await this.splitMirror(slot);
    } else if (rank !== undefined) {
      this.tell(isWorking ? `moving the data of ${set.name(slot)} to the other disks` : `taking ${set.name(slot)} out of the pool`);
      await (isWorking ? ranks.drain(rank, this.onProgress) : ranks.exclude(rank));
      // That may have taken hours.
      if (isWorking) this.checkOthers(slot, await ranks.query(POOL_LABEL));
    }
    await this.enroll(slot, path, pool);
    await this.fill(slot);
    const losses = await ranks.losses();
    if (losses !== undefined) throw new Error(`${set.name(slot)} is filled, but some data has no intact copy: ${losses}`);
  }

  async add(path: string): Promise<void> {
    const { set } = this;
    const [present, slot] = [this.slotAt(path), set.slots.length];
    if (present !== undefined && set.attached.includes(present)) return this.fill(present);
    if (present !== undefined) throw new Error(`${path} is the place of a disk that has failed: run ${replaceCommand(set.dir, path)}`);
    if (slot === DISKS_MAX) throw new Error(`a system has at most ${DISKS_MAX} disks: replace them with larger ones instead`);
    using ranks = await this.servers.connect();
    const pool = await ranks.query(POOL_LABEL);
    this.checkOthers(slot, pool);
    await this.enroll(slot, path, pool);
    await this.fill(slot);
  }

  async fill(slot: number): Promise<void> {
    const { set } = this;
    const path = set.name(slot);
    if (set.member(slot).state === 'active') return this.tell(`${path} is already a disk of this system`);
    try {
      await this.putInService(slot);
    } catch (cause) {
      // The pool may notice a failure of the disk first, and knows only its rank.
      const problem = set.problems.get(slot) ?? (await writeProblem(path));
      if (problem === undefined) throw cause;
      throw new Error(`the new disk ${path} has failed: ${problem}. Mount another one, and run: ${replaceCommand(set.dir, path)}`, {
        cause,
      });
    }
  }

  private async putInService(slot: number): Promise<void> {
    const { set, servers } = this;
    const path = set.name(slot);
    if (set.member(slot).state === 'new') await servers.inTurn(() => this.format(slot));
    const { id, rank } = set.member(slot);
    assert(rank !== undefined, 'a disk that is being filled has a rank');
    this.tell(`filling ${path}`);
    using ranks = await servers.connect();
    await ranks.fill(rank, POOL_LABEL, this.onProgress);
    await ranks.untilReplicated(POOL_LABEL, servers.formatted.filter((each) => each < REPLICAS_MAX).length);
    await rm(join(path, REPLACED_NAME), { recursive: true, force: true });
    await servers.inTurn(() => set.update(slot, { id, rank, state: 'active' }));
    this.tell(`${path} is in service`);
  }

  /** The quorum of a mirror includes both disks, so neither can leave by a vote. */
  private splitMirror(leaving: number): Promise<void> {
    const { set, servers } = this;
    this.tell(`restarting without ${set.name(leaving)}; clients wait meanwhile`);
    return servers.inTurn(async () => {
      await servers.stop(set.slots);
      set.detach(leaving, 'it is being replaced');
      await set.commit(resumedFrom(set.membership, 1 - leaving));
      await servers.resume(1 - leaving);
    });
  }

  private enroll(slot: number, path: string, pool: DiskPool): Promise<void> {
    const { set, servers } = this;
    return servers.inTurn(async () => {
      await this.checkNewDisk(slot, path, pool);
      const former = set.membership.members[slot];
      await servers.stop([slot]);
      if (former) set.detach(slot, 'it is being replaced');
      const [engine, replaced] = [join(path, ENGINE_NAME), join(path, REPLACED_NAME)];
      if (existsSync(engine) && !existsSync(replaced)) await rename(engine, replaced);
      await set.enroll(slot, { ...(former ?? { isAdded: true }), id: uuidGenerate(), state: 'new' }, path);
      for (const warning of deviceWarnings(set)) this.tell(warning);
      if (former || slot >= REPLICAS_MAX) return;
      this.tell('restarting the servers for a third replica of the system database; clients wait meanwhile');
      await servers.stop(set.slots);
      await servers.configure();
      for (const each of servers.formatted) servers.start(each);
      await servers.untilJoined(servers.formatted);
    });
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
    await ranks.format([slot], rank);
    await servers.untilJoined([slot]);
    checkAttached();
    await set.update(slot, { ...set.member(slot), state: 'filling', rank: await ranks.rankOf(slot) });
  }

  private slotAt(path: string): number | undefined {
    const { set } = this;
    return set.slots.find((slot) => (set.places[slot] ? isSame(set.name(slot), path) : set.name(slot) === basename(path)));
  }

  private formerPath(slot: number): string {
    const place = this.set.places[slot];
    if (!place) throw new Error(`${this.set.name(slot)} has no directory on this host: name the new one after it`);
    const mountPoint = absentMount(place.path, place.mountPoint);
    if (mountPoint === undefined) return place.path;
    throw new Error(`nothing is mounted at ${mountPoint}: mount the new disk there. To use the bare directory, name ${place.path} twice`);
  }

  private isWorking(slot: number, pool: DiskPool): boolean {
    return this.set.attached.includes(slot) && isServing(this.set.member(slot), pool);
  }

  private checkOthers(slot: number, pool: DiskPool): void {
    const { set } = this;
    const other = set.slots.find((each) => each !== slot && !this.isWorking(each, pool));
    if (other === undefined) return;
    throw new Error(`${set.name(other)} is not in service: wait until it is, or first run ${replaceCommand(set.dir, set.name(other))}`);
  }

  private async checkNewDisk(slot: number, path: string, { tiers = [], activeTargets }: DiskPool): Promise<void> {
    const { set } = this;
    const { membership } = set;
    const refusal = (reason: string): Error => new Error(`cannot use ${path}: ${reason}`);
    const isInPlace = this.slotAt(path) === slot;
    checkDistinct([path, ...set.places.flatMap((place, each) => (!place || (isInPlace && each === slot) ? [] : place.path))], set.dir);
    const { content, label, problem } = await probe(path);
    if (content !== 'empty' && content !== 'disk' && !(content === 'remains' && isInPlace))
      throw refusal(`${problem}. A new disk is an existing, empty directory`);
    checkMounted(path);
    if (label && label.membership.system !== membership.system) throw refusal('it is a disk of another system. Empty it first');
    if (label && hasDiverged(label.membership, membership))
      throw refusal('it has run alone, and may hold writes that this system lacks. To give them up, empty it first');
    const original = membership.members.findIndex(({ id }) => id === label?.disk);
    if (original >= 0 && original !== slot) throw refusal(`it is the disk ${set.name(original)}, or a copy of it`);
    lockDisk(path)?.release();
    const perDisk = (bytes: bigint): bigint => (bytes * BigInt(membership.targets)) / BigInt(Math.max(1, activeTargets));
    const shareBytes = perDisk(tiers.reduce((sum, tier) => sum + tier.totalBytes, 0n));
    const usedBytes = shareBytes - perDisk(tiers.reduce((sum, tier) => sum + tier.freeBytes, 0n));
    const { freeBytes = 0, totalBytes = 0 } = spaceOf(path) ?? {};
    // A pool is extended only to a rank on which all of its share is free.
    const neededBytes = totalBytes < shareBytes || !membership.members[slot] ? shareBytes : usedBytes;
    if (freeBytes >= neededBytes) return;
    const remedy = content === 'empty' ? 'Use a larger disk' : 'Its old content stays until it is refilled, unless you empty it first';
    throw refusal(`it has ${formatBytes(BigInt(freeBytes))} free, and needs ${formatBytes(neededBytes)}. ${remedy}`);
  }
}

export function deviceWarnings(set: DiskSet): string[] {
  return sharingDevices(set.attached.map((slot) => set.name(slot))).map(
    (paths) =>
      `WARNING: ${new Intl.ListFormat('en-GB').format(paths)} are on the same device, whose failure loses data; check that each disk is mounted`,
  );
}
