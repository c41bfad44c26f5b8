import type { RpcDef, RpcReply, RpcRequest } from '@daos/cart';
import { RelayCaller } from '@daos/cart/internal';
import { dsContHandleLookup, dsContReclaimFor, type DsContHandle } from '@daos/container/ds';
import { generationRefusal, rewriteRefusal } from '@daos/container/internal';
import { DaosError, EPOCH_MAX, isDaosError, objectIdIsNil, objectIdToString, type Epoch, type UnitOid } from '@daos/common';
import { TlsTag, tlsKey, type RequestClass, type Xstream } from '@daos/engine';
import { dsDtx, type Dtx } from '@daos/dtx/ds';
import { RateLimit, type Maybe } from '@daos/gurt';
import { DtxHandle, type KeyFlavours } from '@daos/vos';

import { checkGroupOfRead } from './bound.js';
import { checkKnowsLayouts } from './earlier_clients.js';
import { keyFlavours } from '../key_flavours.js';
import { LeaseLevel, ObjFlag, type ObjAnswer, type ObjHead, type HeadIn } from '../rpc.js';
import { OBJ_RELAY } from '../rpc/relay.js';
import { Cancellations, type HeadRequest } from './faults/cancellations.js';
import { WriteTrouble } from './faults/write_trouble.js';
import { TargetLeases } from './lease/target_leases.js';
import { ObjMetrics, type OpMeter } from './metrics.js';
import { ParticipantLists } from './participant_lists.js';
import { isUndecidedHere, readPatiently } from './read_patience.js';
import { Salvage } from './salvage.js';
import { admit } from './session/admission.js';
import { TargetSessions } from './session/target_sessions.js';
import { ShardClosings } from './shard_closings.js';
import { SpaceWait } from './space_wait.js';
import { Deposits } from './tx/deposits.js';
import { WriteFence } from './write_fence.js';

/** Finds the open container of a request on this target. */
export type HandleLookup = typeof dsContHandleLookup;

const CORRUPTION_LOG_INTERVAL_MS = 60_000;
/** 2 ms: the difference of two clocks is exact up to the steps of each. */
const CLOCK_STEPS = 32_000_000n;

/** A read as it came in. */
export type ReadRequest = Pick<RpcRequest<{ readonly head: ObjHead; readonly dkey?: Uint8Array | null | undefined }>, 'input' | 'hlc'>;

type Reading<T> = RpcReply<T> | Promise<RpcReply<T>>;
type Read<Q, T> = (admitted: AdmittedRead, request: Q, target: ObjTarget) => Reading<T>;

/** Serves a request on a target. A read that waits for nothing returns its reply directly. */
export type ObjHandler<Req, Rep> = (target: ObjTarget, request: RpcRequest<Req>) => Maybe<RpcReply<Rep>>;

/** What is done for the requests of an RPC besides serving them. */
export interface Serving<Req extends HeadIn, Rep> {
  readonly meter?: OpMeter<Req>;
  readonly requestClass?: RequestClass<Req, Rep> | undefined;
  readonly isHeartbeat?: boolean;
}

export const OBJ_TARGET = tlsKey<ObjTarget>('obj.target', TlsTag.TGT);

/** The object service's state in one target's xstream. */
export class ObjTarget {
  readonly metrics: ObjMetrics;
  readonly writes = new WriteFence();
  readonly trouble = new WriteTrouble();
  readonly cancellations = new Cancellations();
  readonly deposits = new Deposits();
  readonly closings = new ShardClosings();
  readonly lists: ParticipantLists;
  readonly leases: TargetLeases;
  readonly sessions: TargetSessions;
  readonly space: SpaceWait;
  /** For the prepare requests of a wide punch. */
  readonly perEngine: RelayCaller;
  /** Log lines about corrupted data, by object: readers may meet it again and again. */
  readonly corruptions = new RateLimit(CORRUPTION_LOG_INTERVAL_MS);
  /** Called for the dkey of a fetch that has met a checksum error. */
  onSuspect: ((head: ObjHead, dkey: Uint8Array) => void) | undefined;
  private readonly salvage: Salvage;
  private ownDtx: Dtx | undefined;

  constructor(
    readonly xs: Xstream,
    private readonly lookup: HandleLookup = dsContHandleLookup,
  ) {
    this.metrics = new ObjMetrics(xs.target);
    this.lists = new ParticipantLists(xs);
    this.leases = new TargetLeases(xs.hlc);
    this.sessions = new TargetSessions({
      now: () => xs.hlc.get(),
      lookup: (pool, handle) => lookup(xs, pool, handle),
      writesSettled: () => this.writes.settled(),
    });
    this.space = new SpaceWait({ now: () => xs.hlc.get(), reclaimFor: (pool, tier) => dsContReclaimFor(xs, pool, tier) });
    this.perEngine = new RelayCaller(xs.cart, OBJ_RELAY, { areIdempotent: false });
    this.salvage = new Salvage(xs);
  }

