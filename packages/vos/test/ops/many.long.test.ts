import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { TestPool } from '../fixture.js';

it('66,000 dkeys, and as many akeys with similar names in one dkey, keep their values', async () => {
  const program = fileURLToPath(new URL('./many_keys.js', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [program]);
  expect(JSON.parse(stdout)).toEqual({ dkeys: { single: [], array: [] }, akeys: { single: [] } });
});

it('300 containers are made, opened, found empty, closed and destroyed one after the other', async () => {
  const test = await TestPool.create();
  for (let i = 0; i < 300; i++) {
    const container = await test.newContainer();
    expect(container.query().objectCount).toBe(0);
    container.close();
    await test.pool.containerDestroy(container.uuid);
  }
  expect(test.pool.containerList()).toEqual([]);
  await test.destroy();
});
