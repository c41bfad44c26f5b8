import { dsContOnDestroy, dsContOnShardClose, dsContOnSnapshot } from '@daos/container/ds';
import { dsContOnRewrite } from '@daos/container/internal';
import type { EngineModule, Xstream } from '@daos/engine';
import { POOL_CHILDREN } from '@daos/pool/ds';

import { type KeyOp } from '../op_metrics.js';
import {
  OBJ_ACQUIRE,
  OBJ_AKEY_ENUMERATE,
  OBJ_BOUND_QUERY,
  OBJ_REPLICATED_PUNCH,
  OBJ_REPLICATED_PUNCH_AKEYS,
  OBJ_REPLICATED_PUNCH_DKEYS,
  OBJ_REPLICATED_UPDATE,
  OBJ_CANCEL,
  OBJ_CHANGE_LIST,
  OBJ_CLIENT_ENDED,
  OBJ_CPD,
  OBJ_DEPOSIT,
  OBJ_DKEY_ENUMERATE,
  OBJ_EC_PICTURE,
  OBJ_EC_QUERY,
  OBJ_FETCH,
  OBJ_FETCH_MANY,
  OBJ_GRANT,
  OBJ_KEY2ANCHOR,
  OBJ_LEASE,
  OBJ_LIFE,
  OBJ_OID_LIST,
  OBJ_OUTCOME,
  OBJ_PUNCH,
  OBJ_PUNCH_AKEYS,
  OBJ_PUNCH_DKEYS,
  OBJ_QUERY_KEY,
  OBJ_RECX_ENUMERATE,
  OBJ_SESSION,
  OBJ_UPDATE,
  type ObjCpdIn,
} from '../rpc.js';
import { OBJ_RELAY } from '../rpc/relay.js';
import { OBJ_DUMP, OBJ_FETCH_LEASED, OBJ_FETCH_LINKED, OBJ_MAX_EPOCHS } from '../rpc/small.js';
import { startEncoding } from './ec/encode/start_encoding.js';
import { servePicture } from './ec/picture.js';
import { provideMaps } from './ec/pool_rules.js';
import { serveAkeys, serveChanges, serveDkeys, serveOids, serveRecxs } from './enumerate.js';
import { serveOutcome } from './faults/outcome.js';
import { serveFetch } from './fetch/fetch.js';
import { serveFetchMany } from './fetch/fetch_many.js';
import { serveLease } from './lease/serve_lease.js';
import { earlierLeasesOver } from './lease/target_leases.js';
import { type OpMeter } from './metrics.js';
import { servePunch } from './punch.js';
import { serveBoundQuery, serveKeyToAnchor, serveLife, serveQuery, serveStripeQuery } from './query.js';
import { startRepairs } from './repair/serve_repairs.js';
import { FETCH_CLASS, ITEMS_CLASS, UPDATE_CLASS } from './request_class.js';
import { serveAcquire, serveClientEnded, serveGrant, serveSession } from './session/serve_session.js';
import { serveDump } from './small/dump.js';
import { serveMaxEpochs } from './small/epochs.js';
import { serveLinked } from './small/linked.js';
import { OBJ_TARGET, ObjTarget, type HandleLookup } from './target.js';
import { serveDeposit, serveTransaction } from './tx/transaction.js';
import { serveUpdate } from './update.js';
import { VERIFY_VALUE, verifyValue } from './verify_values.js';
import { serveWrites } from './write_handlers.js';

export { acquire, admit, hasEnded, type AdmissionHost } from './session/admission.js';
export { LeaseTable, type Caller } from './session/lease_table.js';
export { RestoredShard, type LostShard } from './ec/restore/restored_shard.js';

