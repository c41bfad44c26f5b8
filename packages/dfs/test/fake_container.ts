import type {
  ArrayObject,
  Container,
  ContainerInfo,
  DaosObject,
  FetchIod,
  FetchedValue,
  FileMetrics,
  Key,
  Lease,
  ListOptions,
  ListPage,
  ObjectCreateOptions,
  PropValue,
  Transaction,
  Tx,
  TxOptions,
  UpdateIod,
} from '@daos/client';
import { Cond, DaosError, Hlc, generateOid, objectClassByName, objectIdToString, uuidGenerate, type ObjectId } from '@daos/common';
import { systemClock } from '@daos/gurt';
import { LeaseSession } from '@daos/object/dc';

import { FakeArray, refuse } from './fake_array.js';
import { FakeLease, FakeTx, runFakeTx } from './fake_tx.js';

/** A value below an akey: arrays are short here, so their bytes stand in one buffer. */
type FakeValue = { readonly type: 'single'; readonly bytes: Buffer } | { readonly type: 'array'; readonly bytes: Buffer };

export interface FakeData {
  readonly dkeys: Map<string, Map<string, FakeValue>>;
  /** Content of a byte array. */
  file: Buffer;
  maxEpoch: bigint;
  /** The epoch of the last punch of the whole object. */
  punched?: bigint;
}

function keyText(key: Key): string {
  return (typeof key === 'string' ? Buffer.from(key) : Buffer.from(key)).toString('latin1');
}

/**
 * A container in memory that counts every round trip and can stop, as a crashed process does, before any of them.
 * Only what DFS uses is there; the rest answers DER_NOSYS.
 */
export class FakeContainer implements Container {
  readonly uuid = uuidGenerate();
  readonly label = 'fake';
  readonly writable = true;
  readonly poolSpace = () =>
    Promise.resolve({ totalBytes: 2 ** 30, freeBytes: 2 ** 29, availableBytes: 2 ** 28, totalFiles: 2000, availableFiles: 1000 });
  fileMetrics: FileMetrics | undefined;
  private session: LeaseSession | undefined;
  /** Parts of each object, listed one after the other. */
  groups = 1;
  /** Inserts go the short way while the values of their leases are there. */
  grantsLeases = false;
  /** Name of each request, in order. */
  calls: string[] = [];
  /** Round trips that still succeed; then all fail. */
  callsLeft = Infinity;
  /** Runs in each round trip, so that tests can mix up concurrent callers. */
  pause: () => Promise<void> = () => Promise.resolve();
  readonly hlc = new Hlc();
  private readonly store = new Map<string, FakeData>();
  private readonly props = new Map<string, string>([['layout_type', 'POSIX']]);
  private nextOid = 1n;
  private changeCount = 0;

  /** One round trip. Asynchronous, so that concurrent callers interleave as they do over a network. */
  async call(name: string): Promise<void> {
    this.calls.push(name);
    if (this.callsLeft <= 0) throw new DaosError('UNREACH', 'the process has crashed');
    this.callsLeft--;
    await this.pause();
  }

  data(oid: ObjectId): FakeData {
    const key = objectIdToString(oid);
    let found = this.store.get(key);
    if (!found) {
      found = { dkeys: new Map(), file: Buffer.alloc(0), maxEpoch: 0n };
      this.store.set(key, found);
    }
    return found;
  }

  /** Objects that hold anything. */
  liveObjects(): number {
    return [...this.store.values()].filter((data) => data.dkeys.size > 0 || data.file.length > 0).length;
  }

  changed(data: FakeData): void {
    this.changeCount++;
    data.maxEpoch = this.hlc.get();
  }

  holds({ object, dkey, iods }: FakeLease): boolean {
    return iods.every((iod) => (this.fetchNow(object, dkey, iod) ?? Buffer.alloc(0)).equals(Buffer.from(iod.value ?? [])));
  }

  private readonly fetchNow = (object: DaosObject, dkey: Key, iod: UpdateIod): Buffer | null =>
    bytesOf(fetched(this.data(object.oid).dkeys.get(keyText(dkey))?.get(keyText(iod.akey)), iod));