  /** The transactions of this target, looked up once. */
  get dtx(): Dtx {
    return (this.ownDtx ??= dsDtx(this.xs));
  }

  /** Registers the handler of requests that name a container handle. */
  serve<Req extends HeadIn, Rep>(
    rpc: RpcDef<Req, Rep>,
    handler: ObjHandler<NoInfer<Req>, NoInfer<Rep>>,
    { meter, requestClass, isHeartbeat }: Serving<NoInfer<Req>, NoInfer<Rep>> = {},
  ): void {
    const later = async (request: RpcRequest<Req>, coming: Promise<RpcReply<Rep>>, startMs: number, closings: number) => {
      let reply: RpcReply<Rep>;
      try {
        reply = await coming;
      } catch (error) {
        meter?.failed(request, error);
        throw this.closings.errorFor(error, closings);
      }
      meter?.succeeded(request, reply, startMs);
      return reply;
    };
    const served = (request: RpcRequest<Req>): Maybe<RpcReply<Rep>> => {
      const closings = this.closings.count;
      const startMs = meter?.began(request) ?? 0;
      let reply: Maybe<RpcReply<Rep>>;
      try {
        reply = handler(this, request);
      } catch (error) {
        meter?.failed(request, error);
        throw error;
      }
      if (reply instanceof Promise) return later(request, reply, startMs, closings);
      meter?.succeeded(request, reply, startMs);
      return reply;
    };
    this.xs.handle(rpc, served, requestClass, isHeartbeat);
  }

  /**
   * Admits a read and runs it: at once when the handle is known on this target, after asking the container service
   * otherwise. It reads at its own epoch, or at one of now; in a transaction it waits for others that are in its way. The reply comes when
   * what it rests on is durable. What `check` throws.
   */
  read<Q extends ReadRequest, T>(request: Q, run: Read<Q, T>): Reading<T> {
    const found = this.handleFor(request.input.head, true);
    if (found instanceof Promise) return found.then((handle) => this.afterRecall(handle, request, run));
    return this.afterRecall(found, request, run);
  }

  /** If the read has met an undecided transaction, its commit may be waiting in a batch. */
  readFailed({ pool, container }: Pick<ObjHead, 'pool' | 'container'>, error: unknown): void {
    if (isDaosError(error, 'INPROGRESS')) this.dtx.requestCommits({ pool, container });
  }

  /** Runs a read once no other client holds an exclusive lease on what it reads. No lease concerns a read of the past. */
  private afterRecall<Q extends ReadRequest, T>(handle: DsContHandle, request: Q, run: Read<Q, T>): Reading<T> {
    const { head, dkey } = request.input;
    const admitted = this.readable(handle, request);
    const sessions = this.sessions.find(head.container);
    if (!sessions || admitted.dtx?.isOfPast || (head.flags & ObjFlag.OF_PAST) !== 0) return this.runRead(admitted, request, run);
    const key = { oid: head.oid, dkey: dkey ?? undefined };
    return admit(sessions, sessions.table, head, [{ key, keep: LeaseLevel.SHARED }], () => {
      if (!sessions.table.wasJustReturned(key)) return this.runRead(admitted, request, run);
      const renewed = this.readable(handle, request);
      const { unit: oid, flavours, epoch, dtx } = renewed;
      // The holder's changes may have been acknowledged before this transaction began, although their epoch is later.
      if (dtx && handle.container.queryKey({ oid, flavours, epoch: this.xs.hlc.get(), flags: 0 }).maxWrite > epoch) {
        throw new DaosError('TX_RESTART', 'another client has just stored its buffered changes of the object');
      }
      return this.runRead(renewed, request, run);
    }) as Reading<T>;
  }

  private runRead<Q extends ReadRequest, T>(admitted: AdmittedRead, request: Q, run: Read<Q, T>): Reading<T> {
    return readPatiently(() => this.readOnce(admitted, request, run), admitted.dtx ? undefined : isUndecidedHere);
  }

  /** The reply or the error comes when what it rests on is durable: that may have been written a moment ago. */
  private readOnce<Q extends ReadRequest, T>(admitted: AdmittedRead, request: Q, run: Read<Q, T>): Reading<T> {
    const { head, dkey } = request.input;
    const { handle, unit, flavours } = admitted;
    let reading: Reading<T>;
    try {
      reading = run(admitted, request, this);
    } catch (error) {
      this.readFailed(head, error);
      const durable = handle.container.readIsDurable(unit, flavours, dkey ?? undefined);
      if (!durable) throw error;
      return durable.then(() => {
        throw error;
      });
    }
    if (reading instanceof Promise) reading.catch((error: unknown) => this.readFailed(head, error));
    const durable = handle.container.readIsDurable(unit, flavours, dkey ?? undefined);
    return durable ? replyAfter(reading, durable) : reading;
  }

