import { DaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { RdbReplica } from '@daos/rdb';

import { propsFromWire } from '../../props_wire.js';
import { POOL_REPLICAS_ADD, POOL_REPLICAS_REMOVE, POOL_SVC_STOP, RSVC_QUERY, RSVC_START, RSVC_STOP } from '../../replica_rpc.js';
import { POOL_CREATE } from '../../rpc.js';
import { commonLevel } from '../level/engines.js';
import type { PoolService } from '../service/pool_service.js';
import { checkServer, servePoolRpc, serveReplicaRpc } from '../serve.js';
import type { PoolSystem } from '../system.js';
import type { ReplicaUpkeep } from './upkeep.js';

const SERVER = { serverOnly: true } as const;
const log = getLogger('pool');

/** Serves what makes, changes and ends the replicas of pool services. */
export function serveReplicas(system: PoolSystem): void {
  serveStartAndStop(system);
  serveReplicaRpc(
    system,
    POOL_CREATE,
    async (replica, { input }) => {
      const { label, acl, props, ...rest } = input.body;
      const featureLevel = await commonLevel(system.caller, rest.ranks);
      if (replica.state !== 'up')
        await replica.bootstrap((service) => service.bootstrap({ ...rest, label, acl, featureLevel, props: propsFromWire(props) }));
      return { body: {} };
    },
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_REPLICAS_ADD,
    async ({ service, body }) => ({ body: { failed: await upkeepOf(service).add(body.ranks) } }),
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_REPLICAS_REMOVE,
    async ({ service, body }) => ({ body: { failed: await upkeepOf(service).remove(body.ranks) } }),
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_SVC_STOP,
    async ({ service }) => {
      // the reply goes out first: a replica waits for what it serves
      system.services.stop(service.uuid).catch((error: unknown) => {
        log.error(`the service of pool ${service.uuid} was not stopped cleanly: ${String(error)}`);
      });
      return { body: {} };
    },
    SERVER,
  );
}

function serveStartAndStop(system: PoolSystem): void {
  system.caller.handle(RSVC_START, async (request) => {
    checkServer(RSVC_START.name, request);
    const { id, create, campaigns, ...options } = request.input;
    if (!create) {
      await system.services.start(id, options);
      return { output: { isNew: false } };
    }
    const isNew = await system.services.create(id, system.xs.engine.rank, options);
    if (campaigns && isNew) system.services.lookup(id).rdb.campaign();
    return { output: { isNew } };
  });
  system.caller.handle(RSVC_QUERY, async (request) => {
    checkServer(RSVC_QUERY.name, request);
    const { id } = request.input;
    // The leader replaces a replica that has gone back in time like one that is lost.
    const isStored = RdbReplica.exists(system.storage.rdbPath(id)) && system.storageState(id) !== 'rolledBack';
    return { output: { isStored, isRunning: isStored && system.services.ids().includes(id) } };
  });
  system.caller.handle(RSVC_STOP, async (request) => {
    checkServer(RSVC_STOP.name, request);
    const { id, ...options } = request.input;
    await system.services.stop(id, options);
    return { output: {} };
  });
}

function upkeepOf(service: PoolService): ReplicaUpkeep {
  const { duties } = service;
  if (!duties) throw new DaosError('NOTLEADER', `the service of pool ${service.uuid} is stepping down`);
  return duties.upkeep;
}
