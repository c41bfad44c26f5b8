import { targetTag, type RpcDef, type RpcRequest, type RpcReply } from '@daos/cart';
import { RELAYED_CALLS_MIN } from '@daos/cart/internal';
import { DaosError, EPOCH_MAX, isDaosError, type Epoch, type UnitOid } from '@daos/common';
import type { DtxOrder, DtxParticipant, DtxPlace } from '@daos/dtx/ds';
import { COSTLY_ASSERTS, assert } from '@daos/gurt';
import type { DtxHandle, DtxId, VosObjects } from '@daos/vos';

import { ObjFlag, type ObjAnswer, type ObjHead, type ObjIod, type HeadIn } from '../rpc.js';
import { oldWriterRefusal, staleBoundRefusal } from './bound.js';
import type { ModifiedPart } from './lease/grants.js';
import { makeInOrder } from './make_in_order.js';
import { unnamed } from './participant_lists.js';
import type { ObjTarget } from './target.js';

/** What all requests have in common that modify objects. */
export interface WriteIn extends HeadIn {
  /** Triples (rank, target, shard), the leader first. Without them only the target writes that got the request. */
  readonly participants?: readonly number[];
}

/** What the leader sends to another participant. */
export interface WriteMessage<Req> {
  readonly input: Req;
  readonly data: readonly Uint8Array[];
}

/** A request that was admitted and checked, as a transaction. */
export interface WriteTask<Req> {
  /** Does this target's part, which is resolved (`tx/resolve.ts`). It may be asked to do so again, at another epoch. */
  make(dtx: DtxHandle): Promise<void>;
  /** What it changes on this target. */
  readonly modifies: readonly ModifiedPart[];
  /** What it has read on this target. */
  readonly reads?: readonly ModifiedPart[];
  /** The open container. */
  readonly container: Pick<VosObjects, 'dtxMarkCommittable' | 'readIsDurable' | 'mayBePunchedSince'>;
  /** The shard of its first operation on this target. */
  readonly unit?: UnitOid;
  /** What another participant has to do. */
  messageFor(to: DtxParticipant): WriteMessage<Req>;
  /** The reply, once this target has done its part at an epoch. */
  answer(epoch: Epoch): RpcReply<ObjAnswer>;
  /** It may have read something, and write in several groups. */
  readonly isWide?: boolean;
  /** Steps on this target, 1 unless given; 0 in a transaction that only reads. */
  readonly modificationCount?: number;
  /** Of its values; the request's data, unless given. */
  readonly bytes?: number;
  /** Charges it to the quota of its container, if any, or returns its failure. */
  charge?(): Promise<never> | undefined;
}

/** A request to modify objects, as the target sees it that got it. */
export interface ObjWrite<Req extends WriteIn> {
  readonly request: RpcRequest<Req>;
  /** Whom the request names, the leader first. */
  readonly participants: readonly DtxParticipant[];
  readonly isLeader: boolean;
  /** Shards of the object that this target holds: two of a group, when the pool has too few others. */
  readonly shards: readonly number[];
  /** Answers when this target has done its part. At the leader it counts then. */
  run(task: WriteTask<Req>): Promise<RpcReply<ObjAnswer>>;
}

/** Clients wait longer for an answer: the leader has time left to tell them who is missing. */
const SEND_TIMEOUT_MS = 10_000;

/** A modification that a client has sent to this target, which leads it. */
export class LeaderWrite<Req extends WriteIn> implements ObjWrite<Req> {
  readonly isLeader = true;
  readonly participants: readonly DtxParticipant[];
  readonly shards: readonly number[];

  /** `rpc`: what others get. DER_PROTO when the request does not name this target first. */
  constructor(
    private readonly target: ObjTarget,
    readonly request: RpcRequest<Req>,
    private readonly rpc?: RpcDef<Req, ObjAnswer>,
  ) {
    const {
      engine: { rank },
      target: index,
    } = target.xs;
    const {
      head: { shard, epoch, flags },
      participants,
    } = request.input;
    if (epoch !== 0n && epoch !== EPOCH_MAX && (flags & (ObjFlag.NOT_AFTER | ObjFlag.KEEPS_BOUNDS)) === 0) {
      throw new DaosError('NOSYS', 'the epoch of a modification must be chosen by its leader');
    }
    if (participants) {
      const list = target.lists.of(participants);
      const [first] = list.participants;
      if (first?.rank !== rank || first.target !== index) throw unnamed();
      this.participants = list.participants;
      this.shards = list.shards;
    } else {
      this.participants = [{ rank, target: index, shard }];
      this.shards = [shard];
    }
  }

