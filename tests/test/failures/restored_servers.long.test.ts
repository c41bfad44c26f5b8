import { execFileSync } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Container } from '@daos/client';
import { pause } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { Runbook } from '../../src/runbook.js';

const SERVERS = [0, 1, 2];
const KEYS = Array.from({ length: 12 }, (_, index) => `key${index}`);
/** Peers witness a rank's progress once a second. */
const WITNESSED_MS = 3000;
const REDUNDANCY_FACTORS = { triple: 2, double: 1, coded: 1, idle: 1 };
const valueOf = (version: number): string => String(version).repeat(20_000);

// The cases are the steps of one recovery.
describe('three servers that are restored from images of different moments', () => {
  let temp: TempSystem;
  let started: Promise<void>;
  const steps: string[] = [];

  const storageOf = (server: number): string => join(temp.system.folder.dir, 'storage', `engine${server}`);
  const imageOf = (server: number): string => join(temp.work, `image${server}`);
  const dryRun = async () => JSON.parse(await run('dmg', '--json system accept-rollback --dry-run')).response;
  const untilAdvised = (subject: string) =>
    Promise.race([started, until(() => steps.some((step) => step.includes(subject) && step.includes('system accept-rollback')), 200)]);

  async function run(program: 'dmg' | 'daos', line: string): Promise<string> {
    const { code, stdout, stderr } = await temp[program](line.split(' '), { timeoutMs: 180_000 });
    if (code !== 0) throw new Error(`${program} ${line} exited with ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  async function withContainer<T>(label: string, work: (container: Container) => Promise<T>): Promise<T> {
    const daos = await daosInit({ agentDir: temp.system.agentDir });
    try {
      return await work(await (await daos.poolConnect('tank')).contOpen(label, { mode: 'rw' }));
    } finally {
      await daos.close();
    }
  }

  const write = (label: string, version: number) =>
    withContainer(label, async (container) => {
      const kv = await container.kv('store', label === 'coded' ? { class: 'EC_2P1G1' } : {});
      for (const key of KEYS) await kv.put(key, valueOf(version));
    });

  /** The distinct versions of all values; -1 for a value that was never written. */
  const versionsIn = (label: string) =>
    withContainer(label, async (container) => {
      const kv = await container.kv('store');
      const values = await Promise.all(KEYS.map((key) => kv.get(key, { encoding: 'utf8' })));
      return [...new Set(values.map((value) => SERVERS.findIndex((version) => value === valueOf(version))))];
    });

  function takeImage(server: number): void {
    const engines = temp.system.enginePids();
    for (const pid of engines) process.kill(pid, 'SIGSTOP');
    try {
      execFileSync('cp', ['-a', '--sparse=always', storageOf(server), imageOf(server)]);
    } finally {
      for (const pid of engines) process.kill(pid, 'SIGCONT');
    }
  }

  async function restoreImages(): Promise<void> {
    await temp.system.killAll();
    for (const server of SERVERS) {
      rmSync(storageOf(server), { recursive: true });
      renameSync(imageOf(server), storageOf(server));
    }
    steps.length = 0;
    started = temp.system.start();
    started.catch(() => undefined);
  }

  beforeAll(async () => {
    temp = await TempSystem.start({ servers: SERVERS.length, targets: 1, size: 1_000_000_000n, onStep: (step) => steps.push(step) });
    for (const [label, factor] of Object.entries(REDUNDANCY_FACTORS)) {
      await run('daos', `container create tank ${label} --properties=rd_fac:${factor},rd_lvl:rank`);
    }
    await write('idle', 0);
    for (const server of SERVERS) {
      await run('dmg', `system set-attr image:${server}`);
      for (const label of ['triple', 'double', 'coded']) await write(label, server);
      await pause(WITNESSED_MS);
      takeImage(server);
    }
    await restoreImages();
  });
  afterAll(() => temp.remove());

  it('name the command while the system database has no quorum, which a dry run does not change', async () => {
    await untilAdvised('system database');
    const kept = expect.stringMatching(`:${temp.system.folder.readPlan()[2]?.port}$`);
    expect(await dryRun()).toMatchObject({ database: { state: 'rolled_back', kept_address: kept }, pools: null });
    await expect(run('dmg', 'system query')).rejects.toThrow('dmg system accept-rollback');
  });

  it('name the command while the pool service has no quorum, which a dry run does not change', async () => {
    await run('dmg', 'system accept-rollback --database-only');
    await untilAdvised('pool tank');
    const { pools } = await dryRun();
    expect(pools).toMatchObject([{ label: 'tank', state: 'rolled_back', at_risk: [{ rd_fac: 0 }, { rd_fac: 1 }] }]);
    await expect(run('dmg', 'pool query tank')).rejects.toThrow(/no quorum.*dmg system accept-rollback/s);
    expect(await dryRun()).toMatchObject({ pools: [{ state: 'rolled_back' }] });
  });

  it('serve the newest state after the command, or fail for a container that it has listed', async () => {
    const output = await (await Runbook.read(() => temp)).follow('Servers were restored from images');
    await started;
    const listed = /Unhealthy containers of pool tank: (.*)/.exec(output)?.[1]?.split(', ') ?? [];
    expect(listed.sort()).toEqual(['coded', 'double']);
    expect(await run('dmg', 'system get-attr image')).toMatch(/image +2/);
    expect([await versionsIn('triple'), await versionsIn('idle')]).toEqual([[2], [0]]);
    for (const label of ['triple', 'idle']) await run('daos', `container check tank ${label}`);
    for (const label of listed) await expect(versionsIn(label)).rejects.toMatchObject({ der: 'RF' });
  });

  it('have replicas that agree in a container that is set healthy, and nothing more to accept', async () => {
    await run('daos', 'container set-prop tank double status:healthy');
    await run('daos', 'container check tank double');
    expect([1, 2]).toEqual(expect.arrayContaining(await versionsIn('double')));
    expect(await run('dmg', 'system accept-rollback')).toContain('Nothing is rolled back\nUnhealthy containers of pool tank: coded\n');
  });

  it.each([0, WITNESSED_MS])('agree after --force, when the images are two writes and at least %d ms apart', async (apartMs) => {
    await withContainer('triple', async (container) => {
      const kv = await container.kv(`close${apartMs}`);
      for (const server of SERVERS) {
        await kv.put('key', valueOf(server));
        // A write that is only prepared in the images is aborted. These commit it on all replicas, and flush that.
        await container.objOpen(kv.oid, { mode: 'rw' }).verify(undefined);
        await kv.put('other', '.');
        await pause(apartMs);
        takeImage(server);
      }
    });
    await restoreImages();
    // The start completes only if the rollback escapes detection, which on a busy host it may not, even without a pause.
    await untilAdvised('');
    await run('dmg', 'system accept-rollback --force');
    await started;
    await run('daos', 'container check tank triple');
    const value = await withContainer('triple', async (container) => (await container.kv(`close${apartMs}`)).get('key'));
    expect(String(value)).toBe(valueOf(2));
  });
});
