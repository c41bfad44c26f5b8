import type { Lease, Transaction, TxOptions } from '@daos/client';
import { Cond, DaosError, isDaosError, objectIdEquals, objectIdToKey, type Epoch, type ObjectId } from '@daos/common';
import { LruMap, systemClock } from '@daos/gurt';

import { directoryEpochs, keepDirectoryTimes } from '../../directory_times.js';
import { COMMIT_EPOCH, entryChange, entryFetchXattrs, entryLease } from '../../entry.js';
import { DfsError } from '../../error.js';
import { InodeOffset } from '../../layout.js';
import { Change } from '../../namespace/change.js';
import { brokenOf, expectLinks, type Expected } from '../../namespace/link.js';
import { entryFetch } from '../../namespace/lookup.js';
import { referenceTo } from '../../namespace/shared_inodes.js';
import { SHARED_BYTES_MIN } from '../journal/extents.js';
import type { ContainerStore } from './container_store.js';
import { persist } from './persist.js';
import { reach } from './reach.js';
import { Conflict, type Commit, type Committed, type EntryName, type EntryWrite, type FileWrite } from './store.js';

/** Keeping a directory's mtime conflicts with every other change there, so it is given up after so many attempts. */
const KEPT_TIMES_ATTEMPTS_MAX = 2;
/** No name has a slash. */
const ABSENT_DKEY = Buffer.from('/absent');
const LINK_LEASES_MAX = 1024;
/** A transaction that keeps conflicting with others is restarted for this long. */
const RESTARTS_MS = 60_000;

/** Turns the Vfs's commits into transactions. */
export class CommitWriter {
  /** Short leases on the entries of directories, which spare their targets a part in each commit below them. */
  private readonly linkLeases = new LruMap<string, Lease>(LINK_LEASES_MAX);

  constructor(private readonly store: ContainerStore) {}

  async commit(commit: Commit): Promise<Committed> {
    const generation = this.store.fs.container.generation?.id;
    for (let wasWritable = false; ; wasWritable = true) {
      try {
        return await this.runWithinQuota(commit, generation);
      } catch (error) {
        if (!(error instanceof Conflict) || commit.untouched.length === 0) throw error;
        // During a rollback, the last modification of a file may be overestimated. So the conflict counts only between two such checks.
        await this.checkWritable();
        if (wasWritable) throw error;
      }
    }
  }

  /** Fails as a modification does during a rollback or restore, and modifies nothing. */
  private async checkWritable(): Promise<void> {
    const { store } = this;
    try {
      await store.object(store.superblockOid).punchDkey(undefined, ABSENT_DKEY, { flags: Cond.PUNCH });
    } catch (error) {
      // A target checks for a rollback before it checks for space.
      if (!isDaosError(error, 'NONEXIST', 'NOSPACE', 'QUOTA_LIMIT')) throw error;
    }
  }

  private async runWithinQuota(commit: Commit, generation: Epoch | undefined): Promise<Committed> {
    try {
      return await this.run(commit, true, generation);
    } catch (error) {
      // At a quota, the record may not fit.
      if (commit.isLeased || commit.keptTimes.length === 0 || !isDaosError(error, 'QUOTA_LIMIT')) throw error;
      return this.run(commit, false, generation);
    }
  }

