import { failPoint } from '@daos/engine';
import { FailId } from '@daos/gurt';

import { infoToWire, targetStateToWire } from '../info_wire.js';
import { CAPAS_LEVEL_SHIFT } from '../level_rpc.js';
import { propsFromWire, propsToWire } from '../props_wire.js';
import {
  POOL_ACL_DELETE,
  POOL_ACL_UPDATE,
  POOL_ATTR_DEL,
  POOL_ATTR_GET,
  POOL_ATTR_LIST,
  POOL_ATTR_SET,
  POOL_CONNECT,
  POOL_DISCONNECT,
  POOL_EVICT,
  POOL_LIST_CONT,
  POOL_PROP_GET,
  POOL_PROP_SET,
  POOL_QUERY,
  POOL_QUERY_INFO,
  POOL_TGT_MAP_DELTA,
  POOL_TGT_MAP_UPDATE,
  POOL_TGT_QUERY,
  POOL_TGT_QUERY_MAP,
} from '../rpc.js';
import { PoolQueryBit } from '../types.js';
import { PATH_USER } from './service/layout.js';
import { applyMapDelta } from './service/map_transfer.js';
import { serveLeases } from './lease/serve.js';
import { recordedLevel } from './level/record.js';
import { serveRestores } from './restore/serve.js';
import { serveMembership } from './membership/serve.js';
import { poolAclDelete, poolAclUpdate } from './ops/acl.js';
import { attrsGet, attrsList } from './ops/attr_ops.js';
import { serveAvailable } from './ops/available.js';
import { serveHeadroom } from './ops/headroom.js';
import { poolConnect, poolDisconnect, poolEvict } from './ops/handles.js';
import { poolDelAttrs, poolGetProps, poolSetAttrs, poolSetProps } from './ops/props.js';
import { poolQuery, poolQueryTargets } from './ops/query.js';
import { countServiceOp } from './shard/pool_metrics.js';
import { serveRebuild } from './ops/rebuild.js';
import type { PoolService } from './service/pool_service.js';
import { serveReplicas } from './replicas/serve.js';
import { checkPoolHandle, checkServer, servePoolRpc } from './serve.js';
import type { PoolSystem } from './system.js';

const SERVER = { serverOnly: true } as const;

/** Registers everything that the pool module serves in the system xstream. */
export function servePools(system: PoolSystem): void {
  serveClients(system);
  serveAttrs(system);
  serveAvailable(system);
  serveHeadroom(system);
  serveAdmin(system);
  serveMembership(system);
  serveLeases(system);
  serveRestores(system);
  serveRebuild(system);
  serveRanks(system);
  serveReplicas(system);
}

function serveClients(system: PoolSystem): void {
  servePoolRpc(system, POOL_CONNECT, async ({ service, request, body }) => {
    const user = await service.host.validateCredential(body.credential);
    const { flags, layoutVersion } = body;
    const capas = await poolConnect(service, request, { handle: request.handle, flags, user, layoutVersion });
    const level = await service.readCommitted(recordedLevel);
    return {
      body: { capas: capas | (level << CAPAS_LEVEL_SHIFT), info: infoToWire(await poolQuery(service, body.bits)) },
      data: service.map.encode(),
    };
  });
  servePoolRpc(system, POOL_DISCONNECT, async ({ service, request }) => {
    await poolDisconnect(service, request, request.handle);
    return { body: {} };
  });
  servePoolRpc(system, POOL_QUERY, async (context) => {
    const { service, body } = context;
    await checkPoolHandle(context);
    const info = infoToWire(await poolQuery(service, body.bits));
    if ((body.bits & PoolQueryBit.SPACE) !== 0) countServiceOp(service.uuid, 'POOL_QUERY_SPACE');
    const props = body.props ? propsToWire(await poolGetProps(service, body.props)) : [];
    const isNewer = service.mapVersion > body.mapVersion;
    return { body: { info, props }, ...(isNewer ? { data: service.map.encode() } : {}) };
  });
  servePoolRpc(system, POOL_QUERY_INFO, async (context) => {
    await checkPoolHandle(context);
    return { body: await targetInfos(context.service, context.body) };
  });
  servePoolRpc(system, POOL_LIST_CONT, async (context) => {
    await checkPoolHandle(context);
    return { body: { containers: await listContainers(context.service) } };
  });
}

