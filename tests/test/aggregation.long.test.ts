import { daosInit, type KvObject } from '@daos/client';

import { TempSystem } from '../src/index.js';

const MIB = 1024 * 1024;
const KEYS = 16;

/** With one target, whose space is that of the pool: there is one gap to wait for, however the keys are hashed. */
describe('a pool that runs out of space', () => {
  let temp: TempSystem;
  let daos: Awaited<ReturnType<typeof daosInit>>;

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 1 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
  });
  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });

  async function kvInNewPool(label: string, ...sizes: string[]): Promise<KvObject> {
    expect(await temp.dmg(['pool', 'create', ...sizes, label])).toMatchObject({ code: 0 });
    const pool = await daos.poolConnect(label);
    await pool.contCreate({ label: 'c' });
    return (await pool.contOpen('c', { mode: 'rw' })).kvCreate({ class: 'SX' });
  }

  it('makes writers wait for the space of overwritten values', async () => {
    const kv = await kvInNewPool('over', '--scm-size=128MB', '--nvme-size=256MB');
    for (let round = 0; round * KEYS < 320; round++) {
      const value = Buffer.alloc(MIB, round);
      for (let key = 0; key < KEYS; key++) await kv.put(`key ${key}`, value);
      expect(value.equals((await kv.get(`key ${round % KEYS}`)) ?? Buffer.alloc(0))).toBe(true);
    }
  });

  it('refuses writes when it is full of live data, and takes them after dmg pool resize', async () => {
    const kv = await kvInNewPool('full', '--scm-size=16MiB', '--nvme-size=16MiB');
    const put = (key: number) => kv.put(`key ${key}`, Buffer.alloc(MIB, key));
    const resize = (...args: string[]) => temp.dmg(['-j', 'pool', 'resize', ...args, 'full']);
    for (let key = 0; key < 16; key++) await put(key);
    await expect(put(16)).rejects.toMatchObject({ der: 'NOSPACE' });

    for (const [args, message] of [
      [[], 'specify either --size'],
      [['--size=1GB', '--scm-size=1GB'], 'specify either --size'],
      [['--size=0'], 'larger than zero'],
      [['--size=20MiB'], 'a pool cannot shrink'],
      [['--scm-size=32MiB', '--nvme-size=8MiB'], 'a pool cannot shrink: the NVMe tier'],
      [['--nvme-size=100TB'], 'rank 0 has'],
    ] as const) {
      expect(await resize(...args)).toMatchObject({ code: 1, stdout: expect.stringContaining(message) });
    }
    for (const size of ['--nvme-size=24MiB', '--size=80MiB', '--size=80MiB']) expect(await resize(size)).toMatchObject({ code: 0 });
    const { tier_stats: tiers } = JSON.parse((await temp.dmg(['-j', 'pool', 'query', 'full'])).stdout).response;
    expect(tiers).toMatchObject([{ total: 32 * MIB }, { total: 48 * MIB }]);
    for (let key = 16; key < 48; key++) await put(key);
    for (const key of [0, 47]) expect((await kv.get(`key ${key}`))?.every((byte) => byte === key)).toBe(true);
  });
});
