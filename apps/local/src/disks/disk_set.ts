import { isDeepStrictEqual } from 'node:util';

import { isNoRoom } from '@daos/common';
import { assert } from '@daos/gurt';
import { ProcessLock } from '@daos/native';
import { replaceReserved } from '@daos/native/internal';

import type { Assembly } from './assembly.js';
import { readKeptFiles } from './kept_files.js';
import { encodeLabel, labelPath, type Label, type Member, type Membership } from './label.js';
import { slotsOf } from './membership.js';
import { placeOf } from './paths.js';
import { describeFailure, probe } from './probe.js';
import { nameOf, writeRecord, type DiskRecord } from './record.js';

/**
 * The disks of a running system, and their labels. A disk is attached, and then locked against other processes, or it has a problem.
 * Changes go to the labels of all attached disks, and then to the record in the system's directory. One change at a time.
 */
export class DiskSet implements DiskRecord {
  membership: Membership;
  readonly places: DiskRecord['places'];
  servers: DiskRecord['servers'] = [];
  verdict: DiskRecord['verdict'];
  readonly problems = new Map<number, string>();
  /** The last problems of attached disks whose engines are being tried again. `status` shows them until those have joined. */
  readonly retried = new Map<number, string>();
  private files: Label['files'];
  private readonly locks = new Map<number, ProcessLock | undefined>();

  constructor(
    readonly dir: string,
    { membership, places, files }: Assembly,
  ) {
    this.membership = membership;
    this.places = [...places];
    this.files = files;
  }

  get slots(): number[] {
    return slotsOf(this.membership);
  }
  get attached(): number[] {
    return this.slots.filter((slot) => this.locks.has(slot));
  }

  member(slot: number): Member {
    const member = this.membership.members[slot];
    assert(member, 'a slot has a member');
    return member;
  }

  name(slot: number): string {
    return nameOf(this, slot);
  }

  /** Throws if another process uses the disk. */
  attach(slot: number, path: string, isAside = this.places[slot]?.path === path && this.places[slot].isAside): void {
    assert(!this.locks.has(slot), 'a slot has one disk');
    this.locks.set(slot, lockDisk(path));
    this.places[slot] = { ...placeOf(path), ...(isAside && { isAside }) };
    this.problems.delete(slot);
  }

  detach(slot: number, problem: string): void {
    this.locks.get(slot)?.release();
    this.locks.delete(slot);
    this.retried.delete(slot);
    this.problems.set(slot, problem);
  }

  /** Makes a directory the disk `member`. The others hear of it only once it has its label. */
  async enroll(slot: number, member: Member, path: string): Promise<void> {
    const members = this.membership.members.toSpliced(slot, 1, member);
    await this.writeLabel(path, member, { ...this.membership, members });
    this.attach(slot, path);
    await this.commit({ members });
  }

  /** Ends a change: `member` is active, and the slots that it has replaced are free. Their labels stay as they are. */
  async complete(slot: number): Promise<void> {
    const { id, rank, replaces = [] } = this.member(slot);
    for (const each of replaces) {
      this.detach(each, '');
      this.problems.delete(each);
      this.places[each] = null;
    }
    const members = this.membership.members.map((member, each): Member =>
      replaces.includes(each) ? { id: member.id, state: 'gone' } : member,
    );
    await this.commit({ members: members.with(slot, { id, rank, state: 'active' }) });
  }

  update(slot: number, member: Member): Promise<void> {
    return this.commit({ members: this.membership.members.with(slot, member) });
  }

  /** A disk that fails the write is detached. Throws if none has stored a change. */
  async commit(change: Partial<Membership> = {}): Promise<void> {
    const changed = { ...this.membership, ...change };
    const next = { ...changed, generation: changed.generation + 1 };
    const stored = await Promise.all([...this.locks.keys()].map((slot) => this.relabel(slot, next)));
    if (!stored.includes(true) && !isDeepStrictEqual(changed, this.membership))
      throw new Error(`no disk can store its label: ${this.describeProblems() || 'all are full'}`);
    this.membership = next;
    await this.save();
  }

  /** Copies the kept files to the labels, if they have changed. */
  async keepFiles(): Promise<void> {
    const files = readKeptFiles(this.dir);
    if (isDeepStrictEqual(files, this.files)) return;
    this.files = files;
    await this.commit();
  }

  /** The record is a cache, so a full file system leaves it as it is. */
  save(): Promise<void> {
    const { dir, membership, places, servers, verdict } = this;
    const outages = Object.fromEntries([...this.retried, ...this.problems]);
    return writeRecord({ dir, membership, places, servers, verdict, outages }).catch((error: unknown) => {
      if (!isNoRoom(error)) throw error;
    });
  }

  describeProblems(): string {
    return [...this.problems].map(([slot, problem]) => `${this.name(slot)}: ${problem}`).join('; ');
  }

  writeLabel(path: string, { id }: Member, membership = this.membership): Promise<void> {
    return replaceReserved(labelPath(path), encodeLabel({ disk: id, membership, files: this.files }));
  }

  close(): void {
    for (const lock of this.locks.values()) lock?.release();
    this.locks.clear();
  }

  private async relabel(slot: number, membership: Membership): Promise<boolean> {
    const [path, member] = [this.name(slot), membership.members[slot]];
    try {
      // The disk may have been unmounted or exchanged a moment ago.
      const { label, problem = 'it holds another disk' } = await probe(path);
      if (!member || label?.disk !== member.id) throw new Error(problem);
      await this.writeLabel(path, member, membership);
      return true;
    } catch (error) {
      if (!isNoRoom(error)) this.detach(slot, describeFailure(error));
      return false;
    }
  }
}

/** Undefined on a file system without locks. */
export function lockDisk(path: string): ProcessLock | undefined {
  try {
    return ProcessLock.take(path);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EAGAIN') return undefined;
    throw new Error(`the disk ${path} is in use by a running system: stop that first`, { cause });
  }
}
