import { until } from '@daos/gurt/testing';
import { LocalSystem } from '@daos/local-app';

import { TempSystem } from '../../src/index.js';

describe('dmg system retire', () => {
  it('removes a drained rank from counts and advice, also after a restart', async () => {
    const temp = await TempSystem.start({ engines: 3, targets: 1, size: 600_000_000n });
    const dmg = async (line: string): Promise<string> => {
      const { stdout, stderr } = await temp.dmg(line.split(' '));
      return stdout + stderr;
    };
    let restarted: LocalSystem | undefined;
    try {
      await dmg('pool create --scm-size=32MB --nvme-size=32MB small');
      expect(await dmg('system retire --ranks=2')).toMatch(/pool tank has data on rank 2.*dmg system drain --ranks=2/);
      await dmg('system drain --ranks=2');
      await until(async () => /disabled=1/.test(await dmg('pool query small')), 1000);
      expect(await dmg('pool resize --size=200MB small')).toMatch(/Total Size\s*: 200 MB/);
      await until(async () => /disabled=1/.test(await dmg('pool query tank')), 1000);
      expect(await dmg('system retire --ranks=2')).toContain('retired ranks: 2');
      expect(await dmg('pool query small')).toMatch(/ntarget=2, disabled=0[^]*Data redundancy: normal/);
      expect(await dmg('pool reintegrate --ranks=2 tank')).toContain('rank 2 is retired');

      await temp.system.stop();
      restarted = new LocalSystem({ dir: temp.system.folder.dir, size: 600_000_000n });
      await restarted.start();
      expect(await dmg('system query')).toMatch(/\[0-1\]\s+Joined\s*$/);
      const health = await dmg('pool query tank');
      expect(health).toContain('ntarget=2, disabled=0');
      expect(health).not.toMatch(/ranks?[ =:]+2/);
    } finally {
      await restarted?.stop();
      await temp.remove();
    }
  });
});
