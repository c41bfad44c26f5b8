// A client's store on the simulated cluster, with the real lease session.
import { DaosError, Retry, isDaosError, objectIdToString, type Epoch, type ObjectId } from '@daos/common';
import { LeaseSession, type ArrayLink, type ObjectState, type SessionTransport, type SmallArray } from '@daos/object/dc';
import { acquire, admit, type Caller } from '@daos/object/ds';
import { LeaseLevel, type SessionAcquire, type SessionPoll } from '@daos/object/rpc';
import { SimRpc } from '@daos/simulation';

import { isFile, type Inode } from '../../src/layout.js';
import { EAGER_XATTRS, type Commit, type Content, type EntryName, type VfsStore } from '../../src/vfs/store/store.js';
import type { Cluster, Key, Modification, Outcome, Process, Target, Work } from './cluster.js';
import { ROOT, SUPERBLOCK } from './model_container.js';

const OPERATION_MS = 60_000;
const PAGE_NAMES = 3;
/** A third of what a real target allows, which is still enough without faults. */
const GRANT_KEPT_MS = 4000;

export class SimStore implements VfsStore, SessionTransport {
  readonly leases: LeaseSession;
  readonly superblockOid = SUPERBLOCK;
  readonly rootInode = ROOT;
  handle: string;
  mapVersion: number;
  /** Requests for objects; polls do not count. */
  rpcs = 0;
  /** Whether a lookup finds a file on the target of its entry. */
  isNear = (): boolean => false;
  private readonly rpc: SimRpc<Work, Outcome>;
  private lo: bigint;
  private stamp = 0n;
  private lastHi = 1n;

  constructor(
    private readonly process: Process,
    private readonly cluster: Cluster,
    /** Its modifications are fenced. */
    private readonly hasSession = true,
  ) {
    this.handle = `${process.name} ${process.incarnation}`;
    this.mapVersion = cluster.mapVersion;
    this.lo = cluster.allocateLo();
    this.rpc = new SimRpc<Work, Outcome>(process, () => Promise.reject(new DaosError('UNREG')));
    this.leases = new LeaseSession(process.clock, this);
  }

  private get container() {
    return this.cluster.container;
  }

  /** Its handle is evicted, and it opens another. */
  reconnect(): void {
    this.cluster.closedHandles.add(this.handle);
    this.handle += ' again';
    this.lo = this.cluster.allocateLo();
  }

  now(): Epoch {
    return ++this.stamp;
  }

  placesOf(oid: ObjectId) {
    // A client with an old map would name other places, but is refused wherever it goes.
    return this.cluster.placesOf(oid).map(({ target, isReadable }) => ({ target, shard: 0, group: 0, isWhole: isReadable }));
  }

  poll(index: number, since: Epoch, request: SessionPoll) {
    const { mapVersion } = this;
    return this.call(index, request.waitMs + 3000, ({ table }) => table.poll(this.caller(since), mapVersion, request));
  }

  acquire(index: number, { instance, level, objects }: Omit<SessionAcquire, 'akey'>, insists = false) {
    this.rpcs++;
    return this.call(index, 3000, async (target) => {
      const caller = this.caller(0n);
      const levels = await acquire(
        target,
        target.table,
        caller,
        target.table.find(caller, instance),
        objects,
        level as LeaseLevel,
        insists,
      );
      return objects.map(({ oid }, i) => {
        const { size, epoch, modifiedEpoch } = this.container.content(oid);
        // A target cannot always tell.
        return {
          level: levels[i] as number,
          state: target.process.random.below(8) ? { maxEpoch: epoch, last: [size, modifiedEpoch] } : undefined,
        };
      });
    });
  }

  grant(index: number, wantedBytes: number) {
    return this.call(index, 3000, ({ grants }) => {
      if (!this.cluster.isFull) grants.set(this.handle, this.cluster.simulation.nowMs + GRANT_KEPT_MS);
      return Promise.resolve(this.cluster.isFull ? 0 : wantedBytes);
    });
  }

  targetsOf({ oid }: Inode): number[] {
    return this.leases.targetsOf(oid);
  }

  /** As small as the simulation's files, so that their reads share chunks. */
  readonly checksumChunkBytes = 64;

  chunkSizeOf(): number {
    return 1 << 20;
  }

  newOid(): ObjectId {
    return { hi: ++this.lastHi, lo: this.lo };
  }

  joinSession(): undefined {
    return undefined;
  }

  ownsOrphan(oid: ObjectId) {
    return this.get({ oid: SUPERBLOCK, dkey: Buffer.from('orphans') }, () => this.container.orphans.has(objectIdToString(oid)));
  }

