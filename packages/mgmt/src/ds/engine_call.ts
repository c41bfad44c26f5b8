import { DaosError } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import { DEAD_RANKS, type Xstream } from '@daos/engine';
import { CartCtlReq, CartCtlResp } from '@daos/proto/ctl/cart_ctl';
import { SetLogMasksReq, SetLogMasksResp } from '@daos/proto/ctl/server';
import { PoolCreateReq, PoolCreateResp } from '@daos/proto/mgmt/pool';
import {
  DaosResp,
  GetGroupStatusReq,
  GetGroupStatusResp,
  GroupUpdateReq,
  GroupUpdateResp,
  PingRankReq,
  PrepShutdownReq,
  SetRankReq,
} from '@daos/proto/mgmt/svc';

import { drpcMethod, type DrpcMethod } from './dispatch.js';
import type { GroupDistribution } from './group.js';
import { mgmtPoolCreate } from './pool_create.js';

/** SET_UP has no request fields. */
const EMPTY_REQ = { decode: (): undefined => undefined };

/** dRPC methods that drive this engine itself, by method id. */
export function engineMethods(xs: Xstream, group: GroupDistribution): ReadonlyMap<number, DrpcMethod> {
  return new Map<number, DrpcMethod>([
    [
      MgmtMethod.SET_RANK,
      drpcMethod('SET_RANK', SetRankReq, DaosResp, async (request) => {
        const { rank, mapVersion, fabricSecret, fabricProofOptional } = request;
        await xs.setRank(rank, mapVersion, fabricSecret.length > 0 ? fabricSecret : undefined, fabricProofOptional);
        return {};
      }),
    ],
    [MgmtMethod.POOL_CREATE, drpcMethod('POOL_CREATE', PoolCreateReq, PoolCreateResp, async (request) => mgmtPoolCreate(xs, request))],
    [
      MgmtMethod.SET_UP,
      drpcMethod('SET_UP', EMPTY_REQ, DaosResp, async () => {
        await xs.setUp();
        return {};
      }),
    ],
    // What a rank must finish before it stops (rebuild, exclusion of others) does not run yet: only the rank is checked.
    [
      MgmtMethod.PREP_SHUTDOWN,
      drpcMethod('PREP_SHUTDOWN', PrepShutdownReq, DaosResp, async (request) => {
        requireOwnRank(xs, request.rank);
        await xs.leave();
        return {};
      }),
    ],
    [
      MgmtMethod.PING_RANK,
      drpcMethod('PING_RANK', PingRankReq, DaosResp, async (request) => {
        requireOwnRank(xs, request.rank);
        return {};
      }),
    ],
    [
      MgmtMethod.GROUP_UPDATE,
      drpcMethod('GROUP_UPDATE', GroupUpdateReq, GroupUpdateResp, async (request) => {
        const members = request.engines.map(({ rank, uri, incarnation }) => ({ rank, uri, incarnation }));
        const isNew = await group.update(request.mapVersion, members);
        if (!isNew && request.mapVersion < xs.groupVersion()) {
          throw new DaosError('GRPVER', `group version ${request.mapVersion} is older than ${xs.groupVersion()}`);
        }
        return {};
      }),
    ],
    [
      MgmtMethod.GROUP_STATUS_GET,
      drpcMethod('GROUP_STATUS_GET', GetGroupStatusReq, GetGroupStatusResp, async (request) => {
        if (request.mapVersion > xs.groupVersion()) {
          throw new DaosError('GRPVER', `group version ${request.mapVersion} has not reached this engine: it has ${xs.groupVersion()}`);
        }
        return { deadRanks: await xs.onSystem<undefined, number[]>(DEAD_RANKS, undefined) };
      }),
    ],
    [
      MgmtMethod.SET_LOG_MASKS,
      drpcMethod('SET_LOG_MASKS', SetLogMasksReq, SetLogMasksResp, async (request) => {
        const { masks, streams, subsystems } = request;
        return { errors: await xs.setLogMasks({ masks, streams, subsystems }) };
      }),
    ],
    [
      MgmtMethod.CART_CTL,
      drpcMethod('CART_CTL', CartCtlReq, CartCtlResp, async ({ opcode, request }) => {
        await xs.ctlChange(opcode, request);
        return {};
      }),
    ],
  ]);
}

function requireOwnRank(xs: Xstream, rank: number): void {
  if (rank !== xs.engine.rank) {
    throw new DaosError('INVAL', `request for rank ${rank} reached rank ${xs.engine.rank}`);
  }
}
