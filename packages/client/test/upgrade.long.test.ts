import { daosInit, type Pool } from '../src/index.js';
import { StandaloneSystem } from './harness/standalone_system.js';

const KEYS = Array.from({ length: 30 }, (_, i) => `key ${i}`);
/** The first two objects have all keys, the others one each. */
const keysOf = (object: number): string[] => (object < 2 ? KEYS : KEYS.slice(object, object + 1));

describe('an upgrade of a pool', () => {
  let system: StandaloneSystem;
  beforeAll(async () => {
    system = await StandaloneSystem.start({ targets: 4 });
  });
  afterAll(() => system.remove());

  it('leaves objects that an older layout placed where they are: with one dkey and with many they read back identical', async () => {
    await using daos = await daosInit({ agentDir: system.agentDir });
    const open = (pool: Pool) => pool.contOpen('old', { mode: 'rw' });
    const before = await daos.poolConnect('tank');
    await before.contCreate({ label: 'old', props: { obj_version: '1' } });
    const cont = await open(before);
    const written = await Promise.all(KEYS.map((_, i) => cont.kvCreate({ class: i % 2 === 0 ? 'S1' : 'SX' })));
    for (const [i, kv] of written.entries()) {
      for (const key of keysOf(i)) await kv.put(key, Buffer.from(`${i} ${key}`));
    }
    await system.upgradePool();
    await expect(before.query()).rejects.toThrow(/DER_NO_HDL/);
    await using pool = await daos.poolConnect('tank');
    await using after = await open(pool);
    for (const [i, { oid }] of written.entries()) {
      const kv = after.kvOpen(oid);
      for (const key of keysOf(i)) {
        expect(String(Buffer.from((await kv.get(key)) ?? []))).toBe(`${i} ${key}`);
      }
    }
  });
});
