import {
  ClassHint,
  DaosError,
  ObjectType,
  generateOid,
  objectClassList,
  objectClassParse,
  objectIdToString,
  type Epoch,
  type ObjectId,
  type Uuid,
} from '@daos/common';
import { dcContAllocFileOids, dcContAllocOids, dcContClose, dcContLocal2Global, dcContUsage, type DcCont } from '@daos/container/dc';
import { getLogger } from '@daos/gurt';
import {
  DcTx,
  NearIds,
  dcObjDump,
  dcObjListAll,
  dcObjMaxEpochs,
  dcObjOpen,
  dcTxRun,
  dcReaderSessionOpen,
  dcSessionOpen,
  type DcObject,
  type DumpedValue,
  type LeaseSession,
  withBoundMark,
} from '@daos/object/dc';
import { dcPoolAvailable, dcPoolIndexAvailable } from '@daos/pool/dc';

import { ARRAY_AKEY } from '../array/array_cells.js';
import { ClientArray } from '../array/array.js';
import { ClientContainerMetadata } from './container_metadata.js';
import type { Container, NamedObject, NamedOptions, ObjectIdTable, PropValue } from './container_types.js';
import { ClientKv } from '../kv.js';
import { ContainerNames } from '../names.js';
import { ClientObject } from '../object.js';
import { createOit } from '../oit/create.js';
import { OitRegistry } from '../oit/registry.js';
import { ClientObjectIdTable } from '../oit/table.js';
import { ROOTS_NAME } from '../properties.js';
import type { ClientMetrics } from '../telemetry/client_metrics.js';
import type { FileMetrics } from '../telemetry/file_metrics.js';
import { ClientTransaction } from '../transaction.js';
import { SnapshotTx, readOptions, sessionFlagsOf } from '../tx.js';
import type { ArrayObject, DaosObject, KvObject, ObjectCreateOptions, OpOptions, Transaction, Tx, TxOptions } from '../types.js';

const log = getLogger('cont');

/** Object ids are asked for in ranges of so many. */
const OID_RANGE = 64;
/** What a file of 1,000 bytes takes of the metadata tier. */
const SMALL_FILE_BYTES = 3072;
const REDUNDANCY_HINTS =
  ClassHint.REDUNDANCY_DEFAULT | ClassHint.REDUNDANCY_NONE | ClassHint.REDUNDANCY_REPLICATION | ClassHint.REDUNDANCY_ERASURE;

/** An open container. */
export class ClientContainer extends ClientContainerMetadata implements Container {
  private closed = false;
  /** The unused object IDs, and the handle under which they were requested. */
  private oids: { readonly handle: Uuid; next: bigint; left: number } | undefined;
  private allocating: Promise<void> | undefined;
  private session: LeaseSession | undefined;
  private readerSession: LeaseSession | undefined;
  private knownNames: ContainerNames | undefined;

  constructor(
    dc: DcCont,
    private readonly metrics: ClientMetrics | undefined,
    private readonly onClose: (container: ClientContainer) => void,
  ) {
    super(dc);
  }

  get fileMetrics(): FileMetrics | undefined {
    return this.metrics?.files(this.dc.pool.uuid, this.dc.uuid);
  }

  get checksumChunkBytes(): number {
    return this.dc.checksum?.chunkBytes ?? 0;
  }

  get handleId(): Uuid {
    return this.dc.handle;
  }

  get generation(): Container['generation'] {
    return this.dc.generation;
  }

  get writable(): boolean {
    return this.dc.writable;
  }

  async poolSpace(options?: OpOptions): ReturnType<Container['poolSpace']> {
    this.check();
    const { pool, redundancyFactor } = this.dc;
    const [{ tiers }, available, index] = await Promise.all([
      pool.query(options),
      dcPoolAvailable(pool, options),
      dcPoolIndexAvailable(pool, options),
    ]);
    const sum = (field: 'totalBytes' | 'freeBytes'): number => tiers.reduce((bytes, tier) => bytes + Number(tier[field]), 0);
    const availableBytes = Math.floor((available ?? sum('freeBytes')) / (redundancyFactor + 1));
    const [metadata] = tiers;
    const filesIn = (bytes: number): number => Math.floor(bytes / SMALL_FILE_BYTES / (redundancyFactor + 1));
    const availableFiles = filesIn(index ?? Number(metadata?.freeBytes ?? 0));
    const totalFiles = availableFiles + filesIn(metadata ? Number(metadata.totalBytes - metadata.freeBytes) : 0);
    return { totalBytes: sum('totalBytes'), freeBytes: sum('freeBytes'), availableBytes, totalFiles, availableFiles };
  }

  async space(options?: OpOptions): ReturnType<Container['space']> {
    const [pool, usage] = await Promise.all([this.poolSpace(options), dcContUsage(this.dc, true, options)]);
    if (!usage.quotaBytes && !usage.totalQuotaBytes) return pool;
    const [quota, totalQuota] = [usage.quotaBytes || Infinity, usage.totalQuotaBytes || Infinity];
    const freeBytes = Math.max(0, Math.min(quota, totalQuota - usage.retainedBytes) - usage.usedBytes);
    return { ...pool, totalBytes: Math.min(quota, totalQuota), freeBytes, availableBytes: Math.min(freeBytes, pool.availableBytes) };
  }

