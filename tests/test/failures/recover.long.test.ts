import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Daos, type KvObject } from '@daos/client';
import {
  ControlClient,
  leaderQuery,
  loadControlConfig,
  poolExclude,
  poolQuery,
  systemQuery,
  systemRecover,
  systemRetire,
} from '@daos/control';
import { until } from '@daos/gurt/testing';
import { parse, stringify } from 'yaml';

import { FAST_DETECTION, TempSystem } from '../../src/index.js';

const KEYS = Array.from({ length: 16 }, (_, i) => `key${i}`);
const CONTAINERS = { copies: { rd_fac: '1', rd_lvl: '1' }, plain: { rd_fac: '0', rd_lvl: '1' } };
const TIMEOUT_MS = 180_000;

describe('a system with mgmt_svc_voters', () => {
  let temp: TempSystem;
  let admin: ControlClient;
  let daos: Daos;
  /** The number of the server of each rank. */
  let servers: number[];

  afterEach(async () => {
    admin.close();
    await daos.close();
    await temp.remove();
  });

  /** The system is created with fixed replicas, which are an odd number. It gets the option at a restart, and then retires one rank. */
  async function start(count: number): Promise<void> {
    temp = await TempSystem.start({ servers: count + 1, targets: 1, size: 1_000_000_000n, engineEnv: FAST_DETECTION });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    daos = await daosInit({ agentDir: temp.system.agentDir });
    const addresses = temp.system.folder.readPlan().map(({ port }) => `127.0.0.1:${port}`);
    servers = (await systemQuery(admin)).members.map(({ addr }) => addresses.indexOf(addr));
    const ranks = [...servers.keys()];
    await kill(...ranks);
    for (const server of servers) {
      const path = temp.system.folder.serverConfig(server);
      const settings = { mgmt_svc_voters: 3, mirror_services: true, mgmt_svc_replicas: addresses };
      writeFileSync(path, stringify({ ...(parse(readFileSync(path, 'utf8')) as object), ...settings }));
    }
    restart(...ranks);
    await until(async () => (await temp.dmg(['pool', 'destroy', '--recursive', '--force', 'tank'])).code === 0, 300);
    await until(async () => (await systemQuery(admin)).members.every(({ state }) => state === 'joined'), 300);
    expect(await systemRetire(admin, { ranks: `${count}` })).toMatchObject({ replicaHosts: [] });
    await kill(count);
    servers.pop();
    expect(await temp.dmg(['pool', 'create', '--scm-size=32MB', '--nvme-size=32MB', 'tank'])).toMatchObject({ code: 0 });
    await untilReplicated([...servers.keys()], Math.min(count, 3));
    await using pool = await daos.poolConnect('tank');
    for (const [label, props] of Object.entries(CONTAINERS)) {
      await pool.contCreate({ label, props });
      await withStore(label, async (kv) => Promise.all(KEYS.map((key) => kv.put(key, key))));
    }
  }

  const kill = (...ranks: number[]) => Promise.all(ranks.map((rank) => temp.system.killServer(servers[rank]!)));
  const restart = (...ranks: number[]) => ranks.map((rank) => temp.system.startServer(servers[rank]!));
  const dryRun = () => systemRecover(admin, { dryRun: true });
  const untilListening = () => until(async () => (await dryRun().catch(() => undefined)) !== undefined, 200);

  async function withStore(label: string, work: (kv: KvObject) => Promise<unknown>): Promise<void> {
    await using pool = await daos.poolConnect('tank');
    await using container = await pool.contOpen(label, { mode: 'rw' });
    await work(await container.kv('store'));
  }

  const read = (kv: KvObject) => Promise.all(KEYS.map((key) => kv.get(key, { encoding: 'utf8' })));
  const expectData = (label: string) => withStore(label, async (kv) => expect(await read(kv)).toEqual(KEYS));

  /** Exactly these ranks are in the pool, its rebuild is over, and both services have so many replicas on them. */
  async function untilReplicated(ranks: readonly number[], count: number): Promise<void> {
    const addresses = ranks.map((rank) => `127.0.0.1:${temp.system.folder.readPlan()[servers[rank]!]?.port}`);
    const isReached = async (): Promise<boolean> => {
      const { serviceRanks, disabledTargets, rebuild } = await poolQuery(admin, 'tank', ['rebuild'], { timeoutMs: 5_000 });
      const { replicas } = await leaderQuery(admin);
      const isOn = <T>(list: readonly T[], allowed: readonly T[]): boolean =>
        list.length >= count && list.every((one) => allowed.includes(one));
      return (
        disabledTargets === servers.length - ranks.length &&
        rebuild?.state !== 'busy' &&
        isOn(serviceRanks, ranks) &&
        isOn(replicas, addresses)
      );
    };
    await until(() => isReached().catch(() => false), 300);
  }

  it(
    'resumes a mirror from one rank while a client waits, and takes the other back with its unreplicated data',
    async () => {
      await start(2);
      expect(await dryRun()).toMatchObject({ hasQuorum: true, lostRanks: [], losses: [], problems: [] });
      await withStore('copies', async (kv) => {
        await kill(0);
        const waiting = kv.put('during', 'the outage', { timeoutMs: TIMEOUT_MS });
        const losses = [expect.stringMatching(/pool tank loses the data without redundancy .*plain.* on rank 0$/)];
        expect(await dryRun()).toMatchObject({ hasQuorum: false, lostRanks: [0], losses, needsForce: false, obstacle: '' });
        expect((await temp.dmg(['system', 'recover'])).stdout).toMatch(/ranks given up: 0\n.*the system has recovered\n/s);
        await waiting;
        expect(await read(kv)).toEqual(KEYS);
      });
      expect(await systemRecover(admin)).toMatchObject({ hasQuorum: true, lostRanks: [], returningRanks: [] });

      restart(0);
      await until(async () => (await dryRun()).returningRanks.length > 0, 200);
      expect(await systemRecover(admin)).toMatchObject({ hasQuorum: true, returningRanks: [0] });
      await untilReplicated([0, 1], 2);
      await until(
        () =>
          expectData('plain').then(
            () => true,
            () => false,
          ),
        500,
      );
      await withStore('copies', async (kv) => expect(await kv.get('during', { encoding: 'utf8' })).toBe('the outage'));
    },
    TIMEOUT_MS,
  );

  it(
    'names damaged replicas, replaces them, and refuses to resume from an excluded rank',
    async () => {
      await start(2);
      await kill(0, 1);
      const scm = join(temp.storageOf(1), 'scm');
      const files = readdirSync(scm, { recursive: true, encoding: 'utf8' }).filter((name) =>
        /\/(rdb-pool|raft\.db)(-log\.\d+)?$/.test(name),
      );
      for (const name of files) writeFileSync(join(scm, name), Buffer.alloc(16_384, 'y'), { flag: 'r+' });
      restart(0, 1);
      await untilListening();
      await until(async () => (await dryRun()).lostRanks.length === 0, 200);
      const problems = [/system database is unreadable/, /service of pool tank is/].map((text) => ({
        rank: 1,
        text: expect.stringMatching(text),
      }));
      expect(await systemRecover(admin)).toMatchObject({ hasQuorum: false, lostRanks: [], losses: [], problems });
      await untilReplicated([0, 1], 2);
      await expectData('plain');

      await poolExclude(admin, 'tank', { ranks: [1], force: true });
      await until(async () => (await poolQuery(admin, 'tank', ['rebuild'])).rebuild?.state === 'done', 300);
      await kill(0);
      const obstacle = 'rank 1 was excluded from it, and has no current data';
      expect(await dryRun()).toMatchObject({ hasQuorum: false, obstacle: expect.stringContaining(obstacle) });
      await expect(systemRecover(admin, { force: true })).rejects.toThrow(obstacle);
      restart(0);
      await expectData('copies');
    },
    TIMEOUT_MS,
  );

  it(
    'serves without a command after two losses in turn, and completes an interrupted recovery from a third',
    async () => {
      await start(4);
      await kill(0);
      await untilReplicated([1, 2, 3], 3);
      await kill(1);
      await expectData('copies');
      expect(await dryRun()).toMatchObject({ hasQuorum: true });
      await until(async () => {
        const { disabledTargets, rebuild } = await poolQuery(admin, 'tank', ['rebuild']);
        return disabledTargets === 2 && rebuild?.state === 'done';
      }, 300);

      await kill(2);
      expect(await dryRun()).toMatchObject({ hasQuorum: false, lostRanks: [0, 1, 2], needsForce: false });
      const interrupted = systemRecover(admin).catch(() => undefined);
      // The state may pass before a new dmg process has started.
      const isChecking = async () => (await systemQuery(admin)).members.some(({ state }) => state === 'checkerstarted');
      await until(() => isChecking().catch(() => false), 20);
      await kill(3);
      await interrupted;
      restart(3);
      await untilListening();
      expect(await systemRecover(admin)).toMatchObject({ hasQuorum: false, lostRanks: [0, 1, 2] });
      await expectData('copies');
      expect(await dryRun()).toMatchObject({ hasQuorum: true });
    },
    TIMEOUT_MS,
  );
});