  isOrphan(oid: ObjectId) {
    return this.ownsOrphan(oid);
  }

  isRevoked() {
    return Promise.resolve(this.cluster.closedHandles.has(this.handle));
  }

  readEntries(directory: ObjectId, names: readonly Buffer[], link?: ArrayLink) {
    return Promise.all(
      names.map(async (name) => {
        const entry = await this.get({ oid: directory, dkey: name }, () => this.container.entry({ directory, name }));
        // The inode of a hard link takes a second read, under a lease of its own.
        const found = entry?.sharedId ? await this.get({ oid: SUPERBLOCK }, () => this.container.entry({ directory, name })) : entry;
        const small = found && link && isFile(found.inode) && this.isNear() ? await this.small(found.inode.oid, link) : undefined;
        return found && { ...found, small, xattrs: new Map([...found.xattrs].filter(([key]) => EAGER_XATTRS.includes(key))) };
      }),
    );
  }

  listNames(directory: ObjectId, anchor: Uint8Array | undefined, limit = PAGE_NAMES) {
    return this.get({ oid: directory }, () => {
      const all = [...this.container.object(directory).entries.keys()].sort().map((name) => Buffer.from(name));
      const left = all.filter((name) => !anchor || name.compare(anchor) >= 0);
      return { names: left.slice(0, limit), next: left[limit] };
    });
  }

  readXattrs(at: EntryName) {
    return this.get({ oid: at.directory, dkey: at.name }, () => this.container.entry(at)?.xattrs ?? new Map<string, Buffer>());
  }

  contentOf(_: Inode, { groups }: ObjectState): Content {
    const { maxEpoch: epoch = 0n, last: [size = 0n, modifiedEpoch = 0n] = [] } = groups.get(0) ?? {};
    return { size, epoch, modifiedEpoch, storedBytes: size, isInFirstGroup: true };
  }

  readContent({ oid }: Inode) {
    return this.get({ oid }, () => this.container.content(oid));
  }

  array() {
    const refuse = () => Promise.reject(new DaosError('NOSYS'));
    return { countStored: (size: bigint) => Promise.resolve(size), seek: () => Promise.resolve(undefined), grow: refuse, clear: refuse };
  }

  life({ oid }: Inode) {
    return this.get({ oid }, () => ({ born: this.container.object(oid).born, punched: this.container.object(oid).punched }));
  }

  async read({ oid }: Inode, into: Uint8Array, offset: bigint, removedAt?: Epoch) {
    const data = await this.get({ oid }, () =>
      Buffer.from(this.container.data(oid, removedAt).subarray(Number(offset), Number(offset) + into.length)),
    );
    return { length: data.copy(into), hasHoles: false };
  }

  sizeBefore({ oid }: Inode, removedAt: Epoch) {
    return this.get({ oid }, () => BigInt(this.container.data(oid, removedAt).length));
  }

  async commit(commit: Commit) {
    if (this.leases.hasLostSince(this.leases.losses) && commit.isLeased) throw new DaosError('EP_RO');
    const at = ({ directory, name }: EntryName): Key => ({ oid: directory, dkey: name });
    const writes = [
      ...[...commit.entries, ...commit.patches].map(at),
      ...[...commit.files, ...commit.freed].map(({ inode: { oid } }) => ({ oid })),
    ];
    if (writes.length === 0) writes.push({ oid: SUPERBLOCK, dkey: Buffer.from('orphans') });
    const reads = commit.isLeased ? [] : [...commit.links, ...commit.unchanged].map(at);
    // The data is sent now: the caller may not change it afterwards, and a late attempt must not see it if it does.
    const sent = {
      ...commit,
      files: commit.files.map((file) => ({
        ...file,
        extents: file.extents.map(({ offset, data }) => ({ offset, data: Buffer.from(data) })),
      })),
    };
    const isAdding = commit.entries.some(({ after }) => after) || commit.files.some(({ extents }) => extents.length > 0);
    const space = !isAdding ? 'none' : commit.isGranted ? 'granted' : 'free';
    const apply = (): Epoch => {
      for (const file of commit.files) {
        file.shift = file.appendedAt === undefined ? 0n : this.container.content(file.inode.oid).size - file.appendedAt;
      }
      return this.container.commit(sent);
    };
    return {
      epoch: await this.put({ writes, reads, fence: commit.isLeased ? 'leased' : 'fenced', space }, apply, Infinity, commit.turn),
      hasKeptTimes: true,
    };
  }

  async write(inode: Inode, data: Uint8Array, offset: bigint) {
    return (await this.writeAt(inode, Buffer.from(data), offset)).epoch;
  }