  async allocOids(count: number, options?: OpOptions): Promise<bigint> {
    this.check();
    return dcContAllocOids(this.dc, count, options);
  }

  async allocFileOids(options?: OpOptions): Promise<bigint> {
    this.check();
    const { lo, hasBounds } = await dcContAllocFileOids(this.dc, options);
    return hasBounds ? withBoundMark(this.dc.uuid, lo) : lo;
  }

  generateOid(user: ObjectId, type: number, create: ObjectCreateOptions = {}): ObjectId {
    this.check();
    const { domainCount, targetCount, drainingCount = 0 } = this.dc.pool.map.space(this.dc.redundancyLevel);
    return generateOid({
      user,
      type,
      classId: typeof create.class === 'string' ? classIdOf(create.class) : (create.class ?? 0),
      hints: this.hintsOf(create),
      redundancyFactor: this.dc.redundancyFactor,
      domainCount,
      targetCount,
      drainingCount,
    });
  }

  get namesOid(): ObjectId {
    return this.named().tableOid;
  }

  /** A container that stores no root objects has one nevertheless: the table of its named objects. */
  override async getProps(names?: readonly string[], options?: OpOptions): Promise<PropValue[]> {
    const isMissingRoot = ({ name, value }: PropValue): boolean => name === ROOTS_NAME && typeof value === 'object' && value.length === 0;
    const props = await super.getProps(names, options);
    return props.map((prop) => (isMissingRoot(prop) ? { name: ROOTS_NAME, value: [objectIdToString(this.namesOid)] } : prop));
  }

  async kv(name: string, options: NamedOptions = {}): Promise<KvObject> {
    return this.named().kv(name, options);
  }

  async array(name: string, options: NamedOptions & { cellSize?: number; chunkSize?: number } = {}): Promise<ArrayObject> {
    return this.named().array(name, options);
  }

  names(options: OpOptions = {}): AsyncIterable<NamedObject> {
    return this.named().list(options);
  }

  async destroyNamed(name: string, options: OpOptions = {}): Promise<void> {
    await this.named().destroy(name, options);
  }

  objOpen(oid: ObjectId, options: { mode?: 'ro' | 'rw'; at?: Tx | undefined } = {}): DaosObject {
    this.check();
    return new ClientObject(this.dc, oid, options.mode ?? this.defaultMode(), options.at);
  }

  async kvCreate(options: ObjectCreateOptions & { oid?: ObjectId } = {}): Promise<KvObject> {
    const oid = options.oid ?? this.generateOid(await this.newUserOid(), ObjectType.KV_HASHED, options);
    return new ClientKv(this.dc, oid, 'rw');
  }

  kvOpen(oid: ObjectId, options: { mode?: 'ro' | 'rw' } = {}): KvObject {
    this.check();
    return new ClientKv(this.dc, oid, options.mode ?? this.defaultMode());
  }

  async arrayCreate(options: ObjectCreateOptions & { oid?: ObjectId; cellSize: number; chunkSize: number; tx?: Tx }): Promise<ArrayObject> {
    const oid = options.oid ?? this.generateOid(await this.newUserOid(), ObjectType.ARRAY, options);
    return ClientArray.create(this.dc, oid, options);
  }

  async arrayOpen(oid: ObjectId, options: { mode?: 'ro' | 'rw'; tx?: Tx } = {}): Promise<ArrayObject> {
    this.check();
    const { mode = this.defaultMode(), ...op } = options;
    return ClientArray.open(this.dc, oid, mode, op);
  }

  arrayOpenWithAttr(oid: ObjectId, attr: { cellSize: number; chunkSize: number; mode?: 'ro' | 'rw'; at?: Tx | undefined }): ArrayObject {
    this.check();
    return ClientArray.openWithAttr(this.dc, oid, attr, attr.mode ?? this.defaultMode(), attr.at);
  }

  arrayFromGlobal(handle: Uint8Array, options: { mode?: 'ro' | 'rw' } = {}): ArrayObject {
    this.check();
    return ClientArray.fromGlobal(this.dc, handle, options.mode);
  }

  async dump(
    snapshot: Tx,
    items: readonly { oid: ObjectId; dkey?: Uint8Array }[],
    options?: OpOptions,
  ): Promise<(DumpedValue[] | undefined)[]> {
    this.check();
    const objects = new Map(items.map(({ oid }) => [oid, dcObjOpen(this.dc, oid, { writable: false })]));
    const opened = items.map(({ oid, dkey }) => ({ obj: objects.get(oid) as DcObject, dkey }));
    return dcObjDump(opened, { ...options, epoch: snapshot.epoch });
  }

  async maxEpochs(tx: Tx | undefined, oids: readonly ObjectId[], options?: OpOptions): Promise<(Epoch | undefined)[]> {
    this.check();
    const objects = oids.map((oid) => dcObjOpen(this.dc, oid, { writable: false }));
    return dcObjMaxEpochs(objects, readOptions(tx, options));
  }

