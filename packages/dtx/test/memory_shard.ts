import { DaosError, type Epoch } from '@daos/common';
import { dtxIdEquals, dtxIdText, type DtxHandle, type DtxId, type DtxStatus } from '@daos/vos';

import type { DtxShard, OpenDtx } from '../src/ds/index.js';
import { participantsDecode, type DtxParticipant } from '../src/ds/participants.js';

/** Values that begin so stand for punches: later writes depend on whether they count. */
const PUNCH = '-';
/** As `participantsEncode` marks them. */
const WIDE = 1 << 8;

/** A transaction that is open here. */
class Entry implements OpenDtx {
  readonly writes: { readonly key: string; readonly value: string }[] = [];
  /** Keys that nobody else modifies until it is decided. */
  readonly held = new Set<string>();
  isPrepared = false;
  isReindexed = false;
  /** It counts: others may not have heard of it. */
  isCommitted = false;

  constructor(
    readonly id: DtxId,
    readonly epoch: Epoch,
    readonly isLeader: boolean,
    readonly isWide: boolean,
    readonly participants: readonly DtxParticipant[],
  ) {}

  holds(key: string): boolean {
    return this.isWide && !this.isCommitted && (this.isReindexed || this.held.has(key));
  }
}

/** A change of the shard. What is durable is a prefix of all changes. */
type Change =
  | { readonly kind: 'prepare'; readonly entry: Entry }
  | { readonly kind: 'write'; readonly id: DtxId; readonly epoch: Epoch; readonly key: string; readonly value: string }
  | { readonly kind: 'commit'; readonly id: DtxId; readonly keepsEntry: boolean }
  | { readonly kind: 'abort'; readonly id: DtxId };

interface Version {
  readonly epoch: Epoch;
  readonly value: string;
  /** While the transaction is open. */
  owner: Entry | undefined;
}

/** A container's shard with VOS's rules for transactions, and nothing else: keys have one value each. */
export class SimShard implements DtxShard {
  readonly newestForgotten = 0n;
  private changes: Change[] = [];
  private durable = 0;
  private open = new Map<string, Entry>();
  private committed = new Map<string, Epoch>();
  private versions = new Map<string, Version[]>();
  /** Highest epoch at which a transaction has read a key, by its name. */
  private reads = new Map<string, Map<string, Epoch>>();

  constructor(private readonly sleep: () => Promise<void>) {}

  get openCount(): number {
    return this.open.size;
  }

  /** DER_INPROGRESS when a transaction is in the way that is not decided yet. */
  read(key: string): string | undefined {
    for (const { value, owner } of this.versions.get(key)?.toReversed() ?? []) {
      if (!owner || owner.isCommitted) return value;
      if (owner.isPrepared && (!owner.isLeader || owner.isReindexed)) throw undecided(owner);
    }
    return undefined;
  }

  /** Makes sure that nothing is newer than what a transaction has read. */
  checkRead(handle: DtxHandle, key: string, since: Epoch): Promise<void> {
    return this.step(handle, key, () => {
      if (since === 0n) throw new DaosError('TX_RESTART', 'older than what was aggregated');
      for (const { epoch, owner } of this.versions.get(key) ?? []) {
        if (isOwn(owner, handle)) continue;
        // an older one, too: it may be refused where this was read, and count all the same when that server is excluded
        if (owner && !owner.isCommitted) throw waits(handle, owner);
        if (epoch <= since) continue;
        throw new DaosError('TX_RESTART', `${key} is of epoch ${epoch}, newer than ${since}`);
      }
      this.noteRead(handle, key);
    });
  }

