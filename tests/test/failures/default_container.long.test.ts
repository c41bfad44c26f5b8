import { daosInit } from '@daos/client';
import { dfsMount } from '@daos/dfs';
import { until } from '@daos/gurt/testing';
import { ensureContainer } from '@daos/local-app';

import { TempSystem } from '../../src/index.js';

it('the default container is created although a rank is excluded meanwhile', async () => {
  const temp = await TempSystem.start({ engines: 3, targets: 1 });
  const { agentDir } = temp.system;
  const daos = await daosInit({ agentDir });
  try {
    const pool = await daos.poolConnect('tank');
    const isListed = async () => (await pool.contList()).some(({ label }) => label === 'fresh');
    // Only the test excludes the stopped rank, and the creation cannot finish until then.
    expect(await temp.dmg(['pool', 'set-prop', 'tank', 'self_heal:rebuild'])).toMatchObject({ code: 0 });
    expect(await temp.dmg(['system', 'stop', '--ranks=2'])).toMatchObject({ code: 0 });
    const exclude = async () => {
      await until(isListed);
      expect(await temp.dmg(['pool', 'exclude', '--force', '--ranks=2', 'tank'])).toMatchObject({ code: 0 });
    };
    await Promise.all([ensureContainer(agentDir, 'tank', 'fresh'), exclude()]);

    await using container = await pool.contOpen('fresh', { mode: 'rw' });
    await using dfs = await dfsMount(container);
    await dfs.writeFile('/file', Buffer.from('text'));
    expect(String(await dfs.readFile('/file'))).toBe('text');
  } finally {
    await daos.close();
    await temp.remove();
  }
});
