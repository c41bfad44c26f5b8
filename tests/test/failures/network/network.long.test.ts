import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { seededRandom, type Random } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';

import { isInstalled, mountObstacle } from '../../../src/mounts.js';
import { CLIENTS, Cluster, FABRIC_PORT, SERVERS, exec } from './cluster.js';
import { violations, type Operation } from '../../../src/history.js';

/** Some faults end before the pool reacts, some before failure detection does, and with a larger maximum some long after both. */
const SECONDS_MAX = Number(process.env['DAOS_TEST_FAULT_SECONDS'] ?? 25);
const HEALTH_MS = 240_000;
/** Acknowledged writes that an old image lacks. */
const WRITES_AFTER_IMAGE = 100;

interface Strike {
  readonly cluster: Cluster;
  readonly victim: string;
  readonly other: string;
  readonly lasts: () => Promise<void>;
  /** Resolves when the clients have had this many more writes acknowledged. */
  readonly written: (writes: number) => Promise<void>;
}

const FAULTS: Record<string, (strike: Strike) => Promise<void>> = {
  /** One client is on the far side, too. */
  async fullCut({ cluster: { hosts }, victim, lasts }) {
    const far = [victim, 'client2'];
    for (const near of hosts.names.filter((name) => !far.includes(name))) {
      await Promise.all(far.flatMap((name) => [hosts.deafen(near, name), hosts.deafen(name, near)]));
    }
    await lasts();
  },
  async partialCut({ cluster: { hosts }, victim, other, lasts }) {
    await Promise.all([hosts.deafen(victim, other), hosts.deafen(other, victim)]);
    await lasts();
  },
  /** The victim can open connections, but accepts none. */
  async oneWayCut({ cluster: { hosts }, victim, lasts }) {
    await hosts.drop(victim, `iifname eth0 tcp dport { 10001, ${FABRIC_PORT}-${FABRIC_PORT + 9} }`);
    await lasts();
  },
  async blockedPort({ cluster: { hosts }, victim, lasts }) {
    await hosts.drop(victim, `tcp dport ${FABRIC_PORT + 2}`);
    await lasts();
  },
  async frozenDisk({ cluster, victim, lasts }) {
    await exec('fsfreeze', ['--freeze', cluster.path(victim, 'disk')]);
    await lasts().finally(() => exec('fsfreeze', ['--unfreeze', cluster.path(victim, 'disk')]));
  },
  /** The image is taken while the server runs. */
  async oldImage({ cluster, victim, written }) {
    const [data, image] = [join(cluster.path(victim, 'disk'), 'daos'), cluster.path(victim, 'image')];
    await cluster.signalServer(victim, 'SIGSTOP');
    await exec('cp', ['-a', '--sparse=always', data, image]).finally(() => cluster.signalServer(victim, 'SIGCONT'));
    await written(WRITES_AFTER_IMAGE);
    await cluster.signalServer(victim, 'SIGKILL');
    await exec('sh', ['-ec', 'rm -r "$0"; mv "$1" "$0"', data, image]);
    cluster.startServer(victim);
  },
};
const KINDS = process.env['DAOS_TEST_CHAOS_KINDS']?.split(',') ?? Object.keys(FAULTS);
const COUNT = Number(process.env['DAOS_TEST_CHAOS_FAULTS'] ?? 3);
const canRun = process.getuid?.() === 0 && !mountObstacle() && ['nft', 'ip', 'fsfreeze', 'mkfs.ext4'].every(isInstalled);

/** Every kind occurs once in each round, in random order. */
function schedule(random: Random): (readonly [kind: string, seconds: number, victim: string, other: string])[] {
  const kinds: string[] = [];
  while (kinds.length < COUNT) for (const left = [...KINDS]; left.length > 0;) kinds.push(...left.splice(random.below(left.length), 1));
  return kinds.slice(0, COUNT).map((kind) => {
    const victim = random.below(SERVERS.length);
    const other = (victim + 1 + random.below(SERVERS.length - 1)) % SERVERS.length;
    return [kind, 3 + random.below(SECONDS_MAX - 2), SERVERS[victim]!, SERVERS[other]!] as const;
  });
}

