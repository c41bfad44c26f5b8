import { execFile } from 'node:child_process';
import { mkdtemp, readFile, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { daosInit, type Container } from '@daos/client';
import type { ObjectId } from '@daos/common';
import { FEATURE_LEVEL } from '@daos/common/internal';
import { until } from '@daos/gurt/testing';
import { LocalSystem } from '@daos/local-app';

import { WORKSPACE, runCommand } from '../src/index.js';
import { oldCheckout } from '../src/old_checkout.js';

const PREVIOUS_COMMIT = 'f63dc609';
/** 0.6.0, the last release that is refused. */
const REFUSED_COMMIT = 'e07bf27b';
/** The first and the last build of 0.1.0, and 0.2.0. */
const OLDEST_COMMITS = ['9f29beb', '01ccceaa', '0a20264a'];
const REMEDY = /runs a version before 0\.7\.0, and engines of 0\.8\.0 mix only with those of 0\.7\.0: stop all servers, upgrade them/;
const MINUTE_MS = 60_000;
/** A client that has waited so long connects anew. */
const PATIENCE_MS = 10_000;
/** Between two writes of a client. At full speed, the writers take the CPU time that servers need to start. */
const PAUSE_MS = 25;

/** A built checkout of the previous release. Without one it is built from the history, once. */
const { DAOS_OLD_CHECKOUT: chosen } = process.env;

async function withContainer<T>(agentDir: string, use: (cont: Container) => Promise<T>): Promise<T> {
  await using daos = await daosInit({ agentDir });
  const pool = await daos.poolConnect('tank', { timeoutMs: PATIENCE_MS });
  return await use(await pool.contOpen('kept', { mode: 'rw', timeoutMs: PATIENCE_MS }));
}

/** Clients that write one key after another, each into a store of its own, and connect anew whenever the system was away. */
class Writers {
  readonly errors: unknown[] = [];
  private readonly acknowledged: number[];
  private readonly writing: Promise<unknown>;
  private isOver = false;

  private constructor(
    private readonly agentDir: string,
    private readonly oids: readonly ObjectId[],
    private readonly timeoutMs: number,
  ) {
    this.acknowledged = oids.map(() => 0);
    this.writing = Promise.all(oids.map((oid, writer) => this.write(oid, writer)));
  }

  /** In a new container with two replicas of everything. */
  static async start(agentDir: string, timeoutMs = PATIENCE_MS): Promise<Writers> {
    const args = ['container', 'create', 'tank', 'kept', '--properties=rd_fac:1,rd_lvl:rank'];
    expect(await runCommand('daos', 'daos', args, { env: { DAOS_AGENT_DRPC_DIR: agentDir } })).toMatchObject({ code: 0 });
    const make = (cont: Container) => Promise.all([0, 1, 2, 3].map(async () => (await cont.kvCreate()).oid));
    const writers = new Writers(agentDir, await withContainer(agentDir, make), timeoutMs);
    await writers.progress();
    return writers;
  }

  /** Resolves when each of them has written so many more. */
  async progress(count = 50): Promise<void> {
    const before = [...this.acknowledged];
    await until(() => !this.acknowledged.some((now, writer) => now < (before[writer] ?? 0) + count), 50);
  }

  /** Ends them, and looks whether everything is there that was acknowledged. */
  async finish(): Promise<void> {
    this.isOver = true;
    await this.writing;
    await withContainer(this.agentDir, async (cont) => {
      for (const [writer, oid] of this.oids.entries()) {
        const kv = cont.kvOpen(oid);
        for (let i = 0; i < (this.acknowledged[writer] ?? 0); i++) expect(await kv.get(`${i}`, 'utf8')).toBe(`${writer}:${i}`);
      }
    });
  }

  private async write(oid: ObjectId, writer: number): Promise<void> {
    while (!this.isOver) {
      const writing = withContainer(this.agentDir, async (cont) => {
        const kv = cont.kvOpen(oid, { mode: 'rw' });
        while (!this.isOver) {
          const next = this.acknowledged[writer] ?? 0;
          await kv.put(`${next}`, `${writer}:${next}`, { timeoutMs: this.timeoutMs });
          this.acknowledged[writer] = next + 1;
          await sleep(PAUSE_MS);
        }
      });
      await writing.catch((error: unknown) => {
        this.errors.push(error);
        return sleep(200);
      });
    }
  }
}

/** A local system whose servers may be of different checkouts. */
class MixedSystem extends LocalSystem {
  /** Of each server; the agent is of the first one's at the start. */
  readonly checkouts: string[];

  constructor(dir: string, checkout: string, servers: number) {
    super({ dir, servers, targets: 1 });
    this.checkouts = Array.from({ length: servers }, () => checkout);
  }

  override program(app: string, name: string, ...args: string[]): [string, ...string[]] {
    const server = this.checkouts.findIndex((_, index) => args.includes(this.folder.serverConfig(index)));
    return [process.execPath, join(this.checkouts[Math.max(server, 0)] ?? '', 'apps', app, 'bin', `${name}.mjs`), ...args];
  }

  /** The client of this release would refuse old servers. */
  protected override async createDefaultContainer(): Promise<void> {}

  async change(server: number, checkout: string): Promise<void> {
    expect(await this.stopServer(server)).toBe(true);
    this.checkouts[server] = checkout;
    this.startServer(server);
  }

  async dmg(...args: string[]): Promise<string> {
    const { stdout, stderr } = await runCommand('dmg', 'dmg', ['-o', this.controlConfig, ...args]);
    return stdout + stderr;
  }

  serverLog(server: number): Promise<string> {
    return readFile(this.folder.serverLog(server), 'utf8');
  }

  async untilHealthy(): Promise<void> {
    await until(async () => /\[0-2\]\s+Joined/.test(await this.dmg('system', 'query')), 1000);
    await until(async () => /disabled=0,(?![\s\S]*Problem)[\s\S]*redundancy: normal/.test(await this.dmg('pool', 'query', 'tank')), 1000);
  }

  /** Runs `body` with `cont`, in a client of that checkout. Returns what it prints. */
  async runClient(checkout: string, body: string): Promise<string> {
    const program = `import { daosInit } from '${checkout}/packages/client/dist/src/index.js';
      const pool = await (await daosInit()).poolConnect('tank');
      ${body};
      process.exit();`;
    const env = { ...process.env, NODE_OPTIONS: '', DAOS_AGENT_DRPC_DIR: this.agentDir };
    return (await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { env })).stdout.trim();
  }
}

