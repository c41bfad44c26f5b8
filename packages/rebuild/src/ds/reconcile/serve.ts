import type { RpcDef, RpcReply, RpcRequest } from '@daos/cart';
import { EPOCH_MAX, isDaosError, objectIdToString, pause, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import { dsContAggregationGap, openOrCreate } from '@daos/container/internal';
import { TargetHost, abortHere, dtxStanding } from '@daos/dtx/internal';
import { DTX_IDS_MAX } from '@daos/dtx/rpc';
import { ReqType, type Xstream } from '@daos/engine';
import { newest } from '@daos/object/internal';
import { POOL_CHILDREN, checkServer, dsPoolChildLookup } from '@daos/pool/ds';
import { checkAttached } from '@daos/pool/internal';
import {
  vosDtxCommitted,
  vosShardCopy,
  vosShardDigests,
  vosShardExport,
  vosShardMaxWrite,
  vosShardObjects,
  type VosContainer,
} from '@daos/vos';
import { vosDkeyDiscard, vosShardOverwrite } from '@daos/vos/internal';

import * as rpcs from '../../reconcile_rpc.js';
import { withOwnBytes } from '../salvage/damaged_values.js';
import { flavoursOf } from '../target/serve_reads.js';
import { ObjectCalls, partOf, type SessionId } from './calls.js';
import { Sessions, type Session } from './sessions.js';

const PAGE_OBJECTS = 256;
const BUSY_PAUSE_MS = 20;

/** Registers a handler that works on a container's shard in a session. A missing shard is created. */
type Serve = <Req extends SessionId & { readonly container: Uuid }, Rep>(
  rpc: RpcDef<Req, Rep>,
  handler: (request: RpcRequest<Req>, vos: VosContainer, session: Session) => RpcReply<Rep> | Promise<RpcReply<Rep>>,
) => void;

/** Serves coordinators in a target xstream. `endRun` ends the rebuild run of a pool. */
export function serveReconciliation(xs: Xstream, endRun: (pool: Uuid) => Promise<void>): void {
  const sessions = new Sessions(xs);
  xs.tls(POOL_CHILDREN).onStop((pool) => sessions.endAll(pool), true);
  const serve: Serve = (rpc, handler) =>
    xs.handle(
      rpc,
      async (request) => {
        checkServer(rpc.name, request);
        const { pool, container } = request.input;
        const session = sessions.lookup(request.input);
        const run = async () => {
          const opened = await openOrCreate(dsPoolChildLookup(xs, pool).vos, container);
          const reply = dsContShard(xs, pool, container, (vos) => handler(request, vos, session));
          opened.close();
          return reply;
        };
        return session.track(run());
      },
      { type: ReqType.MIGRATE, pool: ({ pool }) => pool },
    );
  serveSessions(xs, sessions, endRun);
  serveTransactions(xs, serve);
  serveReads(xs, serve);
  serveWrites(xs, serve);
}

function serveSessions(xs: Xstream, sessions: Sessions, endRun: (pool: Uuid) => Promise<void>): void {
  const serve = <Req>(rpc: RpcDef<Req, object>, run: (input: Req) => void | Promise<void>): void =>
    xs.handle(rpc, async (request) => {
      checkServer(rpc.name, request);
      await run(request.input);
      return { output: {} };
    });
  serve(rpcs.RECONCILE_OPEN, async ({ pool, session, isExclusive }) => {
    const child = dsPoolChildLookup(xs, pool);
    checkAttached(child, xs.target);
    if (!isExclusive) child.lease.checkCurrent();
    await sessions.open({ pool, session });
    if (isExclusive) await Promise.all([sessions.endAll(pool, session), endRun(pool)]);
  });
  serve(rpcs.RECONCILE_RENEW, (id) => sessions.lookup(id).renew());
  serve(rpcs.RECONCILE_CLOSE, async (id) => {
    await sessions.lookup(id).end();
    await dsPoolChildLookup(xs, id.pool).vos.flush();
  });
}

function serveTransactions(xs: Xstream, serve: Serve): void {
  const host = new TargetHost(xs);
  serve(rpcs.RECONCILE_PREPARED, ({ input }) =>
    host.withShard(input, (shard) => ({ output: { prepared: shard.dtxOpen().slice(0, DTX_IDS_MAX) } })),
  );
  serve(rpcs.RECONCILE_VOTE, ({ input }) =>
    host.withShard(input, async (shard) => {
      const standings = input.attempts.map((attempt) => dtxStanding(shard, attempt, false));
      await shard.flush();
      return { output: { standings } };
    }),
  );
  serve(rpcs.RECONCILE_DECIDE, ({ input }) =>
    host.withShard(input, async (shard) => {
      if (input.commits.length > 0) await shard.dtxCommit(input.commits.map(({ id }) => id));
      await Promise.all(input.aborts.map((attempt) => abortHere(shard, attempt)));
      return { output: {} };
    }),
  );
}

function serveReads(xs: Xstream, serve: Serve): void {
  serve(rpcs.RECONCILE_SURVEY, ({ input: { moment }, hlc }, vos) => {
    // Commits are forgotten only when newer ones arrive, so the last one outlives what aggregation removes.
    let lastCommit = vos.query().dtxNewestForgotten;
    for (const { epoch } of vosDtxCommitted(vos)) if (epoch > lastCommit) lastCommit = epoch;
    // The highest aggregated epoch alone is no bound: it goes back when older versions are imported.
    const aggregatedTo = newest([vos.query().hae, (moment < hlc ? moment : hlc) - dsContAggregationGap(xs)]);
    return { output: { lastCommit, aggregatedTo } };
  });
  serve(rpcs.RECONCILE_OBJECTS, ({ input: { anchor } }, vos) => {
    const { items, next } = vosShardObjects(vos, PAGE_OBJECTS, anchor);
    const units = items.map(({ oid }) => oid);
    return { output: { units, lastWrite: newest(units.map((unit) => vosShardMaxWrite(vos, unit))), next } };
  });
  serve(rpcs.RECONCILE_DIGESTS, async ({ input: { unit, hi, from, to } }, vos) => {
    const range = { epr: { lo: 0n, hi }, ...(from && { from }), ...(to && { to }) };
    const { object, dkeys, next } = await vosShardDigests(vos, { oid: unit, flavours: flavoursOf(unit.oid), ...range });
    return { output: { object, dkeys, next } };
  });
  serve(rpcs.RECONCILE_READ, async ({ input: { unit, lo, hi, withoutBytes, dkeys, anchor } }, vos) => {
    const wanted = { epr: { lo, hi }, withoutBytes, ...(dkeys && { dkeys }), ...(anchor && { anchor }) };
    const { rows, data, next } = await vosShardExport(vos, { oid: unit, flavours: flavoursOf(unit.oid), ...wanted });
    const all = [rows, ...data];
    return { output: { sizes: all.map(({ length }) => length), next }, data: all };
  });
}

function serveWrites(xs: Xstream, serve: Serve): void {
  serve(rpcs.RECONCILE_WRITE, async (request, vos) => {
    const { unit, sizes } = request.input;
    // VOS keeps views of the keys, and the request's memory is reused.
    await vosShardOverwrite(vos, unit, partOf(sizes, Buffer.from(await request.data())));
    return { output: {} };
  });
  serve(rpcs.RECONCILE_DISCARD, async ({ input: { unit, lo, dkey, akey } }, vos) => {
    const where = { oid: unit, flavours: flavoursOf(unit.oid), epr: { lo, hi: EPOCH_MAX } };
    if (!dkey) await vos.discard(where.epr, unit);
    else if (akey) await vos.keyDelete({ ...where, dkey, akey });
    else await vosDkeyDiscard(vos, where, dkey);
    return { output: {} };
  });
  serve(rpcs.RECONCILE_COPY, async ({ input: { pool, container, unit, source, keepsOwn } }, _vos, session) => {
    const object = new ObjectCalls(session.calls, container, unit);
    const copy = (vos: VosContainer) =>
      vosShardCopy(vos, {
        oid: unit,
        flavours: flavoursOf(unit.oid),
        epoch: EPOCH_MAX,
        settled: 0n,
        read: async (request) => withOwnBytes(vos, unit, await object.read(source, request)),
        ...(!keepsOwn && { digests: (request) => object.digests(source, request) }),
        retry: (error) => (isDaosError(error, 'OVERLOAD_RETRY') && session.isOpen ? pause(BUSY_PAUSE_MS) : Promise.reject(error as Error)),
      });
    const name = `${container} ${objectIdToString(unit.oid)} ${unit.shard} ${unit.layoutVersion} ${source.rank} ${source.target}`;
    const copied = await session.copies.poll(name, () => session.track(dsContShard(xs, pool, container, copy)));
    return { output: { isDone: copied !== undefined } };
  });
}
