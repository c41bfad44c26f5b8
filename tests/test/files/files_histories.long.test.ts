import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

import { daosInit, type Daos } from '@daos/client';
import { ControlClient, loadControlConfig, systemQuery, systemStart } from '@daos/control';
import { dfsContCreate } from '@daos/dfs';
import { randomCall, type FileCall } from '@daos/dfs/testing';
import { seededRandom } from '@daos/gurt';

import { TempSystem } from '../../src/index.js';
import type { DoneCall } from './files_client.js';
import { historyOf, unexplained } from './files_history.js';

/** Histories per run. During some of them the engine is killed. */
const HISTORIES = Number(process.env['DAOS_TEST_HISTORIES'] ?? 12);
const LEASED_HISTORIES = Math.ceil(HISTORIES / 4);
const CLIENTS = ['one', 'two', 'three', 'four'];
const CALLS = 25;
const KILL_EVERY = 8;

/** Clients in processes of their own, who work in the same container. */
class Clients {
  private readonly processes = new Map<string, ChildProcess>();

  static async start(agentDir: string, container: string): Promise<Clients> {
    const clients = new Clients();
    await Promise.all(
      CLIENTS.map(async (name) => {
        const child = fork(new URL('./files_client.js', import.meta.url), [agentDir, container], { env: process.env });
        clients.processes.set(name, child);
        await once(child, 'message');
      }),
    );
    return clients;
  }

  async make(client: string, calls: readonly FileCall[]): Promise<readonly DoneCall[]> {
    const child = this.processes.get(client);
    if (!child) throw new Error(`there is no client ${client}`);
    const answer = once(child, 'message') as Promise<[readonly DoneCall[]]>;
    child.send(calls);
    return (await answer)[0];
  }

  stop(): void {
    for (const child of this.processes.values()) child.disconnect();
  }
}

describe('four clients in the same few folders', () => {
  let temp: TempSystem;
  let daos: Daos;
  let admin: ControlClient;
  let clients: Clients;

  beforeAll(async () => {
    temp = await TempSystem.start();
    daos = await daosInit({ agentDir: temp.system.agentDir });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    await dfsContCreate(await daos.poolConnect('tank'), { label: 'shared' });
    clients = await Clients.start(temp.system.agentDir, 'shared');
  });
  afterAll(async () => {
    clients.stop();
    admin.close();
    await daos.close();
    await temp.remove();
  });

  async function killEngine(afterMs: number): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve, afterMs));
    const [pid] = temp.system.enginePids();
    if (pid === undefined) throw new Error('no engine runs');
    process.kill(pid, 'SIGKILL');
    // The server restarts an engine once in five minutes; then an administrator does.
    while (!temp.system.enginePids().some((other) => other !== pid)) {
      if ((await systemQuery(admin)).members.some(({ state }) => state === 'errored')) await systemStart(admin);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  it(`get answers that one order of their calls explains, in ${HISTORIES} histories, some with SIGKILL of the engine`, async () => {
    for (let seed = 1; seed <= HISTORIES; seed++) {
      const random = seededRandom(seed);
      const below = (limit: number): number => random.below(limit);
      const callsOf = (name: string, i: number): FileCall[] =>
        Array.from({ length: CALLS }, (_, n) => randomCall(below, name, i * CALLS + n));
      const calls = new Map(CLIENTS.map((name, i) => [name, callsOf(name, i)]));
      const killed = seed % KILL_EVERY === 0 ? killEngine(below(100)) : undefined;
      const done = new Map(await Promise.all([...calls].map(async ([name, list]) => [name, await clients.make(name, list)] as const)));
      await killed;
      const end = await clients.make('one', [{ kind: 'tree', path: '/' }]);
      const all = new Map([...done, ['one', [...(done.get('one') ?? []), ...end]]]);
      expect({ seed, failures: [...all.values()].flat().flatMap(({ failure }) => failure ?? []) }).toEqual({ seed, failures: [] });
      expect({ seed, unexplained: unexplained(historyOf(all)) }).toEqual({ seed, unexplained: undefined });
      await clients.make(
        'two',
        ['/a', '/b', '/c'].map((path) => ({ kind: 'removeAll', path })),
      );
    }
  }, 86_400_000);

  it('get such answers in folders that they keep leased, while one of them renames and removes these', async () => {
    const folders: FileCall[] = ['/p/d', '/q/d'].map((path) => ({ kind: 'mkdirs', path, value: '1' }));
    for (let seed = 1; seed <= LEASED_HISTORIES; seed++) {
      const random = seededRandom(seed);
      const inFolders = (name: string, count: number): FileCall[] =>
        Array.from({ length: count }, (_, n) => {
          const path = `/${'pq'[random.below(2)]}/d/${name}${random.below(4)}`;
          const kind = (['create', 'stat', 'read', 'remove', 'write'] as const)[random.below(5)] ?? 'stat';
          return kind === 'write' ? { kind, path, value: String(n) } : { kind, path };
        });
      const change: FileCall[] = [
        { kind: 'exchange', path: '/p', to: '/q' },
        { kind: 'rename', path: '/p/d', to: '/p/e' },
        { kind: 'removeAll', path: '/q' },
      ];
      const made = await clients.make('one', folders);
      // young folders are not leased for long
      await new Promise((resolve) => setTimeout(resolve, 300));
      const changer = [...inFolders('one', 20), change[seed % change.length] as FileCall, ...inFolders('one', 10)];
      let isChanged = false;
      const goOn = async (name: string): Promise<readonly DoneCall[]> => {
        const done: DoneCall[] = [];
        while (!isChanged) done.push(...(await clients.make(name, inFolders(name, 10))));
        return done;
      };
      const changing = clients.make('one', changer).finally(() => (isChanged = true));
      const others = await Promise.all(CLIENTS.slice(1).map(async (name) => [name, await goOn(name)] as const));
      const changed = await changing;
      const end = await clients.make('one', [{ kind: 'tree', path: '/' }]);
      const all = new Map([...others, ['one', [...made, ...changed, ...end]]]);
      expect({ seed, failures: [...all.values()].flat().flatMap(({ failure }) => failure ?? []) }).toEqual({ seed, failures: [] });
      expect({ seed, unexplained: unexplained(historyOf(all)) }).toEqual({ seed, unexplained: undefined });
      await clients.make(
        'two',
        ['/p', '/q'].map((path) => ({ kind: 'removeAll', path })),
      );
    }
  }, 86_400_000);
});
