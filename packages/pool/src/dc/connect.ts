import { DaosError, PoolConnectFlag, PoolMap, isDaosError, uuidGenerate, type Uuid } from '@daos/common';
import { PREVIOUS_VERSION } from '@daos/common/internal';

import { CAPAS_LEVEL_SHIFT } from '../level_rpc.js';
import { POOL_CONNECT, POOL_LAYOUT_VERSION } from '../rpc.js';
import { LeaderSearch } from './leader_search.js';
import type { DcPool } from './pool.js';
import { PoolHandle, type ConnectedPool } from './pool_handle.js';
import { dcIsRankTooOld } from './release.js';
import { TIMEOUT_MS_DEFAULT, dcRsvcCall, isRetryable, type ServicePeer } from './service_call.js';
import type { DcOptions, DcSystem, FoundPool } from './system.js';

export interface DcPoolConnectOptions extends DcOptions {
  /** Default `ro`. */
  readonly mode?: 'ro' | 'rw' | 'ex' | undefined;
  /** Replace this handle, and those of containers opened through it, when they turn out to be closed. Default false. */
  readonly reconnect?: boolean | undefined;
}

const RELEASE_TIMEOUT_MS = 2000;
const FLAGS = { ro: PoolConnectFlag.RO, rw: PoolConnectFlag.RW, ex: PoolConnectFlag.EX } as const;

/**
 * Opens a pool by label or UUID. DER_NONEXIST for an unknown pool, DER_NO_PERM when its ACL refuses the caller,
 * DER_BUSY when an exclusive handle is in the way or the pool is being destroyed, DER_NOTSUPPORTED if its servers are too old.
 */
export async function dcPoolConnect(system: DcSystem, labelOrUuid: string, options: DcPoolConnectOptions = {}): Promise<DcPool> {
  if (labelOrUuid === '') throw new DaosError('INVAL', 'specify a pool by label or UUID');
  const { mode = 'ro', reconnect = false } = options;
  const connected = await connect(system, labelOrUuid, { handle: uuidGenerate(), flags: FLAGS[mode] }, options);
  if (!reconnect) return new PoolHandle(connected);
  return new PoolHandle(connected, async (handle, limits) => {
    await system.refreshRanks?.();
    return connect(system, connected.peer.pool, { handle, flags: connected.flags }, limits);
  });
}

async function connect(
  system: DcSystem,
  labelOrUuid: string,
  { handle, flags }: { readonly handle: Uuid; readonly flags: number },
  options: DcOptions,
): Promise<ConnectedPool> {
  const startMs = performance.now();
  const [found, credential] = await Promise.all([system.findPool(labelOrUuid, options), system.credential()]);
  const peer = servicePeer(system, found);
  const body = { flags, credential, bits: 0, layoutVersion: POOL_LAYOUT_VERSION };
  const timeoutMs = Math.max(1, Math.ceil((options.timeoutMs ?? TIMEOUT_MS_DEFAULT) - (performance.now() - startMs)));
  // Told meanwhile: so somebody knows of the handle whenever this process is killed.
  const [answer] = await Promise.all([
    dcRsvcCall(peer, POOL_CONNECT, handle, body, { ...options, timeoutMs }),
    system.notifyPoolConnect?.(found.uuid, handle),
  ]).catch(async (error: unknown) => {
    // without an answer there may be a handle all the same
    if (!isRetryable(error)) await system.notifyPoolDisconnect?.(found.uuid, handle);
    throw error;
  });
  const { capas, info } = answer.body;
  const map = PoolMap.decode(answer.data, answer.mapVersion);
  const connected = { system, peer, label: info.label ?? found.label, handle, flags, capas, map };
  await checkServers(connected, options);
  return connected;
}

/** Closes the handle if the leader is too old. Only a supported one reports a feature level, so that usually saves the RPC. */
async function checkServers(connected: ConnectedPool, { signal }: DcOptions): Promise<void> {
  const { peer, capas, label } = connected;
  if (capas >>> CAPAS_LEVEL_SHIFT > 0) return;
  const rank = peer.search.choose();
  const limits = { timeoutMs: RELEASE_TIMEOUT_MS, ...(signal && { signal }) };
  if (!(await dcIsRankTooOld(peer.cart, rank, limits).catch(() => false))) return;
  await new PoolHandle(connected).disconnect(limits).catch(() => undefined);
  throw new DaosError(
    'NOTSUPPORTED',
    `this client needs servers of version ${PREVIOUS_VERSION} or later, but rank ${rank} of pool ${label ?? peer.pool} runs an earlier ` +
      'one: upgrade the servers, or use a client of their version',
  );
}

export function servicePeer(system: DcSystem, found: Omit<FoundPool, 'label'>): ServicePeer {
  return {
    cart: system.cart,
    hlc: system.hlc,
    pool: found.uuid,
    search: new LeaderSearch(found.serviceRanks),
    findRanks: async () => (await system.findPool(found.uuid).catch(asOutage)).serviceRanks,
    onMisaddressed: () => void system.refreshRanks?.(),
  };
}

/** While the checker is enabled, a new client fails at once, but one that has found its pool waits. */
function asOutage(cause: unknown): never {
  throw isDaosError(cause, 'NO_SERVICE') ? new DaosError('UNREACH', cause.detail, { cause }) : cause;
}
