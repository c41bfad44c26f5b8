import { ABSENT, type Tree } from '../../../simulation/workloads/history/ledger.js';
import { readToEnd, type FileUser } from '../../../open_files/file_user.js';
import { hasFsspec, type Language } from '../../../open_files/program_user.js';
import { HOT_FILES, treeOf, treeWith } from '../../model/files.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';
import type { Step } from '../step.js';
import { FileActions } from './file_actions.js';

const FILES_PER_PROGRAM = 8;
/** Sometimes longer than the servers keep a removed file. */
const OPEN_MS_MAX = [300, 300, 3000, 60_000];

/** A program keeps a file open, perhaps while another client replaces or removes it, and then reads it to its end. */
function readerIn(language: Language, isAvailable: () => boolean): Operation {
  const name = `${language}Reader`;
  let available: boolean | undefined;
  return {
    name,
    role: 'user',
    applies: () => (available ??= isAvailable()),
    async run(world, step) {
      if (!world.bindings) return step.think(1000);
      const readAll = async (reader: FileUser): Promise<void> => {
        for (let left = FILES_PER_PROGRAM; left > 0 && !world.ending.aborted; left--)
          if (!(await readHeld(world, step, name, reader))) return;
      };
      if (!(await world.supervise(`${name} starts`, async () => world.bindings?.with(language, readAll)))) await step.think(3000);
    },
  };
}

/** False after an error, which may have closed the program's handles. */
function readHeld(world: World, step: Step, name: string, reader: FileUser): Promise<boolean> {
  const [file, startMs] = [step.pick(HOT_FILES), world.nowMs()];
  const saw = (files: Tree): void => world.saw(name, files, startMs);
  return world.request(`${name} hold ${file.path}`, async () => {
    try {
      await reader.open(file.path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      saw(treeWith(file, ABSENT));
      await new FileActions(world, world.library, file).write('replace');
      return;
    }
    const other = new FileActions(world, step.pick([world.library, ...world.mounts]), file);
    if (step.oneIn(2)) await (step.oneIn(3) ? other.remove() : other.write('replace'));
    await step.think(step.pick(OPEN_MS_MAX));
    saw(treeOf(file, await readToEnd(reader, 0, file.bytes)));
    await reader.close();
  });
}

export const bindingReaders: readonly Operation[] = [readerIn('c', () => true), readerIn('python', hasFsspec)];
