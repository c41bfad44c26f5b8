import { daosInit } from '@daos/client';
import { isDaosError } from '@daos/common';
import { until } from '@daos/gurt/testing';
import { LocalSystem } from '@daos/local-app';

import { TempSystem } from '../../src/index.js';

const VALUE_BYTES = 256 * 1024;

async function dmg(temp: TempSystem, line: string): Promise<string> {
  const { code, stdout, stderr } = await temp.dmg(line.split(' '));
  if (code !== 0) throw new Error(`dmg ${line}: ${stdout}${stderr}`);
  return stdout + stderr;
}

describe('a full pool', () => {
  it('names the rank on which a drain lacks space, can be extended, and grows on a rank that was stopped', async () => {
    const temp = await TempSystem.start({ engines: 4, targets: 1 });
    const query = () => dmg(temp, 'pool query p');
    try {
      await dmg(temp, 'pool create --scm-size=32MiB --nvme-size=16MiB --ranks=0-2 p');
      await using daos = await daosInit({ agentDir: temp.system.agentDir });
      const pool = await daos.poolConnect('p');
      await pool.contCreate({ label: 'c' });
      const cont = await pool.contOpen('c', { mode: 'rw' });
      const stored = [];
      // several rounds fill all targets, not only the first
      for (let refusals = 0; refusals < 30;) {
        const kv = await cont.kvCreate({ class: 'S1' });
        try {
          await kv.put('key', Buffer.alloc(VALUE_BYTES, stored.length));
          stored.push(kv);
        } catch (error) {
          if (!isDaosError(error, 'NOSPACE')) throw error;
          refusals++;
        }
      }

      await dmg(temp, 'pool drain --ranks=2 p');
      await until(async () => (await query()).includes('Rebuild failed (state=done'));
      expect(await query()).toMatch(/DER_NOSPACE\(-1007\): rank [01] has no space.*\n.*dmg pool resize/);

      await dmg(temp, 'pool extend --ranks=3 p');
      await until(async () => /Rebuild done|Disabled ranks/.test(await query()));
      expect(await query()).toMatch(/disabled=0[^]*Rebuild done[^]*\(NVME\):\n {2}Total size: 67 MB/);
      for (const [index, kv] of stored.entries())
        expect(Buffer.alloc(VALUE_BYTES, index).equals((await kv.get('key')) ?? Buffer.alloc(0))).toBe(true);

      await dmg(temp, 'system stop --ranks=3');
      expect(await dmg(temp, 'pool resize --nvme-size=32MiB p')).toContain('ranks 3 are not running');
      await dmg(temp, 'system start --ranks=3');
      await until(async () => !(await dmg(temp, 'pool resize --nvme-size=32MiB p')).includes('not running'));
      await until(async () => /\(NVME\):\n {2}Total size: 134 MB/.test(await query()));
    } finally {
      await temp.remove();
    }
  });
});

describe('the size of the default pool', () => {
  it('is set by the first start and raised by a later one, but not lowered', async () => {
    const temp = await TempSystem.start({ targets: 1, size: 1n << 28n });
    const totalBytes = async (): Promise<number> => {
      const [scm, nvme] = JSON.parse(await dmg(temp, '-j pool query tank')).response.tier_stats;
      return scm.total + nvme.total;
    };
    const sized = (size: bigint) => new LocalSystem({ dir: temp.system.folder.dir, size });
    const larger = sized(1n << 30n);
    try {
      expect(await totalBytes()).toBe(2 ** 28);
      await temp.system.stop();
      await expect(sized(1n << 60n).start()).rejects.toThrow('use a smaller --size');
      await expect(sized(1n << 27n).start()).rejects.toThrow('a pool cannot shrink');
      await larger.start();
      expect(await totalBytes()).toBe(2 ** 30);
    } finally {
      await larger.stop();
      await temp.remove();
    }
  });
});
