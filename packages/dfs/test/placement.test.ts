import { objectIdClass } from '@daos/common';

import { fakeMount } from './fake_mount.js';

it.each([
  ['', undefined, [2, 1]],
  ['file:single,dir:max', undefined, [1, 2]],
  ['DIRECTORY:max', undefined, [2, 2]],
  ['file:single,dir:max', 'S2', [2, 2]],
])('with the hints "%s" and the class %s, a new file and directory have %j groups', async (hints, name, groups) => {
  const { dfs } = await fakeMount();
  dfs.fs.superblock = { ...dfs.fs.superblock, hints };
  const options = name === undefined ? {} : { class: name };
  const made = [await dfs.open('/file', { create: true, ...options }), await dfs.root.mkdir('directory', options)];
  expect(made.map(({ oid }) => objectIdClass(oid).groupCount)).toEqual(groups);
});
