import { mkdtemp, readFile, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit, type Container } from '@daos/client';
import type { ObjectId } from '@daos/common';
import { FEATURE_LEVEL } from '@daos/common/internal';
import { until } from '@daos/gurt/testing';
import { LocalSystem } from '@daos/local-app';

import { WORKSPACE, runCommand } from '../src/index.js';
import { oldCheckout } from '../src/old_checkout.js';

/** The oldest build whose systems have to go on with this one. */
const OLD_COMMIT = '9f29beb';
/** The last build without leases. */
const RECENT_COMMIT = '01ccceaa';
const MINUTE_MS = 60_000;
/** A client that has waited so long connects anew. */
const PATIENCE_MS = 10_000;
/** Between two writes of a client. At full speed, the writers take the CPU time that servers need to start. */
const PAUSE_MS = 25;

/** A built checkout of the old commit. Without one it is built from the history, once. */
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
    // old engines know no stores with names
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

  async change(server: number, checkout: string): Promise<void> {
    expect(await this.stopServer(server)).toBe(true);
    this.checkouts[server] = checkout;
    this.startServer(server);
  }

  /** How many engines have those prove who they are that call them. */
  async provingEngines(): Promise<number> {
    const logs = this.checkouts.map((_, server) =>
      join(this.folder.logDir, server === 0 ? 'daos_server.log' : `daos_server.${server}.log`),
    );
    const texts = await Promise.all(logs.map((path) => readFile(path, 'utf8')));
    return texts.filter(
      (text) => text.trimEnd().lastIndexOf('requires other engines to authenticate') > text.lastIndexOf('accepts unauthenticated engines'),
    ).length;
  }
}

describe(`a system of three servers of commit ${RECENT_COMMIT}`, () => {
  let folder: string;
  let system: MixedSystem;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'daos-upgrade-'));
    system = new MixedSystem(join(folder, 'system'), await oldCheckout(RECENT_COMMIT, { isBundled: true }), 3);
    await system.start();
  }, 15 * MINUTE_MS);
  afterAll(async () => {
    await system.stop();
    await rm(folder, { recursive: true, force: true });
  });

  const dmg = async (...args: string[]) => (await runCommand('dmg', 'dmg', ['-o', system.controlConfig, ...args])).stdout;

  it(
    'is upgraded and then restarted, one server after the other, without a property and without an error',
    async () => {
      await dmg('pool', 'destroy', '--force', '--recursive', 'tank');
      await dmg('pool', 'create', '--size=1GB', 'tank');
      const writers = await Writers.start(system.agentDir, MINUTE_MS);
      for (const server of [2, 0, 1, 0]) {
        await system.change(server, WORKSPACE);
        await until(async () => /\[0-2\]\s+Joined/.test(await dmg('system', 'query')), 1000);
        await until(async () => /disabled=0,(?![\s\S]*Problem)[\s\S]*redundancy: normal/.test(await dmg('pool', 'query', 'tank')), 1000);
        await writers.progress();
      }
      await writers.finish();
      expect(writers.errors).toEqual([]);
      expect(await dmg('pool', 'query', 'tank')).toMatch(/Pool upgrade needed.*\n- Feature level 3 adds/);
      expect(await dmg('pool', 'upgrade', 'tank')).toContain('succeeded');
      expect(await dmg('-j', 'pool', 'query', 'tank')).toContain(`"feature_level": ${FEATURE_LEVEL},`);
      const logs = (await readdir(system.folder.logDir)).map((name) => readFile(join(system.folder.logDir, name), 'utf8'));
      // The last restart, among new servers, has left the pool instead of holding up its writes.
      expect((await Promise.all(logs)).join()).toMatch(/has left the pool for a planned stop/);
    },
    10 * MINUTE_MS,
  );
});

describe(`a system of three servers of commit ${OLD_COMMIT}`, () => {
  let folder: string;
  let old: string;
  let system: MixedSystem;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'daos-upgrade-'));
    old = chosen ?? (await oldCheckout(OLD_COMMIT, { isBundled: false }));
  }, 15 * MINUTE_MS);
  afterAll(() => rm(folder, { recursive: true, force: true }));
  beforeEach(async () => {
    system = new MixedSystem(await mkdtemp(join(folder, 'system-')), old, 3);
    await system.start();
  }, 5 * MINUTE_MS);
  afterEach(() => system.stop());

  it(
    'is upgraded one server after the other while clients write, and back, and nothing is lost',
    async () => {
      const writers = await Writers.start(system.agentDir);
      for (const [server, checkout] of [
        [2, WORKSPACE],
        [2, old],
        [0, WORKSPACE],
        [2, WORKSPACE],
        [1, WORKSPACE],
      ] as const) {
        await system.change(server, checkout);
        await writers.progress();
      }
      await until(async () => (await system.provingEngines()) >= 3, 500);
      await writers.progress();
      await writers.finish();
    },
    10 * MINUTE_MS,
  );

  it(
    'goes on with the programs of today, all started at once; its pools take the newest layout',
    async () => {
      const writers = await Writers.start(system.agentDir);
      await system.stop();
      system.checkouts.fill(WORKSPACE);
      await system.start();
      await writers.progress();
      expect(await runCommand('dmg', 'dmg', ['-o', system.controlConfig, 'pool', 'upgrade', 'tank'])).toMatchObject({ code: 0 });
      await writers.finish();
    },
    10 * MINUTE_MS,
  );
});