  private async run(commit: Commit, keepsTimes: boolean, generation: Epoch | undefined): Promise<Committed> {
    const { fs, leases } = this.store;
    const { losses } = leases;
    let [attempts, hasKeptTimes] = [0, keepsTimes];
    const body = async (tx: Transaction): Promise<void> => {
      if (++attempts > KEPT_TIMES_ATTEMPTS_MAX && !commit.isLeased) hasKeptTimes = false;
      const change = new Change(fs, tx, attempts === 1);
      if (!commit.isLeased) await this.check(change, commit);
      for (const entry of commit.entries) await this.writeEntry(change, entry);
      for (const { directory, name, fields, xattrs } of commit.patches)
        await entryChange(tx, this.store.object(directory), name, fields, xattrs);
      for (const file of commit.files) await this.writeFile(change, file, commit.isLeased);
      for (const { inode, isInFirstGroup } of await this.freeable(tx, commit))
        await change.free(inode, isInFirstGroup ? 'first' : 'likely');
      for (const { oid, isAdded } of commit.orphans) await fs.orphans.record(tx, oid, isAdded);
      for (const { directory, modifiedEpoch } of hasKeptTimes ? commit.keptTimes : []) {
        const object = this.store.object(directory);
        await keepDirectoryTimes(tx, object, commit.isLeased ? modifiedEpoch : (await directoryEpochs(object, tx)).modifiedEpoch);
      }
      fs.container.generation?.check(generation);
      // Its ID, which it gets next, would pass the fence of a session that was opened since.
      if ((commit.isLeased || commit.files.length > 0) && leases.hasLostSince(losses))
        throw new DaosError('EP_RO', 'a session has ended while the commit was prepared');
    };
    const { isLeased, isGranted, isWithinBounds, turn } = commit;
    const session = isLeased ? 'leased' : 'fenced';
    const epoch = await this.transact(body, generation, { zeroCopy: true, session, isGranted, isWithinBounds, turn });
    for (const { oid, isAdded } of commit.orphans) if (!isAdded) fs.orphans.forget(oid);
    return { epoch, hasKeptTimes };
  }

  /** Without the orphans whose record is gone: a rollback or a repair may have linked them again. */
  private async freeable(tx: Transaction, { freed, orphans }: Commit): Promise<Commit['freed']> {
    if (orphans.length === 0) return freed;
    const released = new Set(orphans.map(({ oid }) => objectIdToKey(oid)));
    const isOwn = await Promise.all(
      freed.map(async ({ inode: { oid } }) => !released.has(objectIdToKey(oid)) || this.store.fs.orphans.isRecorded(tx, oid)),
    );
    return freed.filter((_, i) => isOwn[i]);
  }

  /** As `Container.runTx`, but without a deadline for the outcome of a commit that was sent. */
  private async transact(body: (tx: Transaction) => Promise<void>, generation: Epoch | undefined, options: TxOptions): Promise<Epoch> {
    const { store } = this;
    const tx = await store.fs.container.txOpen(options);
    // Counted from the first restart since the last outage, which is no sign of a conflict.
    let endMs: number | undefined;
    // A target charges the quota only for a transaction that it has not applied.
    const isOpen = (error: unknown): boolean =>
      tx.state === 'committing' &&
      store.fs.container.generation?.id === generation &&
      !isDaosError(error, 'EP_OLD', 'TX_ID_REUSED', 'QUOTA_LIMIT');
    let reopening: Promise<void> | undefined;
    // Other clients wait for its leases on the targets that do reply. New sessions end those, and fence it unless it was applied.
    const onDelay = (): void => {
      reopening ??= store.leases.reopen();
      endMs = undefined;
    };
    try {
      for (;;) {
        try {
          await body(tx);
          // Each further call resends it under the same ID.
          await persist({ store, clock: systemClock }, () => tx.commit(), { isWanted: isOpen, onDelay });
          return tx.epoch;
        } catch (error) {
          if (isDaosError(error, 'TX_ID_REUSED')) throw new DaosError('EP_OLD', error.detail, { cause: error });
          endMs ??= systemClock.monotonicMs() + RESTARTS_MS;
          if (tx.state !== 'failed' || systemClock.monotonicMs() >= endMs) throw error;
        }
        await tx.restart();
      }
    } finally {
      await tx.close();
    }
  }

