import { TAG_SYSTEM } from '@daos/cart';
import { DaosError, type PropertyEntry, type Uuid } from '@daos/common';
import { DrpcModule, SrvMethod } from '@daos/drpc';
import { IvClassId, RasId, RasSeverity, RasType, raiseRas } from '@daos/engine';
import { getLogger } from '@daos/gurt';
import { encodeMessage } from '@daos/proto';
import { SystemGetPropReq, SystemGetPropResp } from '@daos/proto/mgmt/system';
import type { RdbReplicaId } from '@daos/rdb';
import { dsSecValidateCredential } from '@daos/security/ds';

import { POOL_TGT_QUERY } from '../rpc.js';
import type { RankWatch } from './faults/rank_watch.js';
import { POOL_PROP_KEY, poolPropValue } from './iv/prop_class.js';
import { engineLevel, engineTargetCount } from './level/engines.js';
import { SYSTEM_SELF_HEAL_DEFAULT, systemSelfHealParse, type SystemSelfHeal } from './membership/system_policy.js';
import { pushMapTo, type MapDelta } from './service/map_transfer.js';
import type { PoolServiceHost } from './service/pool_service.js';
import { replicaCreate, replicaDestroy, replicaStatus, type ReplicaStart, type ReplicaStatus } from './replicas/remote.js';
import type { TargetSpace } from './shard/space.js';
import type { PoolMapRecord } from './shard/storage.js';
import type { PoolSystem } from './system.js';

export const SPACE_TIMEOUT_MS = 10_000;
const SELF_HEAL = 'self_heal';
const log = getLogger('pool');

/** What a pool's leader needs of its engine, over the network and the engine's own threads. */
export class EngineServiceHost implements PoolServiceHost {
  constructor(private readonly system: PoolSystem) {}

  get rank(): number {
    return this.system.xs.engine.rank;
  }

  get hlc() {
    return this.system.xs.hlc;
  }

  isMember(rank: number): boolean {
    return this.system.isAlive(rank);
  }

  watch(pool: Uuid): RankWatch {
    return this.system.watch(pool);
  }

  targetCountOf(rank: number): Promise<number | undefined> {
    return engineTargetCount(this.system.caller, rank);
  }

  engineLevel(rank: number): Promise<number> {
    return engineLevel(this.system.caller, rank);
  }

  isRestoring(pool: Uuid): boolean {
    return this.system.restores.isLeading(pool);
  }

  validateCredential(credential: Uint8Array) {
    return dsSecValidateCredential(this.system.xs, credential);
  }

  pushMap(pool: Uuid, rank: number, record: PoolMapRecord, signal: AbortSignal, delta?: MapDelta): Promise<void> {
    return pushMapTo(this.system.caller, { pool, rank, record, delta, signal });
  }

  async createReplica(pool: Uuid, replica: RdbReplicaId, start: ReplicaStart): Promise<void> {
    await replicaCreate(this.system.caller, pool, replica, start);
  }

  destroyReplica(pool: Uuid, replica: RdbReplicaId, callerTerm: number): Promise<void> {
    return replicaDestroy(this.system.caller, pool, replica, callerTerm);
  }

  replicaStatus(pool: Uuid, rank: number): Promise<ReplicaStatus> {
    return replicaStatus(this.system.caller, pool, rank);
  }

  tellIncompatible(pool: Uuid, msg: string): void {
    const { xs } = this.system;
    raiseRas(xs, { id: RasId.POOL_FORMAT_INCOMPATIBLE, type: RasType.INFO, severity: RasSeverity.ERROR, msg, poolUuid: pool });
  }

  tellReplicas(pool: Uuid, ranks: readonly number[], term: number): void {
    raiseRas(this.system.xs, {
      id: RasId.POOL_REPLICAS_UPDATED,
      type: RasType.STATE_CHANGE,
      severity: RasSeverity.NOTICE,
      msg: `List of pool service replica ranks has been updated: ${ranks.join(',')}`,
      poolUuid: pool,
      poolService: { ranks, term },
    });
  }

  spreadProps(pool: Uuid, props: readonly PropertyEntry[]): void {
    const options = { sync: 'lazy', retry: true } as const;
    const { namespace } = this.system.lookup(pool).iv;
    namespace.update(IvClassId.POOL_PROP, POOL_PROP_KEY, poolPropValue(props), options).catch((error: unknown) => {
      log.warn(`pool ${pool}: cannot distribute its properties: ${String(error)}`);
    });
  }

  async queryRank(pool: Uuid, rank: number): Promise<TargetSpace[]> {
    const to = { rank, tag: TAG_SYSTEM };
    const options = { timeoutMs: SPACE_TIMEOUT_MS };
    return [...(await this.system.caller.call(to, POOL_TGT_QUERY, { pool }, options)).output.targets];
  }

  async systemSelfHeal(): Promise<SystemSelfHeal> {
    const { systemName } = this.system.xs.engine;
    const request = SystemGetPropReq.fromPartial({ sys: systemName, keys: [SELF_HEAL] });
    const body = encodeMessage(SystemGetPropReq, request);
    const answer = await this.system.xs.callServer(DrpcModule.SRV, SrvMethod.GET_SYS_PROPS, body);
    let value: string | undefined;
    try {
      value = SystemGetPropResp.decode(answer).properties[SELF_HEAL];
    } catch (cause) {
      throw new DaosError('PROTO', 'daos_server returned a malformed response to a property request', { cause });
    }
    return value === undefined ? SYSTEM_SELF_HEAL_DEFAULT : systemSelfHealParse(value);
  }
}
