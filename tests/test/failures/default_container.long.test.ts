import { daosInit } from '@daos/client';
import { dfsContCreate, dfsMount } from '@daos/dfs';

import { TempSystem } from '../../src/index.js';

it('the default container is created although a rank is excluded meanwhile', async () => {
  const temp = await TempSystem.start({ engines: 3, targets: 1 });
  const daos = await daosInit({ agentDir: temp.system.agentDir });
  try {
    const pool = await daos.poolConnect('tank', { mode: 'rw' });
    // Only the test excludes the stopped rank: after the container is created, and before it is formatted.
    expect(await temp.dmg(['pool', 'set-prop', 'tank', 'self_heal:rebuild'])).toMatchObject({ code: 0 });
    expect(await temp.dmg(['system', 'stop', '--ranks=2'])).toMatchObject({ code: 0 });
    const create = pool.contCreate.bind(pool);
    const creations = jest.spyOn(pool, 'contCreate').mockImplementationOnce(async (options) => {
      const uuid = await create(options);
      expect(await temp.dmg(['pool', 'exclude', '--force', '--ranks=2', 'tank'])).toMatchObject({ code: 0 });
      return uuid;
    });
    await dfsContCreate(pool, { label: 'fresh' });
    expect(creations).toHaveBeenCalledTimes(2);

    await using container = await pool.contOpen('fresh', { mode: 'rw' });
    await using dfs = await dfsMount(container);
    await dfs.writeFile('/file', Buffer.from('text'));
    expect(String(await dfs.readFile('/file'))).toBe('text');
  } finally {
    await daos.close();
    await temp.remove();
  }
});
