import { FILES, bytesOf, treeOf, treeWith } from '../../model/files.js';
import type { Operation } from '../operation.js';
import { FileActions } from './file_actions.js';

const OPEN_MS_MAX = 60_000;

/** Keeps a file open on a mount, perhaps after removing it, and then reads or writes it. */
export const openFile: Operation = {
  name: 'openFile',
  role: 'user',
  async run(world, step) {
    const [mount, file, startMs] = [step.pick(world.mounts), step.pick(FILES), world.nowMs()];
    const actions = new FileActions(world, mount, file);
    await actions.attempt('hold', async () => {
      if (!(await mount.call('hold', [file.path]))) return;
      try {
        if (!step.oneIn(3)) await actions.remove();
        await step.think(OPEN_MS_MAX);
        const use = step.pick(['none', 'read', 'write']);
        if (use === 'read') actions.saw(treeOf(file, await mount.call('readHeld', [])), startMs);
        if (use !== 'write') return;
        const stamp = world.nextStamp();
        world.log(`${mount.name} writes ${stamp} to the open file ${file.path}`);
        const end = world.contents.begin(`a write to an open file by ${mount.name}`, treeWith(file, stamp));
        actions.wroteInPlace(stamp, startMs);
        await mount.call('writeHeld', [bytesOf(file, stamp)]);
        end('buffered');
      } finally {
        await mount.call('release', []);
      }
    });
    await step.think(500);
  },
};