function serveAttrs(system: PoolSystem): void {
  servePoolRpc(system, POOL_ATTR_LIST, async (context) => {
    await checkPoolHandle(context);
    return { body: { names: await context.service.read((tx) => attrsList(tx, PATH_USER)) } };
  });
  servePoolRpc(system, POOL_ATTR_GET, async (context) => {
    await checkPoolHandle(context);
    return {
      body: { values: await context.service.read((tx) => attrsGet(tx, PATH_USER, context.body.names)) },
    };
  });
  servePoolRpc(system, POOL_ATTR_SET, async (context) => {
    await checkPoolHandle(context);
    await poolSetAttrs(context.service, context.request, context.body.attrs);
    return { body: {} };
  });
  servePoolRpc(system, POOL_ATTR_DEL, async (context) => {
    await checkPoolHandle(context);
    await poolDelAttrs(context.service, context.request, context.body.names);
    return { body: {} };
  });
}

/** What the administrator does; the calls come from engines, in the name of daos_server. */
function serveAdmin(system: PoolSystem): void {
  servePoolRpc(
    system,
    POOL_EVICT,
    async ({ service, request, body }) => {
      return { body: { count: await poolEvict(service, request, body) } };
    },
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_PROP_GET,
    async ({ service, body }) => {
      return { body: { props: propsToWire(await poolGetProps(service, body.numbers)) } };
    },
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_PROP_SET,
    async ({ service, request, body }) => {
      await poolSetProps(service, request, propsFromWire(body.props));
      return { body: {} };
    },
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_ACL_UPDATE,
    async ({ service, request, body }) => {
      return { body: await poolAclUpdate(service, request, body.entries, body.overwrite) };
    },
    SERVER,
  );
  servePoolRpc(
    system,
    POOL_ACL_DELETE,
    async ({ service, request, body }) => {
      return { body: await poolAclDelete(service, request, body.principal) };
    },
    SERVER,
  );
}

async function targetInfos(service: PoolService, { rank, targets }: { readonly rank: number; readonly targets: readonly number[] }) {
  const infos = await poolQueryTargets(service, rank, targets);
  return { infos: infos.map((info) => ({ ...info, state: targetStateToWire(info.state) })) };
}

async function listContainers(service: PoolService) {
  const containers = await service.read((tx) => service.listContainers(tx));
  return containers.map(({ uuid, label }) => (label === undefined ? { uuid } : { uuid, label }));
}

/** What every rank of a pool serves. */
function serveRanks(system: PoolSystem): void {
  system.caller.handle(POOL_TGT_QUERY_MAP, ({ input }) => {
    failPoint(FailId.POOL_FAIL_MAP_REFRESH, 'TIMEDOUT', `distributing the map of pool ${input.pool}`);
    const { map } = system.lookup(input.pool);
    const isNewer = map !== undefined && map.version > input.version;
    return { output: { version: map?.version ?? 0 }, ...(isNewer ? { data: [map.encode()] } : {}) };
  });
  system.caller.handle(POOL_TGT_QUERY, async (request) => {
    checkServer(POOL_TGT_QUERY.name, request);
    const { input } = request;
    return { output: { targets: await system.querySpace(input.pool) } };
  });
  system.caller.handle(POOL_TGT_MAP_DELTA, async (request) => {
    checkServer(POOL_TGT_MAP_DELTA.name, request);
    const { pool, version: mapVersion, digest, ...rest } = request.input;
    const changes = await request.data();
    const map = applyMapDelta(system.lookup(pool).map, { changes, digest });
    if (map) await system.updateMap(pool, { ...rest, mapVersion, map });
    return { output: { isApplied: map !== undefined } };
  });
  system.caller.handle(POOL_TGT_MAP_UPDATE, async (request) => {
    checkServer(POOL_TGT_MAP_UPDATE.name, request);
    const { pool, version: mapVersion, ...rest } = request.input;
    await system.updateMap(pool, { ...rest, mapVersion, map: Buffer.from(await request.data()) });
    return { output: {} };
  });
}
