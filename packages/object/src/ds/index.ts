import { dsContOnShardClose, dsContOnSnapshot } from '@daos/container/ds';
import type { EngineModule, Xstream } from '@daos/engine';
import { POOL_CHILDREN } from '@daos/pool/ds';

import {
  OBJ_ACQUIRE,
  OBJ_AKEY_ENUMERATE,
  OBJ_REPLICATED_PUNCH,
  OBJ_REPLICATED_PUNCH_AKEYS,
  OBJ_REPLICATED_PUNCH_DKEYS,
  OBJ_REPLICATED_UPDATE,
  OBJ_CANCEL,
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
import { startEncoding } from './ec/encode/start_encoding.js';
import { servePicture } from './ec/picture.js';
import { provideMaps } from './ec/pool_rules.js';
import { serveAkeys, serveDkeys, serveOids, serveRecxs } from './enumerate.js';
import { serveOutcome } from './faults/outcome.js';
import { serveFetch } from './fetch/fetch.js';
import { serveFetchMany } from './fetch/fetch_many.js';
import { serveLease } from './lease/serve_lease.js';
import { earlierLeasesOver } from './lease/target_leases.js';
import { servePunch } from './punch.js';
import { serveKeyToAnchor, serveLife, serveQuery, serveStripeQuery } from './query.js';
import { startRepairs } from './repair/start_repairs.js';
import { FETCH_CLASS, UPDATE_CLASS } from './request_class.js';
import { serveAcquire, serveClientEnded, serveGrant, serveSession } from './session/serve_session.js';
import { ObjTarget, type HandleLookup } from './target.js';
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
  target.serve(
    OBJ_FETCH,
    metrics.fetch((request) => serveFetch(target, request)),
    FETCH_CLASS,
  );
  serveWrites(
    target,
    { single: OBJ_UPDATE, replicas: OBJ_REPLICATED_UPDATE },
    (handler) => metrics.update(handler),
    serveUpdate,
    UPDATE_CLASS,
  );
  serveWrites(target, { single: OBJ_PUNCH, replicas: OBJ_REPLICATED_PUNCH }, (handler) => metrics.keys('obj_punch', handler), servePunch);
  serveWrites(
    target,
    { single: OBJ_PUNCH_DKEYS, replicas: OBJ_REPLICATED_PUNCH_DKEYS },
    (handler) => metrics.keys('dkey_punch', handler),
    servePunch,
  );
  serveWrites(
    target,
    { single: OBJ_PUNCH_AKEYS, replicas: OBJ_REPLICATED_PUNCH_AKEYS },
    (handler) => metrics.keys('akey_punch', handler),
    servePunch,
  );
  serveWrites<ObjCpdIn, ObjCpdIn>(target, { replicas: OBJ_CPD }, (handler) => metrics.transaction(handler), serveTransaction, UPDATE_CLASS);
  target.serve(OBJ_DEPOSIT, (request) => serveDeposit(target, request));
  target.serve(
    OBJ_DKEY_ENUMERATE,
    metrics.keys('dkey_enum', (request) => serveDkeys(target, request)),
  );
  target.serve(
    OBJ_AKEY_ENUMERATE,
    metrics.keys('akey_enum', (request) => serveAkeys(target, request)),
  );
  target.serve(
    OBJ_RECX_ENUMERATE,
    metrics.keys('recx_enum', (request) => serveRecxs(target, request)),
  );
  target.serve(
    OBJ_QUERY_KEY,
    metrics.keys('key_query', (request) => serveQuery(target, request, request.input)),
  );
  target.serve(
    OBJ_LIFE,
    metrics.keys('key_query', (request) => serveLife(target, request)),
  );
  target.serve(
    OBJ_KEY2ANCHOR,
    metrics.keys('key2anchor', (request) => serveKeyToAnchor(target, request, request.input.dkey, request.input.akey)),
  );
  target.serve(
    OBJ_EC_PICTURE,
    metrics.keys('recx_enum', (request) => servePicture(target, request)),
  );
  target.serve(
    OBJ_EC_QUERY,
    metrics.keys('key_query', (request) => serveStripeQuery(target, request)),
  );
  target.serve(
    OBJ_OID_LIST,
    metrics.keys('obj_enum', (request) => serveOids(target, request)),
  );
  target.serve(OBJ_CANCEL, async ({ input: { head } }) => {
    await target.cancel(head);
    return { output: {} };
  });
  target.serve(OBJ_OUTCOME, (request) => serveOutcome(target, request));
  target.serve(OBJ_LEASE, (request) => serveLease(target, request));
  target.serve(OBJ_SESSION, (request) => serveSession(target, request));
  target.serve(OBJ_GRANT, (request) => serveGrant(target, request));
  target.serve(OBJ_CLIENT_ENDED, (request) => serveClientEnded(target, request));
  target.serve(
    OBJ_ACQUIRE,
    metrics.keys('key_query', (request) => serveAcquire(target, request)),
  );
  target.serve(
    OBJ_FETCH_MANY,
    metrics.keys('akey_enum', (request) => serveFetchMany(target, request)),
  );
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
      const { writes, metrics, sessions } = target;
      sessions.awaitEarlierSessions();
      startEncoding(target);
      startRepairs(target);
      dsContOnSnapshot(xs, async (snapshot) => {
        await sessions.olderMapsOver();
        await writes.settled();
        if (snapshot) await target.dtx.decidedUpTo({ pool: snapshot.pool, container: snapshot.container }, snapshot.epoch);
      });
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