  /** The first attempt lets the targets compare, which costs no RPC. A later one reads, to tell a conflict from a mere restart. */
  private async check(change: Change, commit: Commit): Promise<void> {
    const [{ store }, { tx }] = [this, change];
    const linkOf = ({ directory, name }: EntryName, oid: ObjectId | undefined): Expected => ({
      folder: store.object(directory),
      name,
      oid,
    });
    const written = commit.entries.map((entry) => linkOf(entry, entry.before));
    const expected = [
      ...written,
      ...commit.patches.map((patch) => linkOf(patch, patch.oid)),
      ...commit.links.map((link) => ({ ...linkOf(link, link.oid), lease: this.leaseOf(link) })),
    ];
    const reads = [
      ...commit.unchanged.map((entry) => this.checkUnchanged(tx, entry)),
      ...commit.untouched.map(async ({ inode, epoch }) => {
        if ((await store.array(inode).stat({ tx })).maxEpoch > epoch) throw new Conflict('the file was modified');
      }),
      change.occupied(commit.freed, written).then(([directory]) => {
        if (directory) throw new DfsError('ENOTEMPTY', 'rmdir', '');
      }),
    ];
    if (change.mayGuess) expectLinks(tx, expected);
    else reads.push(this.checkEntries(tx, expected));
    const failures = (await Promise.allSettled(reads)).flatMap((read) => (read.status === 'rejected' ? [read.reason as Error] : []));
    if (failures.length > 0) throw failures.find((failure) => !(failure instanceof DfsError)) ?? (failures[0] as Error);
  }

  private async checkEntries(tx: Transaction, expected: readonly Expected[]): Promise<void> {
    const [broken] = await brokenOf(tx, expected);
    if (broken) throw new Conflict(`the entry ${broken.name.toString()} has changed`);
  }

  private async checkUnchanged(tx: Transaction, { directory, name, inode, xattrs }: Commit['unchanged'][number]): Promise<void> {
    const object = this.store.object(directory);
    const [found, stored] = await Promise.all([entryFetch(object, name, tx), xattrs && entryFetchXattrs(object, name, tx)]);
    const fields = ['mode', 'uid', 'gid', 'mtimeNs', 'ctimeNs', 'chunkSize', 'objectClass'] as const;
    const isSame =
      found !== undefined &&
      objectIdEquals(found.oid, inode.oid) &&
      fields.every((field) => found[field] === inode[field]) &&
      (found.linkCount ?? 1) === (inode.linkCount ?? 1) &&
      (!stored || (stored.size === xattrs?.size && [...stored].every(([key, value]) => xattrs.get(key)?.equals(value))));
    if (!isSame) throw new Conflict(`the attributes of ${name.toString()} have changed`);
  }

  private leaseOf({ directory, name, oid }: Commit['links'][number]): Lease {
    const key = `${objectIdToKey(directory)}/${objectIdToKey(oid)}/${name.toString('latin1')}`;
    let lease = this.linkLeases.get(key);
    if (!lease) this.linkLeases.set(key, (lease = entryLease(this.store.object(directory), name, oid)));
    return lease;
  }

  private async writeEntry(change: Change, { directory, name, before, after }: EntryWrite): Promise<void> {
    const place = { folder: this.store.object(directory), name };
    if (before) await change.erase(place);
    if (!after) return;
    const entry = 'referenceTo' in after ? referenceTo(after.referenceTo) : after;
    await change.add(place, entry, undefined, entry.inode.objectHlc === COMMIT_EPOCH ? { offset: InodeOffset.HLC } : undefined);
  }

  private async writeFile(change: Change, file: FileWrite, isLeased: boolean): Promise<void> {
    const { inode, isTruncated, extents, appendedAt } = file;
    const array = this.store.array(inode);
    const shift = !isLeased && appendedAt !== undefined ? (await array.getSize({ tx: change.tx })) - appendedAt : 0n;
    file.shift = shift;
    if (shift > 0n) for (const { offset, data } of extents) await reach(this.store, inode, offset + shift + BigInt(data.length));
    if (isTruncated) await change.empty(array, (extents[0]?.offset ?? Infinity) < array.chunkSize);
    const moved = extents.map(({ offset, data }) => ({ offset: offset + shift, data }));
    // Large extents are not copied.
    const small = moved.filter(({ data }) => data.length < SHARED_BYTES_MIN);
    if (small.length > 0) await change.write(array, small);
    for (const extent of moved) if (extent.data.length >= SHARED_BYTES_MIN) await change.write(array, [extent]);
  }
}
