import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit, type Daos, type Pool } from '@daos/client';
import { until } from '@daos/gurt/testing';

import { FAST_DETECTION, TempSystem } from '../../src/index.js';

const KEYS = Array.from({ length: 30 }, (_, i) => `key${i}`);

describe('a rank that fails and returns', () => {
  let temp: TempSystem;
  let daos: Daos;
  let pool: Pool;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 1, engineEnv: FAST_DETECTION });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    pool = await daos.poolConnect('tank');
  });
  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });

  async function dmg(command: string): Promise<string> {
    const { code, stdout, stderr } = await temp.dmg(command.split(' '));
    if (code !== 0) throw new Error(`dmg ${command}: ${stderr}${stdout}`);
    return stdout;
  }

  /** The first health report of the pool that matches. */
  async function reported(pattern: RegExp): Promise<string> {
    let text = '';
    await until(async () => pattern.test((text = (await temp.dmg(['pool', 'query', '--health-only', 'tank'])).stdout)), 300);
    return text;
  }

  async function filled(container: string, className: string) {
    const kv = await (await pool.contOpen(container, { mode: 'rw' })).kvCreate({ class: className });
    for (const key of KEYS) await kv.put(key, key);
    return kv;
  }

  it('is reported while it is away, and is reintegrated without a command; its containers are healthy again', async () => {
    await pool.contCreate({ label: 'copies', props: { rd_fac: '1', rd_lvl: '1' } });
    await pool.contCreate({ label: 'coded', props: { rd_fac: '1', rd_lvl: '1' } });
    const [single, copies, coded] = [await filled('home', 'SX'), await filled('copies', 'RP_2GX'), await filled('coded', 'EC_2P1G1')];
    const healthy = await temp.daos(['health', 'check']);
    expect(healthy).toMatchObject({ code: 0, stdout: expect.stringContaining('tank: healthy') });
    expect(healthy.stdout).toContain('- Failures tolerated: data 0 (container home), pool service 1, management service 0\n');

    await dmg('system set-prop self_heal:none');
    await dmg('system stop --ranks=2');
    expect(await reported(/Dead ranks: 2/)).toMatch(/Unavailable containers: home\n.*Next command: dmg system start --ranks=2\n/s);
    // the pool service, too, has heard from failure detection
    await until(async () => (await pool.query()).isDegraded, 300);
    await pool.contOpen('copies', { mode: 'ro' });
    expect(await dmg('system query --ranks=2')).toContain('Stopped');

    await dmg('system set-prop self_heal:exclude;pool_exclude;pool_rebuild');
    await dmg('system self-heal eval');
    expect(await reported(/disabled=1,.*Rebuild done.*pool service 0/s)).toContain('Data redundancy: degraded');
    const { code, stdout } = await temp.daos(['--verbose', 'health', 'check']);
    expect(code).toBe(1);
    expect(stdout).toMatch(/home +0 +unavailable\s+coded +1 +0\s+copies +1 +1/);
    await copies.put('key0', 'changed');
    await copies.remove('key1');

    await dmg('system start --ranks=2');
    await until(async () => (await temp.daos(['health', 'check'])).code === 0, 300);
    await dmg('pool reintegrate --ranks=2 tank');
    const read = (kv: typeof single) => Promise.all(KEYS.map((key) => kv.get(key, { encoding: 'utf8' })));
    expect([await read(single), await read(coded)]).toEqual([KEYS, KEYS]);
    expect(await read(copies)).toEqual(['changed', undefined, ...KEYS.slice(2)]);
  });

  it('gets a new replica of the pool service when it has lost its own', async () => {
    const replica = join(temp.storageOf(0), 'scm', pool.uuid, 'rdb-pool');
    await dmg('system stop --ranks=0');
    await rm(replica);
    await dmg('system start --ranks=0');
    await until(() => existsSync(replica));
    await until(async () => (await temp.daos(['health', 'check'])).code === 0, 300);
  });

  it('needs a command when it has lost its storage, and its containers stay unclean', async () => {
    await dmg('system stop --ranks=1');
    await reported(/disabled=1,/);
    await rm(join(temp.storageOf(1), 'scm', pool.uuid), { recursive: true });
    await dmg('system start --ranks=1');
    await reported(/rank 1 is back, but is not reintegrated automatically: .*is not on rank 1/);
    await dmg('pool reintegrate --ranks=1 tank');
    const report = await reported(/disabled=0,.*Rebuild done/s);
    expect(report).toMatch(/Unavailable containers: home\n.*Next command: daos container set-prop tank home status:healthy\n/s);
    await expect(pool.contOpen('home', { mode: 'ro' })).rejects.toMatchObject({ der: 'RF' });
  });
});
