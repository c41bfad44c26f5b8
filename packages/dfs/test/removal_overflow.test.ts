import { DaosError } from '@daos/common';

import { fakeMount, treeOf } from './fake_mount.js';

it('removes a tree in several commits when only the commit finds it too large', async () => {
  const { container, dfs } = await fakeMount();
  await dfs.mkdir('/d');
  await dfs.writeFile('/d/f', 'x');
  const runTx = container.runTx.bind(container);
  container.runTx = (body, options) => {
    container.runTx = runTx;
    return runTx((tx) => body(tx).then(() => Promise.reject(new DaosError('OVERFLOW'))), options);
  };
  await dfs.remove('/d', { force: true });
  expect(await treeOf(dfs)).toEqual({});
});