  run(task: WriteTask<Req>): Promise<RpcReply<ObjAnswer>> {
    const { sessions } = this.target;
    const { head } = this.request.input;
    if (!sessions.concerns(head)) return this.lead(task);
    return sessions.admitWrite(head, task.modifies, task.reads ?? [], () => this.lead(task));
  }

  private async lead(task: WriteTask<Req>): Promise<RpcReply<ObjAnswer>> {
    const { target, request } = this;
    const { head } = request.input;
    const id = idOf(head);
    let epoch: Epoch;
    try {
      epoch = await this.transact(id, task);
    } catch (error) {
      target.trouble.failed(head.pool, error);
      // that something exists, or does not, is an answer like that of a read
      const durable = isDaosError(error, 'EXIST', 'NONEXIST') ? task.container.readIsDurable() : undefined;
      if (!durable) throw target.space.reported(request, error);
      await durable;
      throw error;
    }
    return task.answer(epoch);
  }

  private async transact(id: DtxId, task: WriteTask<Req>): Promise<Epoch> {
    const { target, request } = this;
    const { head } = request.input;
    const isResent = (head.flags & ObjFlag.RESEND) !== 0;
    let triedAt: Epoch = 0n;
    const phase = target.writes.begin();
    try {
      const epoch = await target.dtx.lead({
        id,
        place: placeOf(head),
        participants: this.participants,
        version: head.mapVersion,
        isResent,
        isWide: task.isWide ?? false,
        isResolved: true,
        modificationCount: task.modificationCount ?? 1,
        make: (dtx) => {
          assert(dtx.epoch > triedAt, 'the leader gives each try a later epoch');
          if (triedAt > 0n) target.metrics.restarted(head.pool);
          triedAt = dtx.epoch;
          if ((head.flags & ObjFlag.NOT_AFTER) !== 0 && dtx.epoch > head.epoch) return Promise.reject(tooLate(head));
          return (
            target.cancellations.refusal(request) ??
            target.sessions.fence(head) ??
            oldWriterRefusal(head, task.modifies) ??
            staleBoundRefusal(head, task, dtx.epoch) ??
            target.leases.refusal(head, task.modifies, dtx.epoch) ??
            target.space.refusal(request, task.bytes) ??
            task.charge?.() ??
            task.make(dtx)
          );
        },
        shard: task.container,
        send: (to, order) => this.send(to, order, task.messageFor(to)),
      });
      assert(triedAt > 0n || isResent, 'only a resend is acknowledged without being executed');
      return epoch;
    } finally {
      target.writes.end(phase);
    }
  }

  private async send(to: DtxParticipant, order: DtxOrder, { input, data }: WriteMessage<Req>): Promise<void> {
    const { request, rpc, target } = this;
    if (!rpc) throw new DaosError('PROTO', 'a modification of one target has another participant');
    const timeoutMs = Math.min(SEND_TIMEOUT_MS, request.timeLeftMs());
    const ordered = Object.assign({}, input, { head: orderedHead(input.head, to, order) });
    if (COSTLY_ASSERTS) assert(!hasConditions(ordered), 'only the leader evaluates conditions');
    const isWidePunch = (input.head.flags & ObjFlag.REMOVES) !== 0 && this.participants.length > RELAYED_CALLS_MIN;
    const via = isWidePunch && !order.isResent && to.rank !== target.xs.engine.rank ? target.perEngine : target.xs.cart;
    await via.call({ rank: to.rank, tag: targetTag(to.target) }, rpc, ordered, { timeoutMs, data });
  }
}