let folder: string;
let system: MixedSystem | undefined;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'daos-upgrade-'));
});
afterEach(async () => {
  await system?.stop();
  await rm(folder, { recursive: true, force: true });
});

async function startSystem(checkout: string): Promise<MixedSystem> {
  system = new MixedSystem(join(folder, 'system'), checkout, 3);
  await system.start();
  return system;
}

/** With a replica of the pool's service on each server, so that one that stops leaves the pool. */
async function startReplicated(checkout: string): Promise<MixedSystem> {
  const mixed = await startSystem(checkout);
  await mixed.dmg('pool', 'destroy', '--force', '--recursive', 'tank');
  await mixed.dmg('pool', 'create', '--size=1GB', 'tank');
  return mixed;
}

const STORE = `await pool.contCreate({ label: 'stored', props: { rd_fac: '1', rd_lvl: '1' } });
  const kv = await (await pool.contOpen('stored', { mode: 'rw' })).kvCreate();
  for (let i = 0; i < 100; i++) await kv.put('key' + i, Buffer.from('value' + i));
  console.log(\`{ hi: \${kv.oid.hi}n, lo: \${kv.oid.lo}n }\`)`;
const countIntact = (oid: string): string => `const kv = (await pool.contOpen('stored')).kvOpen(${oid});
  let intact = 0;
  for (let i = 0; i < 100; i++) intact += Buffer.from(await kv.get('key' + i)).toString() === 'value' + i;
  console.log(String(intact))`;

/** The remedy: all servers stop, and start with this release. The data is then there, for old and new clients. */
async function upgradeOffline(mixed: MixedSystem, old: string, oid: string): Promise<void> {
  await mixed.stop();
  mixed.checkouts.fill(WORKSPACE);
  await mixed.start();
  for (const checkout of [old, WORKSPACE]) expect(await mixed.runClient(checkout, countIntact(oid))).toBe('100');
  const writers = await Writers.start(mixed.agentDir);
  expect(await mixed.dmg('pool', 'query', 'tank')).toContain('Pool upgrade needed');
  await mixed.untilHealthy();
  expect(await mixed.dmg('pool', 'upgrade', 'tank')).toContain('succeeded');
  expect(await mixed.dmg('-j', 'pool', 'query', 'tank')).toContain(`"feature_level": ${FEATURE_LEVEL},`);
  await writers.progress();
  await writers.finish();
  expect(await mixed.runClient(WORKSPACE, countIntact(oid))).toBe('100');
}

it(
  'the previous release is upgraded and downgraded one server after the other, while clients write without an error',
  async () => {
    const previous = chosen ?? (await oldCheckout(PREVIOUS_COMMIT, { isBundled: true }));
    const mixed = await startReplicated(previous);
    const writers = await Writers.start(mixed.agentDir, MINUTE_MS);
    for (const [server, checkout] of [
      [2, WORKSPACE],
      [0, WORKSPACE],
      [2, previous],
      [1, WORKSPACE],
      [2, WORKSPACE],
    ] as const) {
      await mixed.change(server, checkout);
      await mixed.untilHealthy();
      await writers.progress();
    }
    await writers.finish();
    expect(writers.errors).toEqual([]);
    const logs = (await readdir(mixed.folder.logDir)).map((name) => readFile(join(mixed.folder.logDir, name), 'utf8'));
    const text = (await Promise.all(logs)).join();
    expect([/has left the pool for a planned stop/.test(text), REMEDY.test(text)]).toEqual([true, false]);
  },
  25 * MINUTE_MS,
);