(canRun ? describe : describe.skip).each(seedsOf('failures/network', 1))('network faults under load, DAOS_SEED=%d', (seed) => {
  const cluster = new Cluster();
  const clients: ChildProcess[] = [];
  const counts: Record<string, number> = {};
  const count = (name: string): number => (counts[name] = (counts[name] ?? 0) + 1);
  let history: Operation[] = [];
  let hasFailed = false;

  const idle = (client: ChildProcess): Promise<void> =>
    new Promise((resolve) => {
      const listener = (message: unknown): void => void (message === 'idle' && (client.off('message', listener), resolve()));
      client.on('message', listener);
    });
  const order = (what: 'stop' | 'once'): Promise<unknown> => Promise.all(clients.map((client) => (client.send(what), idle(client))));
  const acknowledged = (): number => history.filter(({ kind, error }) => kind === 'write' && error === undefined).length;
  const written = (writes: number, before = acknowledged()): Promise<void> => until(() => acknowledged() >= before + writes, 100);
  const health = (): Promise<string> => cluster.dmg('pool', 'query', '--health-only', 'tank').catch(String);
  const isHealthy = (text: string): boolean => /disabled=0,[\s\S]*redundancy: normal/.test(text) && !/Problem: (?!warning)/.test(text);

  beforeAll(async () => {
    await cluster.start();
    for (const [number, name] of CLIENTS.entries()) {
      const command = [
        process.execPath,
        fileURLToPath(new URL('client.js', import.meta.url)),
        `${number}`,
        cluster.path(name, 'mount'),
        `${seed}`,
      ];
      const client = cluster.hosts.spawn(name, command, { env: cluster.envOf(name), stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
      clients.push(client.on('message', (message) => typeof message === 'object' && history.push(message as Operation)));
      await idle(client);
    }
  }, 400_000);
  afterAll(async () => {
    process.stdout.write(`network chaos, seed ${seed}: ${JSON.stringify(counts)}${hasFailed ? `; the logs are in ${cluster.dir}` : ''}\n`);
    for (const client of clients) client.kill('SIGKILL');
    await cluster.remove(hasFailed);
  });

  it.each(schedule(seededRandom(seed)))(
    'fault %#, %s for %d s on %s: the history is linearizable, and health returns without a command',
    async (kind, seconds, victim, other) => {
      if (hasFailed) throw new Error('an earlier fault has left the system in an unknown state');
      hasFailed = true;
      for (const client of clients) client.send('run');
      await written(20);
      await FAULTS[kind]!({ cluster, victim, other, written, lasts: () => sleep(1000 * seconds) });
      await cluster.hosts.heal();
      // Twice: failure detection may still act on what has just ended.
      await until(async () => isHealthy(await health()) && isHealthy(await sleep(3000).then(health)), 2000);
      await order('stop');
      const calmMs = Number(process.hrtime.bigint()) / 1e6;
      await order('once');
      expect(violations(history)).toEqual([]);
      expect(history.filter(({ startMs, error }) => startMs > calmMs && error !== undefined)).toEqual([]);
      expect(await cluster.dmg('pool', 'list-transactions', 'tank')).toBe('No transactions are in doubt\n');
      for (const { kind, error, startMs } of history) if (startMs > 0) count(error === undefined ? kind : 'failed');
      history = history.filter((operation) => operation.kind === 'write').map((operation) => ({ ...operation, startMs: 0 }));
      count(kind);
      process.stdout.write(`network chaos, seed ${seed}: passed ${kind} for ${seconds} s on ${victim}\n`);
      hasFailed = false;
    },
    1000 * SECONDS_MAX + 2 * HEALTH_MS,
  );
});
