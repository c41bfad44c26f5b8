import { TAG_SYSTEM, type RpcDef } from '@daos/cart';
import { DaosError, isDaosError, type Uuid } from '@daos/common';
import { CheckMethod, DrpcModule } from '@daos/drpc';
import { type EngineModule, type ModuleInstance, type Xstream } from '@daos/engine';
import { errorMessage } from '@daos/gurt';
import { PoolStorage } from '@daos/pool/ds';

import { CHK_RELAY_REPLY, CHK_RELAY_REQUEST, CHK_TIMEOUT_MS, CheckRpc, type PoolClue } from '../../check_rpc.js';
import { CheckReplicas } from './replicas.js';
import { SHARD_PLACE, ShardOp, startShards, type ShardContents, type ShardId, type ShardReset } from './shards.js';
import { inspectMap } from './stored_pool.js';

/**
 * Check mode: inspects and repairs this engine's storage for the checker, which runs in the leader of the management service. It is loaded
 * instead of the modules that serve pools, so nothing else has their files open.
 */
export const checkModule: EngineModule = { name: 'chk', id: 12, version: 1, startSystem, startTarget: startShards };

function startSystem(xs: Xstream): ModuleInstance {
  const storage = new PoolStorage(xs.engine);
  const { devices } = storage;
  xs.operation(SHARD_PLACE, ({ pool, target }: ShardId) => storage.shard(pool, target));
  const replicas = new CheckReplicas(xs, storage);
  let tail: Promise<unknown> = Promise.resolve();
  /** One request at a time: each opens files exclusively. */
  const serve = <Req, Rep>(rpc: RpcDef<Req, Rep>, run: (input: Req) => Promise<Rep>): void => {
    xs.handle(rpc, async ({ input }) => {
      const turn = tail.then(() => run(input));
      tail = turn.catch(() => undefined);
      return { output: await turn };
    });
  };
  const repair = <Req extends { pool: Uuid }>(rpc: RpcDef<Req, object>, run: (input: Req) => Promise<unknown>): void => {
    serve(rpc, async (input) => {
      await replicas.stop(input.pool);
      await run(input);
      return {};
    });
  };
  serve(CheckRpc.POOL_LIST, async () => ({ pools: await storage.list() }));
  serve(CheckRpc.POOL_INSPECT, async ({ pool }) => (storage.exists(pool) ? { clue: await inspect(xs, storage, replicas, pool) } : {}));
  serve(CheckRpc.SERVICE_EDIT, ({ pool, edit }) => replicas.edit(pool, edit).then(() => ({})));
  serve(CheckRpc.RANK_TRUST, ({ pool, rank }) => replicas.trust(pool, rank).then(() => ({})));
  repair(CheckRpc.POOL_DESTROY, ({ pool }) => storage.remove(pool));
  repair(CheckRpc.CONT_DESTROY, (input) => xs.onTargets(ShardOp.DESTROY_CONTAINER, input));
  repair(CheckRpc.REPLICA_RETIRE, ({ pool }) => replicas.retire(pool));
  repair(CheckRpc.REPLICA_DICTATE, ({ pool, termMin }) => replicas.dictate(pool, termMin));
  repair(CheckRpc.SHARD_RESET, ({ targets, ...reset }) => {
    devices.checkWorking(targets);
    return xs.onTargets<ShardReset, void>(ShardOp.RESET, reset, targets);
  });
  repair(CheckRpc.MAP_STORE, ({ pool, map, term, svcRanks }) =>
    storage.writeMap(pool, { mapVersion: map.version, map: map.bytes, term, leaderRank: svcRanks[0] ?? xs.engine.rank, svcRanks }),
  );
  xs.handleDrpc(DrpcModule.CHECK, (method, body) => relay(xs, method, body));
  return {
    setup: async () => (devices.isFixed ? undefined : (await devices.open()).close()),
    cleanup: () => tail.then(() => replicas.stopAll()),
    fini: () => devices.close(),
  };
}

async function inspect(xs: Xstream, storage: PoolStorage, replicas: CheckReplicas, pool: Uuid): Promise<PoolClue> {
  await replicas.stop(pool);
  const shards = await xs.onTargets<Uuid, ShardContents>(ShardOp.INSPECT, pool);
  return {
    ...(await inspectMap(storage, pool)),
    shards: shards.map(({ clue }) => clue),
    containers: [...new Set(shards.flatMap(({ containers }) => containers))],
    ...(await replicas.inspect(pool)),
  };
}

async function relay(xs: Xstream, method: number, body: Uint8Array): Promise<Uint8Array> {
  if (method !== CheckMethod.RELAY) throw new DaosError('NOSYS', `checker method ${method}`);
  try {
    const { rank, opcode, input } = CHK_RELAY_REQUEST.decode(body);
    const rpc: RpcDef<unknown, unknown> | undefined = Object.values(CheckRpc).find((known) => known.opcode === opcode);
    if (!rpc) throw new DaosError('NOSYS', `checker RPC 0x${opcode.toString(16)}`);
    const { output } = await xs.cart.call({ rank, tag: TAG_SYSTEM }, rpc, rpc.request.decode(input), { timeoutMs: CHK_TIMEOUT_MS });
    return CHK_RELAY_REPLY.encode({ status: 0, detail: '', output: rpc.reply.encode(output) });
  } catch (error) {
    const { status, detail } = isDaosError(error) ? error : new DaosError('MISC', errorMessage(error));
    return CHK_RELAY_REPLY.encode({ status, detail, output: new Uint8Array(0) });
  }
}