  /** Admits a modification. What `check` throws, and DER_NO_PERM while nothing is written to the pool. */
  admitWrite(head: ObjHead): Admitted | Promise<Admitted> {
    const found = this.handleFor(head, false);
    return found instanceof Promise ? found.then((handle) => this.writable(handle, head)) : this.writable(found, head);
  }

  /** The handle of a request that accesses no data, and so needs no lease. DER_NO_HDL. */
  handleOf({ pool, handle }: ObjHead): DsContHandle | Promise<DsContHandle> {
    return this.lookup(this.xs, pool, handle);
  }

  /** Serves OBJ_CANCEL. */
  async cancel(request: HeadRequest): Promise<void> {
    await this.handleOf(request.input.head);
    this.cancellations.add(request);
  }

  /** Admits a transaction that modifies nothing anywhere. What `check` throws. */
  async admitChecks(head: ObjHead): Promise<Admitted> {
    const handle = await this.handleFor(head, false);
    this.check(handle, head, handle.canRead, 'reading');
    return { handle, ...objectOf(head, head) };
  }

  /** The request's handle, with all that admission needs to know. Synchronous unless the container service has to be queried. */
  private handleFor(head: ObjHead, isRead: boolean): DsContHandle | Promise<DsContHandle> {
    const found = this.lookup(this.xs, head.pool, head.handle);
    if (!(found instanceof Promise)) return this.prepare(found, head, isRead);
    return found.then(
      (handle) => this.prepare(handle, head, isRead),
      (error: unknown) => {
        if (!isDaosError(error, 'NONEXIST')) throw error;
        // clients take DER_NONEXIST for a missing key; with this error they try other shards
        throw new DaosError('DATA_LOSS', `target ${this.xs.target} cannot serve pool ${head.pool}: ${error.detail}`, { cause: error });
      },
    );
  }

  private prepare(handle: DsContHandle, head: ObjHead, isRead: boolean): DsContHandle | Promise<DsContHandle> {
    const preparing = handle.prepare?.(head.mapVersion, isRead ? pastEpochOf(head) : undefined, !isRead);
    return preparing || handle.uncleanSince !== undefined ? this.prepareSlowly(handle, head, isRead, preparing) : handle;
  }

  private async prepareSlowly(handle: DsContHandle, head: ObjHead, isRead: boolean, preparing?: Promise<void>): Promise<DsContHandle> {
    await preparing;
    const { uncleanSince, isRefused } = handle;
    // a commit names no object: what the transaction depends on was checked when it was read
    const isCommit = !isRead && objectIdIsNil(head.oid);
    if (uncleanSince !== undefined && !isRefused && !isCommit) await this.salvage.check(handle, head, uncleanSince);
    return handle;
  }

  private readable(handle: DsContHandle, { input: { head, dkey }, hlc: sentAt }: ReadRequest): AdmittedRead {
    this.check(handle, head, handle.canRead, 'reading');
    if (dkey) checkGroupOfRead(head, dkey);
    const isOpen = head.epoch === 0n || head.epoch === EPOCH_MAX;
    const stable = handle.frozenBy?.stable;
    const past = stable && (isOpen || head.epoch >= stable) ? stable : pastEpochOf(head);
    if (past !== undefined && past !== stable) handle.checkEpoch?.(past);
    const epoch = past ?? (isOpen ? this.xs.hlc.get() : head.epoch);
    const { dtiClient: uuid, dtiHlc: hlc } = head;
    const { flavours, unit } = objectOf(head, head);
    if (past !== undefined) return { handle, flavours, unit, epoch, dtx: new DtxHandle({ epoch, isOfPast: true, modificationCount: 0 }) };
    if (hlc === 0n) return { handle, flavours, unit, epoch };
    const isOfPast = (head.flags & ObjFlag.OF_PAST) !== 0;
    // another target has chosen the epoch: by this one's clock, something that was written here before the transaction began may be newer
    const epochBound = isOpen || isOfPast ? epoch : this.xs.hlc.get() - (sentAt - hlc) + CLOCK_STEPS;
    return {
      handle,
      flavours,
      unit,
      epoch,
      dtx: new DtxHandle({ id: { uuid, hlc }, epoch, epochBound, isOfPast, modificationCount: 0, isLeader: false }),
    };
  }