  async allocOids(count: number): Promise<bigint> {
    await this.call('allocOids');
    const first = this.nextOid;
    this.nextOid += BigInt(count);
    return first;
  }

  generateOid(user: ObjectId, type: number, create: ObjectCreateOptions = {}): ObjectId {
    const classId = create.class === undefined ? 0 : (objectClassByName(String(create.class))?.id ?? -1);
    return generateOid({ user, type, classId, hints: create.hints ?? 0, domainCount: 1, targetCount: 2, redundancyFactor: 0 });
  }

  /** As with servers that grant no leases. */
  leaseSession(): LeaseSession {
    const unknown = () => Promise.reject(new DaosError('UNREG'));
    const placesOf = () => [{ target: 0, shard: 0, group: 0, isWhole: true }];
    return (this.session ??= new LeaseSession(systemClock, { mapVersion: 1, now: () => 1n, placesOf, poll: unknown, acquire: unknown }));
  }

  objOpen(oid: ObjectId): DaosObject {
    return new FakeObject(this, oid);
  }
  arrayOpenWithAttr(oid: ObjectId, attr: { cellSize: number; chunkSize: number }): ArrayObject {
    return new FakeArray(this, oid, attr.cellSize, attr.chunkSize);
  }
  async txOpen(options: TxOptions = {}): Promise<FakeTx> {
    return new FakeTx(
      (name) => this.call(name),
      this.fetchNow,
      () => this.changeCount,
      options.readOnly === true,
    );
  }
  async runTx<T>(body: (tx: Transaction) => Promise<T>, options?: TxOptions): Promise<T> {
    return runFakeTx(await this.txOpen(options), body);
  }
  getProps(names: readonly string[] = []): Promise<PropValue[]> {
    return Promise.resolve(names.map((name) => ({ name, value: this.props.get(name) ?? '' })));
  }
  setProps(props: Readonly<Record<string, string>>): Promise<void> {
    for (const [name, value] of Object.entries(props)) this.props.set(name, value);
    return Promise.resolve();
  }
  async close(): Promise<void> {}
  async [Symbol.asyncDispose](): Promise<void> {}

  readonly namesOid = { hi: 0n, lo: 0n };
  kv = refuse;
  array = refuse;
  names = refuse;
  destroyNamed = refuse;
  kvCreate = refuse;
  kvOpen = refuse;
  arrayCreate = refuse;
  arrayOpen = refuse;
  query: () => Promise<ContainerInfo> = refuse;
  counters = refuse;
  setAttrs = refuse;
  getAttrs = refuse;
  listAttrs = refuse;
  delAttrs = refuse;
  oitCreate = refuse;
  oitOpen = refuse;
  oitDestroy = refuse;
  txOpenSnap = refuse;
  getAcl = refuse;
  overwriteAcl = refuse;
  updateAcl = refuse;
  deleteAcl = refuse;
  setOwner = refuse;
  clearStatus = refuse;
  createSnapshot = refuse;
  listSnapshots = refuse;
  snapshots = refuse;
  findSnapshot = refuse;
  usage = refuse;
  space = () => this.poolSpace();
  destroySnapshot = refuse;
  rollback = refuse;
  aggregate = refuse;
  toGlobal = refuse;
  arrayFromGlobal = refuse;
  objects = refuse;
}

class FakeObject implements DaosObject {
  private closed = false;

  constructor(
    private readonly container: FakeContainer,
    readonly oid: ObjectId,
  ) {}

  private async enter(name: string, tx?: Tx): Promise<FakeData> {
    if (this.closed) throw new DaosError('NO_HDL', 'the object is closed');
    // A transaction keeps its changes until it commits.
    if (!tx) await this.container.call(name);
    return this.container.data(this.oid);
  }

  private async read<T>(name: string, tx: Tx | undefined, look: (data: FakeData) => T): Promise<T> {
    if (this.closed) throw new DaosError('NO_HDL', 'the object is closed');
    const now = (): T => look(this.container.data(this.oid));
    if (tx instanceof FakeTx) return tx.read(name, now);
    await this.container.call(name);
    return now();
  }

