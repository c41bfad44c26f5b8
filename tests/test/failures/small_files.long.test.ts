import { daosInit } from '@daos/client';

import { TempSystem } from '../../src/index.js';

const VALUE = Buffer.alloc(400, 'v');

it('a pool of a given total size has its keys outgrow the metadata tier, with tier_split:shared only', async () => {
  const temp = await TempSystem.start({ targets: 1, size: 2_000_000_000n });
  const dmg = async (command: string) => {
    const { code, stdout, stderr } = await temp.dmg(command.split(' '));
    if (code !== 0) throw new Error(`dmg ${command}: ${stderr}`);
    return stdout;
  };
  try {
    await dmg('pool destroy --recursive --force tank');
    await dmg('pool create --size=300MB open');
    await dmg('pool create --size=300MB --tier-ratio=6 given');
    expect(await dmg('pool get-prop open tier_split')).toContain('shared');
    await dmg('pool upgrade given');
    expect(await dmg('pool get-prop given tier_split')).toContain('fixed');

    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const store = async (label: string) => {
      const pool = await daos.poolConnect(label);
      await pool.contCreate({ label: 'keys' });
      const cont = await pool.contOpen('keys', { mode: 'rw' });
      const kv = await cont.kvCreate({ class: 'S1' });
      // 30 MB of keys and values, and the tier has 18
      const put = async (writer: number) => {
        for (let i = 0; i < 400; i++) await kv.put(`${writer} ${i} `.padEnd(800, 'k'), VALUE);
      };
      const results = await Promise.allSettled(Array.from({ length: 64 }, (_, writer) => put(writer)));
      const refusal = results.find((result) => result.status === 'rejected')?.reason;
      return { refusal, ...(await cont.poolSpace()) };
    };
    const open = await store('open');
    expect(open.refusal).toBeUndefined();
    expect(open.availableBytes).toBeGreaterThan(100e6);
    expect(open.availableFiles).toBeGreaterThan(30_000);
    const given = await store('given');
    expect(String(given.refusal)).toMatch(/DER_NOSPACE.*metadata tier.*dmg pool resize/);
    expect(given.availableFiles).toBeLessThan(1000);
  } finally {
    await temp.remove();
  }
}, 400_000);
