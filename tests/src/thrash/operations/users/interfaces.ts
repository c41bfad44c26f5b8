import type { Access } from '../../access/access.js';
import { FILES, HOT_FILES, type ModelFile } from '../../model/files.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';
import { FileActions } from './file_actions.js';

/** Reads, writes or removes one file. */
export async function useFile(world: World, step: Step, access: Access, fileFor: (isRead: boolean) => ModelFile): Promise<void> {
  const action = step.pick(['read', 'read', 'read', 'read', 'write', 'write', 'write', 'write', 'remove']);
  const actions = new FileActions(world, access, fileFor(action === 'read'), step.oneIn(2));
  const mode = step.pick(access.modes);
  if (action === 'write') await actions.write(mode, mode === 'overwrite' ? step.pick([undefined, 0, 1]) : undefined);
  else await (action === 'read' ? actions.read() : actions.remove());
}

/** Reads, writes and removes files through one interface. */
function userOf(name: string, accessOf: (world: World) => Access, thinkMsMax = 500): Operation {
  return {
    name,
    role: 'user',
    async run(world, step) {
      await useFile(world, step, accessOf(world), (isRead) => step.pick(step.oneIn(isRead ? 2 : 10) ? FILES : HOT_FILES));
      await step.think(thinkMsMax);
    },
  };
}

export const interfaces: readonly Operation[] = [
  userOf('mount', ({ mounts }) => mounts[0]),
  userOf('asyncMount', ({ mounts }) => mounts[1]),
  userOf('library', ({ library }) => library),
  userOf('s3', ({ s3 }) => s3),
  userOf('fileCommands', ({ fileCommands }) => fileCommands, 4000),
];