it(
  'the previous release serves a scrubbed pool until its upgrade, and then refuses it and leaves it intact',
  async () => {
    const previous = chosen ?? (await oldCheckout(PREVIOUS_COMMIT, { isBundled: true }));
    const mixed = await startReplicated(previous);
    const oid = await mixed.runClient(previous, STORE);
    const restartAs = async (checkout: string): Promise<void> => {
      await mixed.dmg('system', 'stop');
      await Promise.all([0, 1, 2].map((server) => mixed.stopServer(server)));
      mixed.checkouts.fill(checkout);
      for (const server of [0, 1, 2]) mixed.startServer(server);
    };
    const serveAs = async (checkout: string): Promise<void> => {
      await restartAs(checkout);
      await mixed.untilHealthy();
      expect(await mixed.runClient(checkout, countIntact(oid))).toBe('100');
    };
    const lastScrub = (): Promise<string> => mixed.dmg('pool', 'scrub', '--query', 'tank');

    await serveAs(WORKSPACE);
    await mixed.dmg('pool', 'scrub', '--wait', 'tank');
    const scrubbed = await lastScrub();
    expect(scrubbed).toMatch(/done/);
    await serveAs(previous);
    await serveAs(WORKSPACE);
    expect(await lastScrub()).toBe(scrubbed);

    expect(await mixed.dmg('pool', 'upgrade', 'tank')).toContain('succeeded');
    const version = async (): Promise<unknown> => /version=\d+/.exec(await mixed.dmg('pool', 'query', 'tank'))?.[0];
    const before = await version();
    await restartAs(previous);
    await until(async () => (await mixed.dmg('pool', 'query', 'tank')).includes('DER_DF_INCOMPT'), 1000);
    await expect(mixed.runClient(previous, countIntact(oid))).rejects.toThrow(/DER_DF_INCOMPT/);
    await serveAs(WORKSPACE);
    expect([await version(), await lastScrub()]).toEqual([before, scrubbed]);
  },
  25 * MINUTE_MS,
);

it(
  'a system of 0.6.0 refuses new clients and a new server, and is upgraded offline',
  async () => {
    const old = await oldCheckout(REFUSED_COMMIT, { isBundled: true });
    const mixed = await startReplicated(old);
    const oid = await mixed.runClient(old, STORE);
    await expect(mixed.runClient(WORKSPACE, '')).rejects.toThrow(/DER_NOTSUPPORTED.*needs servers of version 0\.7\.0 or later/);

    const joins = async (): Promise<number> => (await mixed.serverLog(2)).split('is ready: rank').length;
    const before = await joins();
    await mixed.change(2, WORKSPACE);
    await until(async () => REMEDY.test(await mixed.serverLog(2)), 500);
    expect(await mixed.dmg('system', 'start', '--ranks=0-2')).toMatch(REMEDY);
    expect([await joins(), await mixed.runClient(old, countIntact(oid))]).toEqual([before, '100']);
    await upgradeOffline(mixed, old, oid);
  },
  25 * MINUTE_MS,
);

it(
  'an engine of 0.6.0 that joins this release is stopped, and is not reintegrated',
  async () => {
    const old = await oldCheckout(REFUSED_COMMIT, { isBundled: true });
    const mixed = await startReplicated(WORKSPACE);
    const writers = await Writers.start(mixed.agentDir, MINUTE_MS);
    await mixed.change(2, old);
    await until(async () => REMEDY.test(await mixed.dmg('system', 'query', '--verbose')), 500);
    await writers.progress();
    expect(await mixed.dmg('pool', 'query', 'tank')).toContain('disabled=1,');
    await mixed.change(2, WORKSPACE);
    await mixed.untilHealthy();
    await writers.finish();
    expect(writers.errors).toEqual([]);
  },
  25 * MINUTE_MS,
);

it(
  'a server that an offline upgrade has missed is stopped, and returns once it is upgraded',
  async () => {
    const old = await oldCheckout(REFUSED_COMMIT, { isBundled: true });
    const mixed = await startReplicated(old);
    const oid = await mixed.runClient(old, STORE);
    await Promise.all([0, 1, 2].map((server) => mixed.stopServer(server)));
    mixed.checkouts.fill(WORKSPACE, 0, 2);
    // The system database still shows the ranks as joined, since no leader has seen them stop.
    const starts = async (server: number): Promise<number> => (await mixed.serverLog(server)).split('engine 0 is ready').length;
    const restart = async (server: number): Promise<void> => {
      const before = await starts(server);
      mixed.startServer(server);
      await until(async () => (await starts(server)) > before, 200);
    };
    await Promise.all([0, 1].map(restart));
    mixed.startServer(2);
    await until(async () => REMEDY.test(await mixed.dmg('system', 'query', '--verbose')), 500);
    await mixed.change(2, WORKSPACE);
    await mixed.untilHealthy();
    expect(await mixed.runClient(WORKSPACE, countIntact(oid))).toBe('100');
  },
  25 * MINUTE_MS,
);

it.each(OLDEST_COMMITS)(
  'a system of commit %s is upgraded offline',
  async (commit) => {
    const old = await oldCheckout(commit, { isBundled: commit !== OLDEST_COMMITS[0] });
    const mixed = await startSystem(old);
    await upgradeOffline(mixed, old, await mixed.runClient(old, STORE));
  },
  25 * MINUTE_MS,
);