/** Registers the object service's handlers in a target's xstream; returns its state there. */
export function serveObjects(xs: Xstream, lookup?: HandleLookup): ObjTarget {
  const target = new ObjTarget(xs, lookup);
  const { metrics } = target;
  const keys = (op: KeyOp): { meter: OpMeter } => ({ meter: metrics.keys(op) });
  target.serve(OBJ_FETCH, serveFetch, { meter: metrics.io('fetch'), requestClass: FETCH_CLASS });
  target.serve(OBJ_FETCH_LINKED, serveLinked, { meter: metrics.io('fetch'), requestClass: ITEMS_CLASS });
  target.serve(OBJ_FETCH_LEASED, serveLinked, { meter: metrics.io('fetch'), requestClass: ITEMS_CLASS });
  target.serve(OBJ_MAX_EPOCHS, serveMaxEpochs, keys('key_query'));
  target.serve(OBJ_DUMP, serveDump, { meter: metrics.io('fetch'), requestClass: ITEMS_CLASS });
  serveWrites(target, { single: OBJ_UPDATE, replicas: OBJ_REPLICATED_UPDATE }, serveUpdate, {
    meter: metrics.io('update'),
    requestClass: UPDATE_CLASS,
  });
  serveWrites(target, { single: OBJ_PUNCH, replicas: OBJ_REPLICATED_PUNCH }, servePunch, keys('obj_punch'));
  serveWrites(target, { single: OBJ_PUNCH_DKEYS, replicas: OBJ_REPLICATED_PUNCH_DKEYS }, servePunch, keys('dkey_punch'));
  serveWrites(target, { single: OBJ_PUNCH_AKEYS, replicas: OBJ_REPLICATED_PUNCH_AKEYS }, servePunch, keys('akey_punch'));
  serveWrites<ObjCpdIn, ObjCpdIn>(target, { replicas: OBJ_CPD }, serveTransaction, {
    meter: metrics.transactions(),
    requestClass: UPDATE_CLASS,
  });
  target.serve(OBJ_DEPOSIT, serveDeposit);
  target.serve(OBJ_DKEY_ENUMERATE, serveDkeys, keys('dkey_enum'));
  target.serve(OBJ_AKEY_ENUMERATE, serveAkeys, keys('akey_enum'));
  target.serve(OBJ_RECX_ENUMERATE, serveRecxs, keys('recx_enum'));
  target.serve(OBJ_QUERY_KEY, (_, request) => serveQuery(target, request, request.input), keys('key_query'));
  target.serve(OBJ_LIFE, serveLife, keys('key_query'));
  target.serve(
    OBJ_KEY2ANCHOR,
    (_, request) => serveKeyToAnchor(target, request, request.input.dkey, request.input.akey),
    keys('key2anchor'),
  );
  target.serve(OBJ_EC_PICTURE, servePicture, keys('recx_enum'));
  target.serve(OBJ_EC_QUERY, serveStripeQuery, keys('key_query'));
  target.serve(OBJ_BOUND_QUERY, serveBoundQuery, keys('key_query'));
  target.serve(OBJ_OID_LIST, serveOids, keys('obj_enum'));
  target.serve(OBJ_CHANGE_LIST, serveChanges, keys('obj_enum'));
  target.serve(OBJ_CANCEL, async (_, request) => {
    await target.cancel(request);
    return { output: {} };
  });
  target.serve(OBJ_OUTCOME, serveOutcome);
  target.serve(OBJ_LEASE, serveLease);
  target.serve(OBJ_SESSION, serveSession, { isHeartbeat: true });
  target.serve(OBJ_GRANT, serveGrant);
  target.serve(OBJ_CLIENT_ENDED, serveClientEnded);
  target.serve(OBJ_ACQUIRE, serveAcquire, keys('key_query'));
  target.serve(OBJ_FETCH_MANY, serveFetchMany, keys('akey_enum'));
  return target;
}

/** The object module: works in target xstreams only. */
export const objModule: EngineModule = {
  name: 'obj',
  id: 4,
  version: 10,
  offload: { [VERIFY_VALUE]: verifyValue },
  async start(xs) {
    if (xs.kind === 'target') {
      await earlierLeasesOver();
      const target = serveObjects(xs);
      xs.provide(OBJ_TARGET, target);
      const { writes, metrics, sessions } = target;
      sessions.awaitEarlierSessions();
      xs.cart.handleRelay(OBJ_RELAY, xs.engine.targetCount);
      startEncoding(target);
      startRepairs(target);
      dsContOnSnapshot(xs, async (snapshot) => {
        await sessions.olderMapsOver();
        await writes.settled();
        if (!snapshot) return;
        const { pool, container, epoch } = snapshot;
        await target.dtx.decidedUpTo({ pool, container }, epoch, { rank: xs.engine.rank, target: xs.target, shard: 0 });
      });
      dsContOnRewrite(xs, sessions);
      dsContOnDestroy(xs, (container) => sessions.find(container)?.table.evictAll());
      dsContOnShardClose(xs, () => target.closings.began());
      const children = xs.tls(POOL_CHILDREN);
      children.onReport((pool) => target.trouble.report(pool, writes));
      children.onStart(({ uuid }) => {
        metrics.addPool(uuid);
      });
      children.onStop((pool) => {
        metrics.removePool(pool);
      });
      return { cleanup: () => target.deposits.close() };
    }
    provideMaps(xs);
    return {};
  },
};
