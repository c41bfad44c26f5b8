// Prints the object RPCs of operations on files in a simulated pool, as JSON. Usage: node request_counts.js RANKS TARGETS CLASS...
import type { Container, daosInit } from '@daos/client';
import type { DcCont } from '@daos/container/dc';
import type { dfsContCreate, dfsMount } from '@daos/dfs';
import type { Keyspace } from '@daos/dfs/keyspace';
import { ROOT_ID, type VfsFile, type vfsMount } from '@daos/dfs/vfs';
import { runSeeds, type SimThread, type Simulation } from '@daos/simulation';

import { Administrator } from './administrator.js';
import { Cluster } from './cluster.js';
import { buildProgram } from './program.js';
import { settingsOf } from './settings.js';
import { NO_KERNEL, NO_TIMES, withFile } from './workloads/files.js';

/** What the client sends, and the most targets that take part in one of its commits. */
export type Cost = [requests: number, participants: number];
/** `warm` uses the directory, so that the client has it cached and leased. */
type Count = (operation: string, work: () => unknown, warm?: () => Promise<unknown>) => Promise<void>;
interface DfsLibrary {
  dfsContCreate: typeof dfsContCreate;
  dfsMount: typeof dfsMount;
}

const MIB = 1024 * 1024;
const RUN_MS_MAX = 120_000;
/** Until every participant has heard of the last commit, and the directory is old enough for a full lease. */
const WARM_ROUNDS = 12;
const PAUSE_MS = 30;
const DATA = Buffer.alloc(3901, 1);
const USER = { uid: 0, gid: 0, gids: [0] };
/** Sessions, grants and the short leases of directories are renewed by time, not per operation. */
const COUNTED = /^OBJ_(?!SESSION|GRANT|LEASE)/;

const [ranks = '1', targets = '1', ...classes] = process.argv.slice(2);
const costs: Record<string, Record<string, Cost>> = {};
let names = 0;

function counter(thread: SimThread, container: Container, into: Record<string, Cost>): Count {
  const { cart } = (container as unknown as { dc: DcCont }).dc.pool.system;
  const call = cart.call.bind(cart);
  return async (operation, work, warm) => {
    for (let i = 0; i < WARM_ROUNDS; i++) {
      await warm?.();
      await thread.sleep(PAUSE_MS);
    }
    const cost: Cost = (into[operation] = [0, 0]);
    cart.call = (to, rpc, input, options) => {
      if (COUNTED.test(rpc.name)) cost[0]++;
      cost[1] = Math.max(cost[1], ((input as { participants?: number[] }).participants?.length ?? 0) / 3);
      return call(to, rpc, input, options);
    };
    await work();
    cart.call = call;
  };
}

async function countLibrary(thread: SimThread, container: Container, count: Count): Promise<void> {
  const dfs = await thread.require<DfsLibrary>('@daos/dfs').dfsMount(container, { posix: true });
  for (const path of ['/d', '/other']) await dfs.mkdir(path);
  for (const path of ['/mounted', '/d/large', '/other/moved']) await dfs.writeFile(path, DATA);
  await dfs.rename('/other/moved', '/d/moved');
  await dfs.truncate('/d/large', BigInt(3 * MIB));
  const counted = (operation: string, work: () => unknown) =>
    count(operation, work, () => dfs.writeFile(`/d/${++names}`, DATA).then(() => dfs.stat('/d/moved')));
  await counted('create', () => dfs.writeFile('/d/small', DATA));
  await counted('stat', () => dfs.stat('/d/small'));
  await counted('read', () => dfs.readFile('/d/small'));
  await counted('stat after a rename', () => dfs.stat('/d/moved'));
  await counted('read after a rename', () => dfs.readFile('/d/moved'));
  await counted('overwrite', () => dfs.writeFile('/d/small', DATA));
  await counted('truncate', () => dfs.truncate('/d/small', 100n));
  await counted('remove', () => dfs.remove('/d/small'));
  await counted('stat of 3 chunks', () => dfs.stat('/d/large'));
  await counted('remove of 3 chunks', () => dfs.remove('/d/large'));
}

async function countKeyspace(thread: SimThread, container: Container, count: Count): Promise<void> {
  const keys = await thread.require<{ Keyspace: typeof Keyspace }>('@daos/dfs/keyspace').Keyspace.mount(container);
  async function* data(): AsyncIterable<Buffer> {
    yield DATA;
  }
  const put = (key: string) => keys.put(key, USER, { size: DATA.length, data: data(), annotation: () => Buffer.alloc(1) });
  const get = async (key: string) => (await keys.open(key, USER, { isWhole: true }))?.close();
  const counted = (operation: string, work: () => unknown) => count(operation, work, () => put(`k/${++names}`).then(() => get('k/none')));
  await counted('key put', () => put('k/key'));
  await counted('key get', () => get('k/key'));
  await counted('key remove', () => keys.remove('k/key', USER));
  await keys.close();
}

async function countMount(thread: SimThread, container: Container, count: Count): Promise<void> {
  const dfs = await thread.require<DfsLibrary>('@daos/dfs').dfsMount(container);
  const options = { kernel: NO_KERNEL, times: NO_TIMES, usesLeases: true, durability: 'close' } as const;
  const { vfs } = thread.require<{ vfsMount: typeof vfsMount }>('@daos/dfs/vfs').vfsMount(dfs, options);
  const write = async (file: VfsFile): Promise<number> => {
    await vfs.write(file, DATA, 0n, { appends: false, isSync: false, isInPages: false });
    await vfs.flush(file);
    return 0;
  };
  const create = async (): Promise<unknown> => vfs.create(ROOT_ID, Buffer.from(`${++names}`), { mode: 0o100644, umask: 0, uid: 0, gid: 0 });
  await create();
  await count('mount read', () => withFile(vfs, 'mounted', false, (file) => vfs.read(file, Buffer.alloc(4096), 0n)));
  await count('mount write', () => withFile(vfs, 'mounted', true, write));
  await count('mount remove', () => vfs.remove(ROOT_ID, Buffer.from('mounted'), false), create);
  await vfs.close();
}

async function countAll(thread: SimThread): Promise<void> {
  const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
  const pool = await daos.poolConnect('tank');
  for (const label of classes) {
    const props = { rd_fac: label === 'SX' ? '0' : '1' };
    await thread.require<DfsLibrary>('@daos/dfs').dfsContCreate(pool, { label, props, fileClass: label });
    for (const countSome of [countLibrary, countKeyspace, countMount]) {
      const container = await pool.contOpen(label, { mode: 'rw' });
      await countSome(thread, container, counter(thread, container, (costs[label] ??= {})));
    }
  }
}

const program = await buildProgram();
async function run(simulation: Simulation<never>): Promise<void> {
  const size = { ranks: Number(ranks), targets: Number(targets), hasSpare: false, serviceReplicas: 1 };
  const cluster = new Cluster(simulation, program, { ...settingsOf(1), ...size, bytesPerTarget: [32 * MIB, 32 * MIB] }, () => undefined);
  await simulation.complete('the creation of the pool', RUN_MS_MAX, new Administrator(cluster).createPool());
  const counting = new Promise<void>((resolve) => {
    simulation.process('client', (host) => {
      const thread = cluster.launch(host).main;
      host.task(() => thread.run(() => countAll(thread)).then(resolve));
    });
  });
  await simulation.complete('the operations', RUN_MS_MAX, counting);
}
await runSeeds({ scenario: { name: 'request counts', faults: () => [], run }, firstSeed: 1, seeds: 1, shrink: { runsMax: 0 }, env: {} });
console.log(JSON.stringify(costs));
