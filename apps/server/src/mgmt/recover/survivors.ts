import type { Uuid } from '@daos/common';
import { CallTimeoutError, clientFaults, isFault, describeError, isUnavailable, versionedSystemName } from '@daos/control';
import { STORED_POOL, type StoredPool } from '@daos/mgmt/rpc';
import { unaryMethod } from '@daos/proto';
import { StorageSurveyReq, StorageSurveyResp } from '@daos/proto/mgmt/recover';
import { RaftHello } from '@daos/proto/raft/transport';

import type { ServerContext } from '../../context.js';
import { FAULT_WRONG_SYSTEM } from '../../faults.js';
import { SystemState, type SystemSnapshot } from '../../system/system_state.js';
import { storageSurvey } from './survey.js';

/** Well above the time within which a running server replies. */
const SURVEY_TIMEOUT_MS = 8_000;
const STORAGE_SURVEY = unaryMethod('/ctl.CtlSvc/StorageSurvey', StorageSurveyReq, StorageSurveyResp);

/** A server that responds, and what its storage holds. */
export interface Survivor {
  readonly address: string;
  readonly uptimeMs: number;
  /** Undefined if it cannot hold a replica of the system database. */
  readonly hello: RaftHello | undefined;
  /** The state in its copy, if it has a readable one. */
  readonly system: SystemState | undefined;
  /** Why its copy is unreadable; empty otherwise. */
  readonly damage: string;
  readonly engines: readonly SurvivingEngine[];
}

export interface SurvivingEngine {
  readonly uuid: string;
  readonly rank: number;
  /** Undefined for a pool that it stores, but was not asked for. */
  readonly pools: ReadonlyMap<Uuid, StoredPool | undefined>;
}

/** Asks this server, the configured ones, and all that any of them knows of. This server is the first of the result. */
export async function findSurvivors(context: ServerContext): Promise<Survivor[]> {
  const own = await storageSurvey(context, { sys: '', pools: [] });
  const found = new Map([[own.address, own]]);
  const asked = new Set([own.address]);
  let next = [...context.config.replicas, ...own.peers];
  while (next.length > 0) {
    const addresses = [...new Set(next)].filter((address) => !asked.has(address));
    for (const address of addresses) asked.add(address);
    const replies = (await Promise.all(addresses.map((address) => ask(context, address, [])))).filter((reply) => reply !== undefined);
    for (const reply of replies) if (!found.has(reply.address)) found.set(reply.address, reply);
    next = replies.flatMap(({ peers }) => peers);
  }
  return [...found.values()].map(decode);
}

/** Asks the same servers again, for the contents of pools. */
export async function readPools(context: ServerContext, survivors: readonly Survivor[], pools: readonly Uuid[]): Promise<Survivor[]> {
  const replies = await Promise.all(
    survivors.map(({ address }, index) =>
      index === 0 ? storageSurvey(context, { sys: '', pools: [...pools] }) : ask(context, address, pools),
    ),
  );
  return replies.filter((reply) => reply !== undefined).map(decode);
}

/** Undefined if no server of this system responds there. One that refuses the request is alive, and must not be given up. */
async function ask({ transport, config }: ServerContext, address: string, pools: readonly Uuid[]): Promise<StorageSurveyResp | undefined> {
  const request = { sys: versionedSystemName(config.systemName), pools: [...pools] };
  try {
    const reply = await transport.call(address, STORAGE_SURVEY, request, { timeoutMs: SURVEY_TIMEOUT_MS });
    // A server that holds no replica may not know its own IP address.
    return reply.address.startsWith('0.0.0.0:') ? { ...reply, address } : reply;
  } catch (error) {
    if (error instanceof CallTimeoutError || isFault(error, FAULT_WRONG_SYSTEM, ...clientFaults.CONNECTION_FAULTS)) return undefined;
    throw isUnavailable(error)
      ? error
      : new Error(`${address} cannot report its storage (${describeError(error)}): repair, upgrade or stop that server`);
  }
}

function decode({ address, uptimeMs, replica, system, damage, engines }: StorageSurveyResp): Survivor {
  return {
    address,
    uptimeMs,
    damage,
    hello: replica.length > 0 ? RaftHello.decode(replica) : undefined,
    system: system.length > 0 ? SystemState.restore(JSON.parse(Buffer.from(system).toString()) as SystemSnapshot) : undefined,
    engines: engines.map(({ uuid, rank, pools }) => ({
      uuid,
      rank,
      pools: new Map(pools.map(({ uuid: pool, contents }) => [pool, contents.length > 0 ? STORED_POOL.decode(contents) : undefined])),
    })),
  };
}