  nearIds(): NearIds {
    return new NearIds(this.dc);
  }

  leaseSession(): LeaseSession {
    this.check();
    return (this.session ??= dcSessionOpen(this.dc, ARRAY_AKEY));
  }

  readerLeaseSession(): LeaseSession {
    this.check();
    return (this.readerSession ??= dcReaderSessionOpen(this.dc, ARRAY_AKEY));
  }

  async txOpen(options: TxOptions = {}): Promise<Transaction> {
    this.check();
    return new ClientTransaction(new DcTx(this.dc, txOptionsOf(options)));
  }

  async runTx<T>(body: (tx: Transaction) => Promise<T>, options?: OpOptions & TxOptions): Promise<T> {
    this.check();
    return dcTxRun(this.dc, (tx) => body(new ClientTransaction(tx)), options && txOptionsOf(options));
  }

  /** Its table of object ids goes with it. */
  override async destroySnapshot(epoch: Epoch | { readonly lo: Epoch; readonly hi: Epoch }, options?: OpOptions): Promise<void> {
    await super.destroySnapshot(epoch, options);
    const at = typeof epoch === 'bigint' ? epoch : epoch.lo;
    const registry = new OitRegistry(this.dc);
    try {
      if (await registry.find(at, options)) await registry.remove(at, options);
    } catch (error) {
      log.warn(`cannot remove the object ID table of snapshot ${at}; remove it with oitDestroy`, { error: String(error) });
    }
  }

  async oitCreate(epoch: Epoch, options: OpOptions = {}): Promise<void> {
    await createOit(this.dc, epoch, await this.newUserOid(), options);
  }

  async oitOpen(epoch: Epoch, options?: OpOptions): Promise<ObjectIdTable> {
    this.check();
    const place = await new OitRegistry(this.dc).find(epoch, options);
    if (!place) throw noTable(epoch);
    return new ClientObjectIdTable(this.dc, epoch, place);
  }

  async oitDestroy(epoch: Epoch, options?: OpOptions): Promise<void> {
    this.check();
    if (!(await new OitRegistry(this.dc).remove(epoch, options))) throw noTable(epoch);
  }

  txOpenSnap(epoch: Epoch): Tx {
    this.check();
    return new SnapshotTx(epoch);
  }

  objects(options: OpOptions & { tx?: Tx; includesPunched?: boolean } = {}): AsyncIterable<ObjectId> {
    this.check();
    return dcObjListAll(this.dc, readOptions(options.tx, options));
  }

  toGlobal(options?: { selfContained?: boolean }): Uint8Array {
    this.check();
    return dcContLocal2Global(this.dc, options);
  }

  async close(): Promise<void> {
    this.check();
    this.closed = true;
    this.onClose(this);
    await Promise.all([this.session?.close(), this.readerSession?.close()]);
    await dcContClose(this.dc);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.closed) await this.close();
  }

  protected check(): void {
    if (this.closed) throw new DaosError('NO_HDL', `container ${this.label ?? this.uuid} was closed`);
  }

  /** Without a wish for another kind of redundancy, arrays would get erasure code: replicas are faster, and small writes take less space. */
  private hintsOf({ hints = 0 }: ObjectCreateOptions): number {
    const isChosen = (hints & REDUNDANCY_HINTS) !== 0 || this.dc.redundancyFactor === 0;
    return isChosen ? hints : hints | ClassHint.REDUNDANCY_REPLICATION;
  }

  private named(): ContainerNames {
    this.check();
    return (this.knownNames ??= new ContainerNames(this));
  }

  private defaultMode(): 'ro' | 'rw' {
    return this.writable ? 'rw' : 'ro';
  }

  /** An id that no other object of the container has. */
  private async newUserOid(): Promise<ObjectId> {
    this.check();
    while (this.oids?.handle !== this.dc.handle || this.oids.left === 0) {
      await (this.allocating ??= this.allocateRange().finally(() => (this.allocating = undefined)));
    }
    const { oids } = this;
    oids.left--;
    // The ID may be stored only after a restore that this client has not noticed yet. Random bits keep it apart from a reallocated one.
    return { hi: this.dc.reconnect ? BigInt(`0x${oids.handle.slice(0, 8)}`) : 0n, lo: oids.next++ };
  }

  private async allocateRange(): Promise<void> {
    const { handle } = this.dc;
    this.oids = { handle, next: await this.allocOids(OID_RANGE), left: OID_RANGE };
  }
}

function txOptionsOf<T extends TxOptions>(options: T): T & { sessionFlags?: number } {
  return options.session ? Object.assign({}, options, { sessionFlags: sessionFlagsOf(options) }) : options;
}

function noTable(epoch: Epoch): DaosError {
  return new DaosError('NONEXIST', `snapshot ${epoch} has no object ID table; create one with oitCreate`);
}

function classIdOf(name: string): number {
  const found = objectClassParse(name);
  if (found) return found.id;
  const examples = objectClassList()
    .slice(0, 8)
    .map((known) => known.name)
    .join(', ');
  throw new DaosError('INVAL', `unknown object class "${name}"; valid classes include ${examples}`);
}
