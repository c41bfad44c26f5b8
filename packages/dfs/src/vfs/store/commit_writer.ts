import { integerKey, type Lease, type Transaction, type UpdateIod } from '@daos/client';
import { DaosError, isDaosError, objectIdEquals, objectIdToKey, type ObjectId } from '@daos/common';
import { LruMap, encodeByteText } from '@daos/gurt';

import { directoryEpochs, keepDirectoryTimes } from '../../directory_times.js';
import { entryExpect, entryFetch, entryFetchOid, entryFetchXattrs, entryLease, iodOfChange, iodsOf } from '../../entry.js';
import { DfsError } from '../../error.js';
import { WHOLE_BYTES_MAX } from '../../names/change.js';
import { InodeOffset, XATTR_PREFIX, isDirectory, type Inode } from '../../layout.js';
import { referenceInode } from '../../names/shared_inodes.js';
import type { ContainerStore } from './container_store.js';
import {
  COMMIT_EPOCH,
  Conflict,
  type Commit,
  type Committed,
  type EntryName,
  type EntryPatch,
  type EntryWrite,
  type FileWrite,
} from './store.js';

export const FIRST_CHUNK = integerKey(1n);
/** Keeping a directory's mtime conflicts with every other change there, so it is given up after so many attempts. */
const KEPT_TIMES_ATTEMPTS_MAX = 2;
const LINK_LEASES_MAX = 1024;

type Expected = EntryName & { readonly oid: ObjectId | undefined };

/** Turns the Vfs's commits into transactions. */
export class CommitWriter {
  /** Short leases on the entries of directories, which spare their targets a part in each commit below them. */
  private readonly linkLeases = new LruMap<string, Lease>(LINK_LEASES_MAX);

  constructor(private readonly store: ContainerStore) {}

  async commit(commit: Commit): Promise<Committed> {
    const keepsTimes = commit.isLeased || this.store.leases.isSupported;
    try {
      return await this.run(commit, keepsTimes);
    } catch (error) {
      // During an upgrade, some engines may not yet know how to store a commit's epoch.
      if (commit.isLeased || commit.keptTimes.length === 0 || !isDaosError(error, 'INVAL')) throw error;
      return this.run(commit, false);
    }
  }

  private async run(commit: Commit, keepsTimes: boolean): Promise<Committed> {
    const { fs, leases, orphans } = this.store;
    const { losses } = leases;
    let [attempts, hasKeptTimes] = [0, keepsTimes];
    const body = async (tx: Transaction): Promise<Transaction> => {
      if (++attempts > KEPT_TIMES_ATTEMPTS_MAX && !commit.isLeased) hasKeptTimes = false;
      if (!commit.isLeased) await this.check(tx, commit, attempts === 1);
      for (const entry of commit.entries) await this.writeEntry(tx, entry);
      for (const patch of commit.patches) await this.writePatch(tx, patch);
      for (const file of commit.files) await this.writeFile(tx, file, commit.isLeased);
      for (const { inode, isInFirstGroup } of commit.freed) await this.free(tx, inode, isInFirstGroup);
      for (const { oid, isAdded } of commit.orphans) await orphans?.record(tx, oid, isAdded);
      for (const { directory, modifiedEpoch } of hasKeptTimes ? commit.keptTimes : []) {
        const object = this.store.object(directory);
        await keepDirectoryTimes(tx, object, commit.isLeased ? modifiedEpoch : (await directoryEpochs(object, tx)).modifiedEpoch);
      }
      // Its ID, which it gets next, would pass the fence of a session that was opened since.
      if ((commit.isLeased || commit.files.length > 0) && leases.hasLostSince(losses))
        throw new DaosError('EP_RO', 'a session has ended while the commit was prepared');
      return tx;
    };
    const { epoch } = await fs.container.runTx(body, { zeroCopy: true, session: commit.isLeased ? 'leased' : 'fenced' });
    for (const { oid, isAdded } of commit.orphans) if (!isAdded) orphans?.forget(oid);
    return { epoch, hasKeptTimes };
  }

  /** The first attempt lets the targets compare, which costs no RPC. A later one reads, to tell a conflict from a mere restart. */
  private async check(tx: Transaction, commit: Commit, isFirst: boolean): Promise<void> {
    const { store } = this;
    const expected: Expected[] = [...commit.entries.map((entry) => ({ ...entry, oid: entry.before })), ...commit.patches];
    const reads = [
      ...commit.unchanged.map((entry) => this.checkUnchanged(tx, entry)),
      ...commit.freed.filter(({ inode }) => isDirectory(inode)).map(({ inode }) => this.checkEmpty(tx, inode.oid, commit.entries)),
    ];
    if (isFirst) {
      for (const { directory, name, oid } of expected) entryExpect(tx, store.object(directory), name, oid);
      for (const link of commit.links) tx.rely(this.leaseOf(link));
    } else reads.push(...[...expected, ...commit.links].map((entry) => this.checkEntry(tx, entry)));
    const failures = (await Promise.allSettled(reads)).flatMap((read) => (read.status === 'rejected' ? [read.reason as Error] : []));
    if (failures.length > 0) throw failures.find((failure) => !(failure instanceof DfsError)) ?? (failures[0] as Error);
  }

  private async checkEntry(tx: Transaction, { directory, name, oid }: Expected): Promise<void> {
    const found = await entryFetchOid(this.store.object(directory), name, tx);
    if (found && oid ? !objectIdEquals(found, oid) : found !== oid) throw new Conflict(`the entry ${name.toString()} has changed`);
  }