  append(inode: Inode, data: Uint8Array) {
    return this.writeAt(inode, Buffer.from(data), undefined);
  }

  setSize({ oid }: Inode, size: bigint, _signal?: AbortSignal, confirm?: unknown) {
    return this.put({ writes: [{ oid }], reads: [], fence: confirm ? 'fenced' : undefined, space: 'none' }, () =>
      this.container.object(oid).resize(Number(size), this.container.nextEpoch()),
    );
  }

  private async small(oid: ObjectId, { grants, contentBytesMax }: ArrayLink): Promise<SmallArray | undefined> {
    const index = this.placesOf(oid).find(({ isWhole }) => isWhole)?.target as number;
    const [caller, instance] = [this.caller(0n), grants?.instanceAt(index) ?? 0n];
    return this.call(index, 3000, async (target) => {
      const [level] = await acquire(target, target.table, caller, target.table.find(caller, instance), [{ oid }], LeaseLevel.SHARED);
      const { size, epoch: maxEpoch } = this.container.content(oid);
      const content = size <= contentBytesMax ? Buffer.from(this.container.data(oid)) : undefined;
      return { size, maxEpoch, isWhole: true, content, grant: level ? { oid, target: index, shard: 0 } : undefined };
    }).catch(() => undefined);
  }

  private writeAt({ oid }: Inode, data: Buffer, at: bigint | undefined) {
    return this.put({ writes: [{ oid }], reads: [], fence: 'fenced', space: 'free' }, () => {
      const object = this.container.object(oid);
      const offset = at ?? BigInt(object.data.length);
      object.write(Number(offset), data, this.container.nextEpoch());
      return { offset, epoch: object.epoch };
    });
  }

  private caller(dtiHlc: Epoch): Caller {
    return { handle: this.handle, dtiClient: this.handle, dtiHlc };
  }

  private get<T>(key: Key, read: () => T): Promise<T> {
    return this.retrying(
      key.oid,
      (mapVersion) => async (target) =>
        admit(target, target.table, this.caller(0n), [{ key, keep: LeaseLevel.SHARED }], () => {
          this.cluster.checkMap(mapVersion, this.caller(0n));
          return read();
        }),
    );
  }

  private async put<T>(
    { writes, reads, fence, space }: Pick<Modification, 'writes' | 'reads' | 'fence' | 'space'>,
    apply: () => T,
    timeoutMs = OPERATION_MS,
    turn?: Promise<boolean>,
  ): Promise<T> {
    const [caller, firstVersion, begunMs] = [this.caller(this.now()), this.mapVersion, this.cluster.simulation.nowMs];
    if (turn && !(await turn)) throw new DaosError('CANCELED');
    const fenceAt = (mapVersion: number) =>
      !this.hasSession ? undefined : fence === 'leased' && mapVersion !== firstVersion ? 'lost' : fence;
    return this.retrying(
      (writes[0] as Key).oid,
      (mapVersion) => (target) =>
        this.cluster.modify(target, { caller, begunMs, mapVersion, writes, reads, fence: fenceAt(mapVersion), space, apply }) as Promise<T>,
      timeoutMs,
    );
  }

  private async retrying<T>(
    oid: ObjectId,
    workFor: (mapVersion: number) => (target: Target) => Promise<T>,
    timeoutMs = OPERATION_MS,
  ): Promise<T> {
    const { clock, random } = this.process;
    const endMs = clock.monotonicMs() + timeoutMs;
    for (let pauseMs = 1; ; pauseMs = Math.min(3000, 2 * pauseMs)) {
      const places = this.cluster.placesOf(oid).filter(({ isReadable }) => isReadable);
      this.rpcs++;
      try {
        return await this.call(places[random.below(places.length)]?.target as number, 6000, workFor(this.mapVersion));
      } catch (error) {
        if (!Retry.needsMapRefresh(error) && !isDaosError(error, 'AGAIN')) throw error;
        if (clock.monotonicMs() > endMs) throw new DaosError('TIMEDOUT');
      }
      await this.process.sleep(pauseMs);
    }
  }

  private async call<T>(index: number, timeoutMs: number, work: (target: Target) => Promise<T>): Promise<T> {
    const { cluster, mapVersion } = this;
    const checked = async (target: Target): Promise<T> => {
      cluster.checkMap(mapVersion, this.caller(0n));
      return work(target);
    };
    const outcome = await this.rpc.call(cluster.processes[index] as Process, checked, this.process.clock.monotonicMs() + timeoutMs);
    if ('value' in outcome) return outcome.value as T;
    if (isDaosError(outcome.error, 'STALE')) this.mapVersion = cluster.mapVersion;
    throw outcome.error;
  }
}
