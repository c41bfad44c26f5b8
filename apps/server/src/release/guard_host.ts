import { resolve } from 'node:path';

import { cartClient } from '@daos/cart';
import { versionedSystemName, type ControlClient } from '@daos/control';
import { dcIsRankTooOld } from '@daos/pool/dc';
import { unaryMethod } from '@daos/proto';
import { SystemQueryReq, SystemQueryResp } from '@daos/proto/mgmt/system';

import type { ServerContext } from '../context.js';
import { RasId, RasSeverity, RasType, rasEvent } from '../events/ras_event.js';
import { callPatiently } from '../system/join_request.js';
import type { Joining, ReleaseGuardHost, RunningEngine } from './release_guard.js';
import { isForgotten } from '../system/relocation.js';

/** An engine replies once it has opened its pools. */
const PROBE_TIMEOUT_MS = 30_000;
const QUERY_TIMEOUT_MS = 10_000;

const SYSTEM_QUERY = unaryMethod('/mgmt.MgmtSvc/SystemQuery', SystemQueryReq, SystemQueryResp);

/** Connects a `ReleaseGuard` with its server. `stopping` ends its requests. */
export function releaseGuardHost(context: ServerContext, client: ControlClient, stopping: AbortSignal): ReleaseGuardHost {
  const { log, ms, harness } = context;
  return {
    log,
    // Where the voters follow the members, a server can lose its copy at any time.
    runsReplica: ms.runsReplica && !context.config.voterTarget,
    async others(joining) {
      const members = await membersOf(context, client, joining, stopping);
      const isOwn = (uuid: string): boolean => harness.instances.some((instance) => instance.uuid === uuid);
      return members.filter(({ state, uuid, fabricUri }) => state.toLowerCase() === 'joined' && !isForgotten(fabricUri) && !isOwn(uuid));
    },
    own: () =>
      harness.instances.flatMap(({ rank, state, incarnation }) =>
        state === 'Ready' && rank !== undefined ? [{ rank, incarnation: BigInt(incarnation), address: ms.ownAddress, fabricUri: '' }] : [],
      ),
    isTooOld: (engine) => probe(context, engine, stopping),
    stop: (engine, reason) => stopEngine(context, engine, reason),
  };
}

type Listed = RunningEngine & { readonly state: string; readonly uuid: string };

/** For an engine that is `joining`, it waits for the management service as the request to join would. */
async function membersOf(
  context: ServerContext,
  client: ControlClient,
  joining: Joining | undefined,
  stopping: AbortSignal,
): Promise<Listed[]> {
  const { config, log, ms } = context;
  const db = ms.leads || !joining ? ms.localDb : undefined;
  if (db) return db.state.members.map((member) => ({ ...member, incarnation: BigInt(member.incarnation) }));
  const query = (ranks: string): Promise<SystemQueryResp> => {
    const request = SystemQueryReq.fromPartial({ sys: versionedSystemName(config.systemName), ranks });
    return joining
      ? callPatiently(client, { name: 'SystemQueryReq', method: SYSTEM_QUERY, request }, `engine ${joining.index}`, log, joining.signal)
      : client.callMs('SystemQueryReq', SYSTEM_QUERY, request, { timeoutMs: QUERY_TIMEOUT_MS, signal: stopping });
  };
  if (joining) {
    // A query for all ranks waits until the first has joined.
    const { members, providers } = await query('0');
    if (members.length === 0 && providers.length === 0) return [];
  }
  return (await query('')).members.map((member) => ({ ...member, address: member.addr }));
}

async function probe({ config }: ServerContext, { rank, fabricUri: uri }: RunningEngine, signal: AbortSignal): Promise<boolean> {
  const { ca_cert: ca, cert, key, secure_fabric: isSecure } = config.transport;
  const cart = cartClient(isSecure ? { tls: { caCert: resolve(ca), cert: resolve(cert), key: resolve(key) } } : {});
  try {
    cart.setGroup([{ rank, uri }]);
    return await dcIsRankTooOld(cart, rank, { timeoutMs: PROBE_TIMEOUT_MS, signal });
  } finally {
    await cart.close();
  }
}

async function stopEngine({ hosts, events, log }: ServerContext, engine: RunningEngine, reason: string): Promise<void> {
  const { rank, incarnation } = engine;
  const [result] = await hosts.onMembers('StopRanks', [engine], true);
  if (result?.errored !== false) return log.error(`${reason}; cannot stop rank ${rank}: ${result?.msg ?? 'its server does not know it'}`);
  const text = `rank ${rank} was stopped: ${reason}`;
  // A leader drops the report of a death on another host.
  events.publish(rasEvent(RasId.ENGINE_STOPPED, RasType.STATE_CHANGE, RasSeverity.ERROR, text, { rank, incarnation }));
}