  private async checkUnchanged(tx: Transaction, { directory, name, inode, xattrs }: Commit['unchanged'][number]): Promise<void> {
    const object = this.store.object(directory);
    const [found, stored] = await Promise.all([entryFetch(object, name, tx), xattrs && entryFetchXattrs(object, name, tx)]);
    const fields = ['mode', 'uid', 'gid', 'mtimeNs', 'ctimeNs', 'chunkSize', 'objectClass'] as const;
    const wanted = new Map([...(xattrs ?? [])].map(([key, value]) => [xattrKey(key).toString('latin1'), value]));
    const isSame =
      found !== undefined &&
      objectIdEquals(found.oid, inode.oid) &&
      fields.every((field) => found[field] === inode[field]) &&
      (found.linkCount ?? 1) === (inode.linkCount ?? 1) &&
      (!stored || (stored.length === wanted.size && stored.every(({ akey, value }) => wanted.get(akey.toString('latin1'))?.equals(value))));
    if (!isSame) throw new Conflict(`the attributes of ${name.toString()} have changed`);
  }

  /** Entries that the same commit removes do not count. */
  private async checkEmpty(tx: Transaction, oid: ObjectId, entries: readonly EntryWrite[]): Promise<void> {
    const removed = new Set(entries.filter(({ directory }) => objectIdEquals(directory, oid)).map(({ name }) => name.toString('latin1')));
    for await (const key of this.store.object(oid).dkeys(tx)) {
      const name = Buffer.from(key);
      if (!removed.has(name.toString('latin1'))) throw new DfsError('ENOTEMPTY', 'rmdir', '', `it contains ${name.toString()}`);
    }
  }

  private leaseOf({ directory, name, oid }: Commit['links'][number]): Lease {
    const key = `${objectIdToKey(directory)}/${objectIdToKey(oid)}/${name.toString('latin1')}`;
    let lease = this.linkLeases.get(key);
    if (!lease) this.linkLeases.set(key, (lease = entryLease(this.store.object(directory), name, oid)));
    return lease;
  }

  private async writeEntry(tx: Transaction, { directory, name, before, after }: EntryWrite): Promise<void> {
    const object = this.store.object(directory);
    if (before) await object.punchDkey(tx, name);
    if (!after) return;
    if ('referenceTo' in after) return object.update(tx, name, iodsOf({ inode: referenceInode(after.referenceTo), target: undefined }, []));
    const xattrs = [...after.xattrs].map(([key, value]) => ({ akey: xattrKey(key), value }));
    await object.update(
      tx,
      name,
      iodsOf({ inode: after.inode, target: after.target }, xattrs),
      after.inode.objectHlc === COMMIT_EPOCH ? { epochAt: InodeOffset.HLC } : {},
    );
  }

  private async writePatch(tx: Transaction, { directory, name, fields, xattrs }: EntryPatch): Promise<void> {
    const object = this.store.object(directory);
    const removed = [...xattrs].flatMap(([key, value]) => (value ? [] : [xattrKey(key)]));
    const written = [...xattrs].flatMap(([key, value]): UpdateIod[] => (value ? [{ akey: xattrKey(key), type: 'single', value }] : []));
    if (removed.length > 0) await object.punchAkeys(tx, name, removed);
    const { iod, hlcAt } = iodOfChange(fields);
    await object.update(tx, name, [iod, ...written], fields.objectHlc === COMMIT_EPOCH ? { epochAt: hlcAt } : {});
  }

  private async writeFile(
    tx: Transaction,
    { inode, isTruncated, extents, appendedAt, expectedEpoch }: FileWrite,
    isLeased: boolean,
  ): Promise<void> {
    const array = this.store.array(inode);
    const found = !isLeased && (appendedAt ?? expectedEpoch) !== undefined ? await array.stat({ tx }) : undefined;
    if (found && expectedEpoch !== undefined && found.maxEpoch > expectedEpoch) throw new Conflict('the file was modified');
    const shift = found && appendedAt !== undefined ? found.size - appendedAt : 0n;
    if (isTruncated) {
      await array.destroy({ tx });
      // A punch without a write to the first chunk would tell other clients that the file was removed.
      if ((extents[0]?.offset ?? Infinity) >= array.chunkSize) await array.punch({ idx: 0n, nr: 1n }, { tx });
    }
    const [only] = extents;
    if (!only) return;
    const ranges = extents.map(({ offset, data }) => ({ idx: offset + shift, nr: BigInt(data.length) }));
    await array.write(ranges, extents.length === 1 ? only.data : Buffer.concat(extents.map(({ data }) => data)), { tx });
  }

  /** Most files have one chunk, which spares most of their targets the commit. */
  private free(tx: Transaction, inode: Inode, isInFirstGroup: boolean): Promise<void> {
    const object = this.store.object(inode.oid);
    if (isDirectory(inode) || this.store.chunkSizeOf(inode) < WHOLE_BYTES_MAX) return object.punch(tx);
    return object.punch(tx, isInFirstGroup ? { soleDkey: FIRST_CHUNK } : { likelyDkey: FIRST_CHUNK });
  }
}

export function xattrKey(name: string): Buffer {
  return Buffer.concat([XATTR_PREFIX, encodeByteText(name)]);
}