  private async change(name: string, tx: Tx | undefined, apply: (data: FakeData) => void): Promise<void> {
    const data = await this.enter(name, tx);
    const run = (): void => {
      apply(data);
      this.container.changed(data);
    };
    if (tx instanceof FakeTx) tx.change(run);
    else run();
  }

  update(tx: Tx | undefined, dkey: Key, iods: readonly UpdateIod[], options: { flags?: number } = {}): Promise<void> {
    return this.change('update', tx, (data) => {
      const flags = options.flags ?? 0;
      const akeys = data.dkeys.get(keyText(dkey));
      if (flags & Cond.DKEY_INSERT && akeys) throw new DaosError('EXIST');
      if (flags & Cond.DKEY_UPDATE && !akeys) throw new DaosError('NONEXIST');
      for (const { akey } of iods) {
        if (flags & Cond.AKEY_INSERT && akeys?.has(keyText(akey))) throw new DaosError('EXIST');
        if (flags & Cond.AKEY_UPDATE && !akeys?.has(keyText(akey))) throw new DaosError('NONEXIST');
      }
      const target = akeys ?? new Map<string, FakeValue>();
      data.dkeys.set(keyText(dkey), target);
      for (const iod of iods) target.set(keyText(iod.akey), updated(target.get(keyText(iod.akey)), iod));
    });
  }

  async fetch(tx: Tx | undefined, dkey: Key, iods: readonly FetchIod[], options: { flags?: number } = {}): Promise<FetchedValue[]> {
    const values = await this.read('fetch', tx, (data) =>
      iods.map((iod) => {
        const value = data.dkeys.get(keyText(dkey))?.get(keyText(iod.akey));
        return !value && (options.flags ?? 0) & Cond.AKEY_FETCH ? undefined : fetched(value, iod);
      }),
    );
    return values.map((value) => {
      if (!value) throw new DaosError('NONEXIST');
      return value;
    });
  }

  lease(dkey: Key, iods: readonly UpdateIod[]): FakeLease {
    return new FakeLease(this, dkey, iods);
  }

  fetchMany(dkeys: readonly Key[], iods: readonly FetchIod[], { tx }: { tx?: Tx | undefined } = {}): Promise<FetchedValue[][]> {
    return Promise.all(dkeys.map((dkey) => this.fetch(tx, dkey, iods)));
  }

  life(): Promise<never> {
    return Promise.reject(new DaosError('NOSYS'));
  }

  keepRoster(): void {}

  lacks(): boolean {
    return false;
  }

  async insert(dkey: Key, iods: readonly UpdateIod[], leases: readonly Lease[]): Promise<bigint | undefined> {
    const { container } = this;
    if (!container.grantsLeases) return undefined;
    await container.call('insert');
    if (!leases.every((lease) => container.holds(lease as FakeLease))) return undefined;
    const data = container.data(this.oid);
    if (data.dkeys.has(keyText(dkey))) throw new DaosError('EXIST');
    data.dkeys.set(keyText(dkey), new Map(iods.map((iod) => [keyText(iod.akey), updated(undefined, iod)])));
    container.changed(data);
    return data.maxEpoch;
  }

  punch(tx?: Tx): Promise<void> {
    return this.change('punch', tx, (data) => {
      data.punched = this.container.hlc.get();
      data.dkeys.clear();
      data.file = Buffer.alloc(0);
    });
  }

  punchDkey(tx: Tx | undefined, dkey: Key, options: { flags?: number } = {}): Promise<void> {
    return this.change('punchDkey', tx, (data) => {
      if (!data.dkeys.delete(keyText(dkey)) && (options.flags ?? 0) & Cond.PUNCH) throw new DaosError('NONEXIST');
    });
  }

