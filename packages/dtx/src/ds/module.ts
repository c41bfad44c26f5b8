import { isExcluded, isInService } from '@daos/common/internal';
import { dsContOnOpen } from '@daos/container/ds';
import { tlsKey, TlsTag, type EngineModule, type TargetXstream, type Xstream } from '@daos/engine';
import { checkServer, dsPoolChildLookup, POOL_CHILDREN, POOL_SYSTEM } from '@daos/pool/ds';
import { OnlyCopyMark } from '@daos/pool/internal';

import { DTX_ABORT, DTX_CHECK, DTX_COMMIT, DTX_RELAY } from '../rpc.js';
import { Dtx } from './dtx.js';
import { DtxMetrics } from './metrics.js';
import { startReports } from './report.js';
import { IN_SERVICE, IN_SERVICE_SINCE, MEMBERS, TargetHost, type InServiceArgs } from './target_host.js';

const DTX = tlsKey<Dtx>('dtx', TlsTag.TGT);

/** The transactions of this target xstream. */
export function dsDtx(xs: TargetXstream): Dtx {
  return xs.tls(DTX);
}

function startMetrics(xs: TargetXstream): DtxMetrics {
  const metrics = new DtxMetrics(xs.target, xs.hlc);
  xs.tls(POOL_CHILDREN).onStart(({ uuid, vos }) => metrics.addPool(uuid, vos));
  xs.tls(POOL_CHILDREN).onStop((pool) => metrics.removePool(pool));
  return metrics;
}

function startTarget(xs: Xstream, metrics: DtxMetrics): Dtx {
  const dtx = new Dtx(new TargetHost(xs));
  xs.provide(DTX, dtx);
  startReports(xs, dtx);
  dsContOnOpen(xs, (pool, container) => dtx.opened({ pool, container }));
  xs.tls(POOL_CHILDREN).onMapChange((pool) => dtx.mapChanged(pool));
  xs.handle(DTX_COMMIT, async (request) => {
    checkServer(DTX_COMMIT.name, request);
    const { ids, ...place } = request.input;
    metrics.receivedCommit(place.pool, ids.length);
    await dtx.commit(place, ids);
    return { output: {} };
  });
  xs.cart.handleRelay(DTX_RELAY, xs.engine.targetCount);
  xs.handle(DTX_ABORT, async (request) => {
    checkServer(DTX_ABORT.name, request);
    const { id, epoch, version, ...place } = request.input;
    metrics.received(place.pool, 'abort');
    await dtx.abort(place, { id, epoch }, version);
    return { output: {} };
  });
  xs.handle(DTX_CHECK, async (request) => {
    checkServer(DTX_CHECK.name, request);
    const { tries, version, ...place } = request.input;
    metrics.received(place.pool, 'check');
    dsPoolChildLookup(xs, place.pool).lease.checkCurrent();
    return { output: { standings: await dtx.check(place, tries, version) } };
  });
  return dtx;
}

/** Transactions over several targets. Started after the container module. */
export const dtxModule: EngineModule = {
  name: 'dtx',
  id: 10,
  version: 4,
  start(xs) {
    if (xs.kind === 'target') {
      const metrics = startMetrics(xs);
      const dtx = startTarget(xs, metrics);
      return { cleanup: () => dtx.close().finally(metrics.stop) };
    }
    xs.operation(IN_SERVICE, ({ pool, participants, asker }: InServiceArgs) => {
      const system = xs.tls(POOL_SYSTEM);
      const { map } = system.lookup(pool);
      // Its detached index may have committed what no other target knows, so it follows nobody until its reintegration.
      if (isExcluded(map?.targetOf(xs.engine.rank, asker)) && new OnlyCopyMark(system.storage, pool, asker).exists) return [];
      return map ? participants.filter(({ rank, target }) => isInService(map.targetOf(rank, target))) : participants;
    });
    xs.operation(IN_SERVICE_SINCE, ({ pool, asker }: Omit<InServiceArgs, 'participants'>) => {
      const target = xs.tls(POOL_SYSTEM).lookup(pool).map?.targetOf(xs.engine.rank, asker);
      return isInService(target) ? target?.inOutVersion : undefined;
    });
    xs.operation(MEMBERS, (pool: string) => {
      const targets = xs.tls(POOL_SYSTEM).lookup(pool).map?.targetsInService() ?? [];
      return targets.map(({ rank, index, inOutVersion }) => ({ rank, target: index, shard: 0, since: inOutVersion }));
    });
    return {};
  },
};
