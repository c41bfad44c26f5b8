import { daosInit, type Daos } from '@daos/client';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const KEYS = Array.from({ length: 30 }, (_, i) => `key${i}`);

describe('a container without replicas whose rank was excluded', () => {
  let temp: TempSystem;
  let daos: Daos;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 1 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
  });
  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });

  const setHealthy = (container: string, ...flags: string[]) =>
    temp.daos(['container', 'set-prop', ...flags, 'tank', container, 'status:healthy']);
  const rebuilt = (disabled: number) =>
    until(async () => new RegExp(`disabled=${disabled},.*Rebuild done`, 's').test((await temp.dmg(['pool', 'query', 'tank'])).stdout), 200);

  it('is set healthy once the rank serves again, or when its loss is accepted with --force', async () => {
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'given-up', props: { rd_fac: '0' } });
    const kv = await (await pool.contOpen('home', { mode: 'rw' })).kvCreate({ class: 'SX' });
    for (const key of KEYS) await kv.put(key, key);

    await temp.dmg(['pool', 'exclude', '--force', '--ranks=1', 'tank']);
    await rebuilt(1);
    expect((await setHealthy('given-up')).stderr).toMatch(/DER_RF.*excluded rank 1.*--force/);
    expect(await setHealthy('given-up', '--force')).toMatchObject({ code: 0 });
    await pool.contOpen('given-up', { mode: 'rw' });

    await until(async () => (await temp.dmg(['pool', 'reintegrate', '--ranks=1', 'tank'])).code === 0, 200);
    await until(async () => {
      const { code, stderr } = await setHealthy('home');
      if (code !== 0) expect(stderr).toMatch(/rank 1 is being reintegrated.*DER_BUSY/);
      return code === 0;
    });
    expect(await Promise.all(KEYS.map((key) => kv.get(key, { encoding: 'utf8' })))).toEqual(KEYS);
    await pool.close();
  }, 180_000);
});