  punchAkeys(tx: Tx | undefined, dkey: Key, akeys: readonly Key[], options: { flags?: number } = {}): Promise<void> {
    return this.change('punchAkeys', tx, (data) => {
      const found = data.dkeys.get(keyText(dkey));
      if ((options.flags ?? 0) & Cond.PUNCH && akeys.some((akey) => !found?.has(keyText(akey)))) throw new DaosError('NONEXIST');
      for (const akey of akeys) found?.delete(keyText(akey));
    });
  }

  /** Page after page, group after group: so a page can be empty and not the last. */
  listDkeys(tx: Tx | undefined, options: ListOptions = {}): Promise<ListPage<Uint8Array>> {
    const { groups } = this.container;
    // Resumes behind the anchor's key, so that removals between pages skip nothing.
    const [group = 0, ...after] = options.anchor ?? [0];
    const last = Buffer.from(after).toString('latin1');
    return this.read('listDkeys', tx, (data) => {
      const keys = [...data.dkeys.keys()]
        .filter((key) => key.charCodeAt(0) % groups === group && (after.length === 0 || key > last))
        .sort();
      const items = keys.slice(0, options.limit ?? 100).map((key) => Buffer.from(key, 'latin1'));
      const end = items.at(-1);
      if (end && keys.length > items.length) return { items, next: Buffer.from([group, ...end]) };
      return { items, next: group + 1 < groups ? Buffer.from([group + 1]) : undefined };
    });
  }

  async *dkeys(tx?: Tx): AsyncGenerator<Uint8Array> {
    let page = await this.listDkeys(tx);
    for (;;) {
      yield* page.items;
      if (!page.next) return;
      page = await this.listDkeys(tx, { anchor: page.next });
    }
  }

  async *akeys(dkey: Key, tx?: Tx): AsyncGenerator<Uint8Array> {
    yield* await this.read('listAkeys', tx, (data) =>
      [...(data.dkeys.get(keyText(dkey))?.keys() ?? [])].map((akey) => Buffer.from(akey, 'latin1')),
    );
  }

  keyToAnchor(): Promise<Uint8Array> {
    return Promise.reject(new DaosError('NOSYS', 'not part of the fake'));
  }

  queryMaxEpoch(tx?: Tx): Promise<bigint> {
    return this.read('queryMaxEpoch', tx, ({ maxEpoch }) => maxEpoch);
  }

  async close(): Promise<void> {
    if (this.closed) throw new DaosError('NO_HDL', 'the object is closed');
    this.closed = true;
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  listAkeys = refuse;
  listRecxs = refuse;
  queryKey = refuse;
  layout = refuse;
  verify = refuse;
  inspect = refuse;
  repair = refuse;
}

function updated(before: FakeValue | undefined, iod: UpdateIod): FakeValue {
  if (iod.type === 'single') return { type: 'single', bytes: Buffer.from(iod.value ?? []) };
  let bytes = before?.type === 'array' ? before.bytes : Buffer.alloc(0);
  let from = 0;
  for (const { idx, nr } of iod.recxs) {
    const end = Number(idx + nr);
    if (end > bytes.length) bytes = Buffer.concat([bytes, Buffer.alloc(end - bytes.length)]);
    bytes.set(iod.value?.subarray(from, from + Number(nr)) ?? [], Number(idx));
    from += Number(nr);
  }
  return { type: 'array', bytes };
}

/** What an update would have to hold to change nothing. */
function bytesOf({ size, data }: FetchedValue): Buffer | null {
  return size === 0 ? null : Buffer.from(data);
}

function fetched(value: FakeValue | undefined, iod: FetchIod | UpdateIod): FetchedValue {
  if (!value || value.type !== iod.type) return { size: 0, data: Buffer.alloc(0), present: [] };
  if (iod.type === 'single') return { size: value.bytes.length, data: value.bytes, present: [] };
  const parts = iod.recxs.map(({ idx, nr }) => value.bytes.subarray(Number(idx), Number(idx + nr)));
  const present = iod.recxs.map(({ idx }, i) => ({ idx, nr: BigInt(parts[i]?.length ?? 0) })).filter(({ nr }) => nr > 0n);
  return { size: 1, data: Buffer.concat(parts), present };
}