  write(handle: DtxHandle, key: string, value: string): Promise<void> {
    return this.step(handle, key, (entry) => {
      for (const other of this.open.values()) {
        if (isOwn(other, handle) || !other.holds(key)) continue;
        handle.waitFor.push(other.id);
        throw undecided(other);
      }
      const { epoch, membership } = handle;
      const versions = (this.versions.get(key) ?? []).filter(({ owner }) => !isOwn(owner, handle));
      const newest = versions.at(-1);
      // a creation or a punch
      const decisive = versions.length === 1 || newest?.value.startsWith(PUNCH) ? newest?.owner : undefined;
      if (decisive && !decisive.isCommitted) throw waits(handle, decisive);
      if ((membership.flags & WIDE) !== 0 && newest && newest.epoch >= epoch) {
        throw new DaosError('TX_RESTART', `${key} has something newer than ${epoch}`);
      }
      for (const [reader, read] of this.reads.get(key) ?? []) {
        if (read >= epoch && reader !== nameOf(handle)) throw new DaosError('TX_RESTART', `${key} was read at ${read}, after ${epoch}`);
      }
      entry?.writes.push({ key, value });
      if (entry) this.add(key, { epoch, value, owner: entry });
      else this.record({ kind: 'write', id: idOf(handle), epoch, key, value });
    });
  }

  async flush(): Promise<void> {
    const end = this.changes.length;
    if (end <= this.durable) return;
    await this.sleep();
    this.durable = Math.max(this.durable, end);
  }

  dtxOpen(among?: readonly DtxId[]): readonly OpenDtx[] {
    const open = [...this.open.values()].filter(({ isPrepared }) => isPrepared);
    return among ? open.filter(({ id }) => among.some((one) => dtxIdEquals(one, id))) : open;
  }

  async dtxCommit(ids: readonly DtxId[], keepsEntry = false): Promise<number> {
    let count = 0;
    for (const id of ids) {
      if (!this.open.get(dtxIdText(id))?.isPrepared) continue;
      count++;
      this.record({ kind: 'commit', id, keepsEntry });
    }
    await this.flush();
    return count;
  }

  async dtxAbort(id: DtxId, epoch?: Epoch): Promise<void> {
    const name = dtxIdText(id);
    if (this.committed.has(name)) throw new DaosError('NO_PERM', `transaction ${name} is committed`);
    const entry = this.open.get(name);
    if (!entry || (epoch !== undefined && epoch !== entry.epoch)) throw new DaosError('NONEXIST', `transaction ${name} is not open`);
    if (entry.isCommitted) throw new Error(`transaction ${name} counts, and is taken back`);
    this.record({ kind: 'abort', id });
    await this.flush();
  }

  dtxCheck(id: DtxId, epoch?: Epoch): DtxStatus {
    const name = dtxIdText(id);
    const committedAt = this.committed.get(name);
    if (committedAt !== undefined) return { state: 'committed', epoch: committedAt, version: 0 };
    const entry = this.open.get(name);
    if (!entry) throw new DaosError('NONEXIST', `transaction ${name} is not known`);
    if (epoch !== undefined && epoch !== entry.epoch) throw new DaosError(epoch > entry.epoch ? 'MISMATCH' : 'TX_RESTART', name);
    return { state: entry.isCommitted ? 'committable' : entry.isPrepared ? 'prepared' : 'inited', epoch: entry.epoch, version: 0 };
  }

  dtxMarkCommittable(id: DtxId): void {
    const entry = this.open.get(dtxIdText(id));
    if (!entry) throw new DaosError('NONEXIST', `transaction ${dtxIdText(id)} is not open`);
    if (!entry.isPrepared) throw new Error(`transaction ${dtxIdText(id)} counts before it is prepared`);
    entry.isCommitted = true;
  }

  /** One modification, or check, of a transaction. The last one prepares it, or commits it when it is alone. */
  private async step(handle: DtxHandle, key: string, run: (entry: Entry | undefined) => void): Promise<void> {
    const { modificationCount, isSolo } = handle;
    if (modificationCount === 0) {
      run(undefined);
      return;
    }
    const name = nameOf(handle);
    try {
      const entry = this.enter(handle);
      run(entry);
      entry?.held.add(key);
      handle.countMade();
      if (entry && handle.isComplete) {
        this.record({ kind: 'prepare', entry });
        if (isSolo) this.record({ kind: 'commit', id: entry.id, keepsEntry: false });
      }
    } catch (error) {
      handle.hasFailed = true;
      const entry = this.open.get(name);
      if (entry && !entry.isPrepared && entry.epoch === handle.epoch) this.undo(entry);
      throw error;
    }
    if (handle.isComplete) await this.flush();
  }