  private writable(handle: DsContHandle, head: ObjHead): Admitted {
    this.check(handle, head, handle.canWrite, 'writing');
    if (handle.standing === 'readOnly') {
      throw generationRefusal(head.container, handle.standing, (head.flags & (ObjFlag.IN_SESSION | ObjFlag.LEASED)) !== 0);
    }
    if (handle.frozenBy) throw rewriteRefusal(head.container, handle.frozenBy);
    if (handle.isPoolReadOnly) {
      throw new DaosError('NO_PERM', `pool ${head.pool} does not accept writes while it has the property reintegration:no_data_sync`);
    }
    const { flavours, unit } = objectOf(head, head);
    return { handle, flavours, unit };
  }

  /**
   * DER_NO_HDL for an unknown handle, DER_NONEXIST when it belongs to another container, DER_STALE when the sender's
   * pool map is older than this target's, DER_NO_PERM without the capability, DER_RF when the container may have lost data.
   */
  private check(handle: DsContHandle, head: ObjHead, isAllowed: boolean, what: string): void {
    if (handle.containerUuid !== head.container) {
      throw new DaosError('NONEXIST', `handle ${head.handle} does not belong to container ${head.container}`);
    }
    if (handle.standing === 'replaceable') throw generationRefusal(head.container, handle.standing);
    if (head.mapVersion < handle.poolMapVersion) {
      throw new DaosError('STALE', `stale pool map version ${head.mapVersion}: this target has ${handle.poolMapVersion}`);
    }
    if (handle.novelty && head.mapVersion === handle.poolMapVersion) checkKnowsLayouts(handle.novelty, head, what === 'writing');
    if (!isAllowed) throw new DaosError('NO_PERM', `container ${head.container} is not open for ${what}`);
    if (handle.isRefused) {
      throw new DaosError(
        'RF',
        `container ${head.container} may have lost data; its owner must mark it healthy (daos container set-prop POOL CONTAINER ` +
          'status:healthy), after which the lost objects read as absent',
      );
    }
  }
}

/**
 * The epoch of a read that depends on retained history; undefined for a read of the present. VOS checks the epochs of transactions
 * itself, and a fetch with OF_THIS_EPOCH fails unless it finds exactly the records that it names.
 */
function pastEpochOf({ epoch, dtiHlc, flags }: ObjHead): Epoch | undefined {
  return epoch === 0n || epoch === EPOCH_MAX || dtiHlc !== 0n || (flags & ObjFlag.OF_THIS_EPOCH) !== 0 ? undefined : epoch;
}

async function replyAfter<T>(reading: Reading<T>, durable: Promise<void>): Promise<RpcReply<T>> {
  const [reply, outcome] = await Promise.allSettled([reading, durable]);
  if (reply.status === 'rejected') throw reply.reason;
  if (outcome.status === 'fulfilled') return reply.value;
  // what was lent for it is given back
  reply.value.onSent?.();
  throw outcome.reason;
}

/** An object as VOS is asked for it. */
export interface ObjPart {
  readonly flavours: KeyFlavours;
  readonly unit: UnitOid;
}

/** A shard of an object. DER_INVAL for an object id of unknown type. */
export function objectOf({ oid, shard }: Pick<ObjHead, 'oid' | 'shard'>, { layoutVersion }: Pick<ObjHead, 'layoutVersion'>): ObjPart {
  const flavours = keyFlavours(oid);
  if (!flavours) throw new DaosError('INVAL', `object ${objectIdToString(oid)} has an unknown type`);
  return { flavours, unit: { oid, shard, layoutVersion } };
}

/** A request that passed admission. */
export interface Admitted extends ObjPart {
  readonly handle: DsContHandle;
}

export interface AdmittedRead extends Admitted {
  readonly epoch: Epoch;
  /** Of a read that waits for undecided transactions: one in a transaction, or of the past. */
  readonly dtx?: DtxHandle;
}

export function answerOf({ handle }: Admitted, epoch: Epoch): ObjAnswer {
  return { mapVersion: handle.poolMapVersion, epoch, enqueueId: 0 };
}

/** Throws DER_INVAL for a key that an object of this type cannot have. */
export function checkKey(key: Uint8Array, flavour: KeyFlavours['dkey'], what: 'dkey' | 'akey'): void {
  if (key.length === 0) throw new DaosError('INVAL', `empty ${what}`);
  if (flavour === 'uint64' && key.length !== 8) {
    throw new DaosError('INVAL', `an integer ${what} must be 8 bytes, got ${key.length}`);
  }
  if (flavour === 'lexical' && key.length > LEXICAL_KEY_MAX) {
    throw new DaosError('KEY2BIG', `a lexical ${what} must be at most ${LEXICAL_KEY_MAX} bytes, got ${key.length}`);
  }
}

const LEXICAL_KEY_MAX = 100;
