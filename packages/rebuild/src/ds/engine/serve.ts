import type { RpcDef, RpcRequest } from '@daos/cart';
import type { Xstream } from '@daos/engine';
import { POOL_SYSTEM, checkServer } from '@daos/pool/ds';

import {
  REBUILD_AUDIT,
  REBUILD_DISCARD,
  REBUILD_END,
  REBUILD_PREPARE,
  REBUILD_SEAL,
  REBUILD_START,
  REBUILD_START_ANNOUNCED,
  REBUILD_STATUS,
} from '../../rpc.js';
import { RebuildEngine } from './rebuild_engine.js';

/** Serves the leaders of pools in the system xstream. */
export function startRebuildEngine(xs: Xstream): RebuildEngine {
  const engine = new RebuildEngine(xs);
  const { caller } = xs.tls(POOL_SYSTEM);
  const serve = <Req, Rep>(rpc: RpcDef<Req, Rep>, run: (input: Req) => Promise<Rep>): void => {
    caller.handle(rpc, async (request: RpcRequest<Req>) => {
      checkServer(rpc.name, request);
      return { output: await run(request.input) };
    });
  };
  serve(REBUILD_PREPARE, async ({ pool, run }) => ({ epoch: await engine.prepare(pool, run) }));
  for (const rpc of [REBUILD_START, REBUILD_START_ANNOUNCED]) {
    serve(rpc, async ({ pool, run, epoch }) => {
      await engine.start(pool, run, epoch);
      return {};
    });
  }
  serve(REBUILD_SEAL, async ({ pool, run }) => {
    await engine.seal(pool, run);
    return {};
  });
  serve(REBUILD_STATUS, async ({ pool, run }) => {
    const { found, objects, records, bytes, ...progress } = await engine.status(pool, run);
    return { ...progress, found: BigInt(found), objects: BigInt(objects), records: BigInt(records), bytes: BigInt(bytes) };
  });
  serve(REBUILD_END, async ({ pool, run }) => {
    await engine.end(pool, run);
    return {};
  });
  serve(REBUILD_AUDIT, async ({ pool, targets, containers }) => ({ intact: await engine.audit(pool, targets, containers) }));
  serve(REBUILD_DISCARD, async ({ pool, targets, ...what }) => {
    await engine.discard(pool, targets, what);
    return {};
  });
  return engine;
}