  /** The entry of a handle's transaction; none for one that is committed at once. */
  private enter(handle: DtxHandle): Entry | undefined {
    const { epoch, isLeader, isSolo, membership, modificationCount, madeCount } = handle;
    const name = nameOf(handle);
    const known = this.open.get(name);
    if (madeCount > 0 || handle.hasFailed) {
      if (known?.epoch === epoch && !handle.hasFailed) return known;
      throw new DaosError(this.committed.has(name) ? 'ALREADY' : 'AGAIN', `transaction ${name} was taken back or committed`);
    }
    if (this.committed.has(name)) throw new DaosError('ALREADY', `transaction ${name} was already committed`);
    if (known) {
      const der = known.epoch > epoch ? 'INPROGRESS' : known.epoch < epoch ? 'TX_ID_REUSED' : 'MISC';
      throw new DaosError(der, `transaction ${name} is open`);
    }
    if (isSolo && modificationCount === 1) return undefined;
    const isWide = (membership.flags & WIDE) !== 0;
    const entry = new Entry(idOf(handle), epoch, isLeader, isWide, membership.targetCount > 0 ? participantsDecode(membership) : []);
    this.open.set(name, entry);
    return entry;
  }

  private noteRead(handle: DtxHandle, key: string): void {
    const readers = this.reads.get(key) ?? new Map<string, Epoch>();
    this.reads.set(key, readers);
    if (handle.epoch > (readers.get(nameOf(handle)) ?? 0n)) readers.set(nameOf(handle), handle.epoch);
  }

  private add(key: string, version: Version): void {
    const versions = [...(this.versions.get(key) ?? []), version];
    if (versions.some((other) => other !== version && other.epoch === version.epoch)) {
      throw new Error(`two versions of ${key} have epoch ${version.epoch}`);
    }
    this.versions.set(
      key,
      versions.sort((a, b) => (a.epoch < b.epoch ? -1 : 1)),
    );
  }

  private undo(entry: Entry): void {
    this.open.delete(dtxIdText(entry.id));
    for (const { key } of entry.writes)
      this.versions.set(
        key,
        (this.versions.get(key) ?? []).filter(({ owner }) => owner !== entry),
      );
  }

  private record(change: Change): void {
    this.changes.push(change);
    if (change.kind === 'prepare') change.entry.isPrepared = true;
    else this.apply(change);
  }

  private apply(change: Change): void {
    if (change.kind === 'prepare') {
      const {
        entry: { id, epoch, isLeader, isWide, participants, writes },
      } = change;
      const entry = new Entry(id, epoch, isLeader, isWide, participants);
      entry.isPrepared = true;
      this.open.set(dtxIdText(id), entry);
      for (const { key, value } of writes) {
        entry.writes.push({ key, value });
        this.add(key, { epoch, value, owner: entry });
      }
      return;
    }
    const name = dtxIdText(change.id);
    if (change.kind === 'write') {
      this.committed.set(name, change.epoch);
      this.add(change.key, { epoch: change.epoch, value: change.value, owner: undefined });
      return;
    }
    const entry = this.open.get(name);
    if (!entry) return;
    if (change.kind === 'abort') {
      this.undo(entry);
      return;
    }
    this.committed.set(name, entry.epoch);
    entry.isCommitted = true;
    if (change.keepsEntry) return;
    this.open.delete(name);
    for (const { key } of entry.writes) {
      for (const version of this.versions.get(key) ?? []) if (version.owner === entry) version.owner = undefined;
    }
  }
}

function idOf({ id }: DtxHandle): DtxId {
  if (!id) throw new Error('a transaction without an id');
  return id;
}

function nameOf(handle: DtxHandle): string {
  return dtxIdText(idOf(handle));
}

function isOwn(entry: Entry | undefined, handle: DtxHandle): boolean {
  return entry !== undefined && dtxIdEquals(entry.id, idOf(handle));
}

function undecided({ id }: Entry): DaosError {
  return new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} is not decided yet`);
}

/** The leader of a transaction is not asked about it by those who wait on the same target. */
function waits(handle: DtxHandle, entry: Entry): DaosError {
  if (!entry.isLeader) handle.waitFor.push(entry.id);
  return undecided(entry);
}
