import type { ProgramAccess } from '../../access/program_access.js';
import { HALVES, LINKED_FILES, bytesOf, treeWith, type ModelFile } from '../../model/files.js';
import { Violation } from '../../model/violation.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';
import { FileActions } from './file_actions.js';

/** Gives a new file both paths. Returns whether that has succeeded. */
async function link(world: World, access: ProgramAccess): Promise<boolean> {
  const [[first, second], stamp] = [LINKED_FILES, world.nextStamp()];
  const temporary = ({ path }: ModelFile): string => `${path}.${stamp}`;
  const isLinked = await new FileActions(world, access, first).attempt('link', async () => {
    await access.write({ path: temporary(first), data: bytesOf(first, stamp), offset: 0, mode: 'truncate', syncs: true });
    await access.call('link', [temporary(first), temporary(second)]);
  });
  const publish = (file: ModelFile): Promise<boolean> =>
    new FileActions(world, access, file).change('replace', treeWith(file, stamp), async () => {
      await access.call('rename', [temporary(file), file.path]);
      return true;
    });
  return isLinked && (await publish(first)) && (await publish(second));
}

async function expectLinks(world: World, access: ProgramAccess, file: ModelFile, count: number, sinceMs: number): Promise<void> {
  await new FileActions(world, access, file).attempt('read', async () => {
    const found = await access.call('countLinks', [file.path]);
    if (found !== count && !world.wasRolledBackSince(sinceMs))
      throw new Violation('wrong data', `${access.name} shows ${found} links of ${file.path} instead of ${count}`);
  });
}

async function readBoth(world: World, step: Step): Promise<void> {
  for (const file of LINKED_FILES) await new FileActions(world, step.pick(world.clients), file).read();
}

/** A write through one hard link shows through the other. Replacing or removing one leaves the other as it is. */
export const hardLinks: Operation = {
  name: 'hardLinks',
  role: 'user',
  async run(world, step) {
    const anyone = (): ProgramAccess => step.pick([world.library, ...world.mounts]);
    const startMs = world.nowMs();
    const [one, other] = step.oneIn(2) ? LINKED_FILES : ([LINKED_FILES[1], LINKED_FILES[0]] as const);
    if (!(await link(world, anyone()))) return;
    await expectLinks(world, anyone(), one, 2, startMs);

    const [stamp, half] = [world.nextStamp(), step.pick(HALVES)];
    const end = world.contents.begin(`a write to its link ${one.path}`, treeWith(other, stamp, [half]));
    const isWritten = await new FileActions(world, anyone(), one).write('overwrite', half, stamp);
    // After a rollback, the paths may be those of different files.
    end(isWritten && !world.wasRolledBackSince(startMs) ? 'stored' : 'failed');
    await readBoth(world, step);
    await step.think(1000);

    const actions = new FileActions(world, step.pick(world.clients), one);
    if (await (step.oneIn(2) ? actions.remove() : actions.write('replace'))) await expectLinks(world, anyone(), other, 1, startMs);
    await readBoth(world, step);
    await step.think(1000);
  },
};
