import { basename, dirname, join } from 'node:path';

import { ABSENT } from '../../../simulation/workloads/history/ledger.js';
import type { ProgramAccess } from '../../access/program_access.js';
import { MOVED_DIRECTORY, MOVED_FILES, bytesOf, treeOf, treeWithAll } from '../../model/files.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';
import { FileActions } from './file_actions.js';

const pathsIn = (directory: string): string[] => MOVED_FILES.map(({ path }) => path.replace(MOVED_DIRECTORY, directory));

function actionsOf(world: World, access: ProgramAccess): FileActions {
  return new FileActions(world, access, { path: MOVED_DIRECTORY, bytes: 0 });
}

async function fill(access: ProgramAccess, directory: string, stamp: number): Promise<void> {
  for (const file of MOVED_FILES) {
    const path = file.path.replace(MOVED_DIRECTORY, directory);
    // Each is one level below the one before.
    await access.call('mkdir', [dirname(path)]);
    await access.write({ path, data: bytesOf(file, stamp), offset: 0, mode: 'truncate', syncs: true });
  }
}

/** Moves the directory to another parent, where another client has to find its files. Returns whether it is gone. */
async function retire(world: World, step: Step, access: ProgramAccess, retired: string): Promise<boolean> {
  const [startMs, reader] = [world.nowMs(), step.pick(world.clients)];
  const isGone = await actionsOf(world, access).change('rename', treeWithAll(MOVED_FILES, ABSENT), async () => {
    await access.call('rename', [MOVED_DIRECTORY, retired, { mayBeAbsent: true }]);
    return true;
  });
  if (!isGone) return false;
  await world.request(`${reader.name} read ${retired}`, async () => {
    const found = await reader.read(pathsIn(retired));
    const files = new Map(MOVED_FILES.flatMap((file, i) => [...treeOf(file, found[i])]));
    // It has to show what the directory held just before.
    if (!world.wasRolledBackSince(startMs))
      world.contents.observe({ what: `${reader.name} in ${retired}`, files, startMs, endMs: startMs });
  });
  return true;
}

/** Replaces a directory tree with a new one by two renames, as a deployment does. Snapshots have to show it whole or not at all. */
export const renameDirectory: Operation = {
  name: 'renameDirectory',
  role: 'user',
  async run(world, step) {
    const anyone = (): ProgramAccess => step.pick([world.library, ...world.mounts]);
    const [writer, mover, stamp, startMs] = [anyone(), anyone(), world.nextStamp(), world.nowMs()];
    const [staged, retired] = [join('staged', `${basename(MOVED_DIRECTORY)}${stamp}`), join('retired', String(stamp))];
    const isFilled = await actionsOf(world, writer).attempt('write', () => fill(writer, staged, stamp));
    const isFree = isFilled && (await retire(world, step, anyone(), retired));
    // A rollback may have taken some of the new files, or brought the old directory back.
    if (isFree && !world.wasRolledBackSince(startMs))
      await actionsOf(world, mover).change('rename', treeWithAll(MOVED_FILES, stamp), async () => {
        await mover.call('rename', [staged, MOVED_DIRECTORY]);
        return true;
      });
    for (const client of world.clients) await new FileActions(world, client, step.pick(MOVED_FILES)).read();
    await actionsOf(world, world.library).attempt('remove', () => world.library.call('removeTrees', [[staged, retired]]));
    await step.think(1500);
  },
};