function hasConditions({ head, iods = [] }: WriteIn & { readonly iods?: readonly ObjIod[] }): boolean {
  return head.apiFlags !== 0 || iods.some(({ flags }) => flags !== 0);
}

function tooLate({ epoch }: ObjHead): DaosError {
  return new DaosError('EP_RO', `the leases of a modification expired at epoch ${epoch}`);
}

/** The head of a request as its leader sends it on. The leader has judged the conditions. */
function orderedHead(head: ObjHead, { shard }: DtxParticipant, { epoch, isResent }: DtxOrder): ObjHead {
  const { pool, handle, container, mapVersion, dtiClient, dtiHlc, oid, layoutVersion, enqueueId } = head;
  const flags = isResent ? head.flags | ObjFlag.RESEND : head.flags & ~ObjFlag.RESEND;
  return { pool, handle, container, mapVersion, flags, dtiClient, dtiHlc, oid, shard, layoutVersion, epoch, apiFlags: 0, enqueueId };
}

/** A part of a modification that another target leads. */
export class FollowerWrite<Req extends WriteIn> implements ObjWrite<Req> {
  readonly isLeader = false;
  readonly participants: readonly DtxParticipant[];
  readonly shards: readonly number[];

  /** DER_PROTO unless it comes from the leader. */
  constructor(
    private readonly target: ObjTarget,
    readonly request: RpcRequest<Req>,
  ) {
    const { participants, shards } = target.lists.of(request.input.participants ?? []);
    if (participants[0]?.rank !== request.srcRank) throw unnamed();
    this.participants = participants;
    this.shards = shards;
  }

  run(task: WriteTask<Req>): Promise<RpcReply<ObjAnswer>> {
    const { sessions } = this.target;
    const { head } = this.request.input;
    if (!sessions.concerns(head)) return this.prepare(task);
    return sessions.admitWrite(head, task.modifies, task.reads ?? [], () => this.prepare(task));
  }

  private async prepare(task: WriteTask<Req>): Promise<RpcReply<ObjAnswer>> {
    const { modifies, isWide = false, modificationCount = 1, bytes } = task;
    const {
      participants,
      request: {
        input: { head },
      },
    } = this;
    const { epoch, flags, mapVersion: version } = head;
    const isResent = (flags & ObjFlag.RESEND) !== 0;
    const { writes, dtx, leases, sessions, space } = this.target;
    const id = idOf(head);
    // its leader may be gone before it is made: a rebuild that reads this target has to wait for it all the same
    const phase = writes.begin();
    try {
      await dtx.prepare({
        id,
        place: placeOf(head),
        participants,
        version,
        epoch,
        isResent,
        isWide,
        isResolved: true,
        modificationCount,
        make: (handle) =>
          sessions.fence(head) ??
          oldWriterRefusal(head, modifies) ??
          leases.refusal(head, modifies, epoch) ??
          space.refusal(this.request, bytes) ??
          task.charge?.() ??
          task.make(handle),
      });
    } catch (error) {
      this.target.trouble.failed(head.pool, error);
      throw space.reported(this.request, error);
    } finally {
      writes.end(phase);
    }
    return task.answer(epoch);
  }
}

/** Throws DER_INVAL for an id that is none. */
function idOf({ dtiClient, dtiHlc }: ObjHead): DtxId {
  if (dtiHlc === 0n) throw new DaosError('INVAL', 'a modification of an object needs an id');
  return { uuid: dtiClient, hlc: dtiHlc };
}

function placeOf({ pool, container }: ObjHead): DtxPlace {
  return { pool, container };
}

/**
 * Makes the same modification in each of the shards that this target holds. Only `unit`, which the request names, gets the conditions:
 * another shard may be the destination of a rebuild, and lack the key or have a stale one.
 */
export function inAllShards(
  shards: readonly number[],
  unit: UnitOid,
  conditions: number,
  dtx: DtxHandle,
  makeIn: (oid: UnitOid, conditions: number) => Promise<void>,
): Promise<void> {
  if (shards.length <= 1) return makeIn(unit, conditions);
  return makeInOrder(dtx, shards, (shard) => makeIn({ ...unit, shard }, shard === unit.shard ? conditions : 0));
}
