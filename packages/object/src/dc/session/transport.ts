import { targetTag, type RpcCaller, type RpcDef } from '@daos/cart';
import { DaosError, Retry, isDaosError, objectIdClass, uuidGenerate, type Epoch, type ObjectId, type Uuid } from '@daos/common';
import { isExcluded } from '@daos/common/internal';
import type { DcCont } from '@daos/container/dc';
import { systemClock } from '@daos/gurt';
import type { ShardPlace } from '@daos/placement';

import { BOUND_DKEY, NO_BOUND, boundFor, isBounded } from '../../bound.js';
import {
  OBJ_ACQUIRE,
  OBJ_CLIENT_ENDED,
  OBJ_GRANT,
  OBJ_SESSION,
  ObjFlag,
  SESSION_VALID_MS,
  type ObjAnswer,
  type ObjHead,
  type SessionAcquire,
  type SessionPoll,
  type SessionPolled,
  type ShardAcquired,
} from '../../rpc.js';
import { clientIdOf, requestHead } from '../head.js';
import { DcObject } from '../object.js';
import { perEngine } from '../per_engine.js';
import { isReadable } from '../replicas.js';
import { LeaseSession, type LeasePlace, type SessionTransport } from './lease_session.js';

/** Beyond the time for which a target may hold the request. Whoever waits for it goes on without a lease. */
const REPLY_TIMEOUT_MS = 3000;
const TARGETS_PER_RANK_MAX = 1 << 16;
const NO_OBJECT = { hi: 0n, lo: 0n };

/** Opens a lease session on a container handle. It contacts a target when it first needs it. `akey`: the array whose end `acquire` reports. */
export function dcSessionOpen(cont: DcCont, akey: Uint8Array): LeaseSession {
  return new LeaseSession(systemClock, new CartTransport(cont, akey, clientIdOf(cont)));
}

/** As `dcSessionOpen`, under an identity of its own: this client's modifications recall its leases, however late they arrive. */
export function dcReaderSessionOpen(cont: DcCont, akey: Uint8Array): LeaseSession {
  return new LeaseSession(systemClock, new CartTransport(cont, akey, uuidGenerate()));
}

class CartTransport implements SessionTransport {
  constructor(
    private readonly cont: DcCont,
    private readonly akey: Uint8Array,
    readonly client: Uuid,
  ) {}

  get mapVersion(): number {
    return this.cont.pool.map.version;
  }

  get handle(): Uuid {
    return this.cont.handle;
  }

  now(): Epoch {
    return this.cont.pool.system.hlc.get();
  }

  boundFor(oid: ObjectId, chunk: bigint): bigint {
    return isBounded(this.cont.uuid, oid) ? boundFor(chunk, objectIdClass(oid).groupCount) : NO_BOUND;
  }

  placesOf(oid: ObjectId, dkey: Uint8Array | undefined, bound?: bigint): LeasePlace[] {
    const obj = new DcObject(this.cont, oid, false);
    const places: LeasePlace[] = [];
    for (const group of dkey ? [obj.groupOf(dkey)] : obj.groupsWithin(bound)) {
      const shards = obj.placesOf(group).filter(({ shard, rank }) => shard >= 0 && rank >= 0);
      if (!shards.some(isReadable)) return [];
      for (const place of shards) {
        const target = sessionTargetOf(place);
        places.push({
          target,
          shard: place.shard,
          group,
          isWhole: !obj.erasure && isReadable(place),
          hasBound: hasBound(obj, group, place),
        });
      }
    }
    return places;
  }

  isExcluded(id: number): boolean {
    const { rank, target } = placeOf(id);
    const found = this.cont.pool.map.targetOf(rank, target);
    return !found || isExcluded(found);
  }

  poll(target: number, since: Epoch, request: SessionPoll): Promise<SessionPolled> {
    return this.call(target, OBJ_SESSION, since, request.waitMs, (head) => ({ head, ...request }));
  }

  async acquire(target: number, request: Omit<SessionAcquire, 'akey'>, insists = false): Promise<readonly ShardAcquired[]> {
    const make = (head: ObjHead) => ({ head: insists ? { ...head, flags: ObjFlag.INSISTS } : head, akey: this.akey, ...request });
    // A request for many objects is a batch already.
    const via = request.objects.length === 1 ? perEngine(this.cont) : undefined;
    return (await this.call(target, OBJ_ACQUIRE, 0n, 0, make, via)).objects;
  }

  async grant(target: number, wantedBytes: number, owedBytes: number): Promise<number> {
    return (await this.call(target, OBJ_GRANT, 0n, 0, (head) => ({ head, wantedBytes, owedBytes }))).bytes;
  }

  async hasEnded(target: number, client: Uuid): Promise<boolean> {
    return (await this.call(target, OBJ_CLIENT_ENDED, 0n, SESSION_VALID_MS, (head) => ({ head, client }))).hasEnded;
  }

  /** One attempt. After a failure, it repairs what the next one needs: the pool map, the addresses or the handle. */
  private async call<Req, Rep extends ObjAnswer>(
    id: number,
    rpc: RpcDef<Req, Rep>,
    dtiHlc: Epoch,
    waitMs: number,
    make: (head: ObjHead) => Req,
    via: RpcCaller = this.cont.pool.system.cart,
  ): Promise<Rep> {
    const { cont } = this;
    const { pool } = cont;
    const { rank, target } = placeOf(id);
    const head = requestHead(cont, this.client, NO_OBJECT, this.mapVersion, { shard: 0, flags: 0, apiFlags: 0, dtiHlc });
    try {
      const { output } = await via.call({ rank, tag: targetTag(target) }, rpc, make(head), {
        timeoutMs: waitMs + REPLY_TIMEOUT_MS,
      });
      if (output.mapVersion > pool.mapVersion) pool.noteMapVersion(output.mapVersion);
      return output;
    } catch (error) {
      if (isDaosError(error, 'NO_HDL')) void cont.reconnect?.(head.handle).catch(() => undefined);
      if (Retry.isMisaddressed(error)) void pool.system.refreshRanks?.();
      if (Retry.needsMapRefresh(error)) {
        const refreshed = pool.refreshMap({ timeoutMs: REPLY_TIMEOUT_MS }).catch(() => undefined);
        if (isDaosError(error, 'STALE')) await refreshed;
      }
      if (this.isExcluded(id)) throw new DaosError('EXCLUDED', `target ${target} of rank ${rank} is excluded`, { cause: error });
      throw error;
    }
  }
}

function hasBound(obj: DcObject, group: number, place: ShardPlace): boolean {
  if (!obj.isBounded || group !== obj.groupOf(BOUND_DKEY) || !isReadable(place)) return false;
  const { erasure } = obj;
  return !erasure || erasure.membersOf(BOUND_DKEY, [0, ...erasure.parityCells]).includes(erasure.memberAt(place));
}

/** The number by which a session knows a target. */
export function sessionTargetOf({ rank, target }: ShardPlace): number {
  return rank * TARGETS_PER_RANK_MAX + target;
}

function placeOf(id: number): { readonly rank: number; readonly target: number } {
  return { rank: Math.floor(id / TARGETS_PER_RANK_MAX), target: id % TARGETS_PER_RANK_MAX };
}
