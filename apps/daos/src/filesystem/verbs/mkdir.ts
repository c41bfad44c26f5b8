import type { VerbContext, VerbResult } from '@daos/control/cli';
import { DfsError, isDfsError, type Dfs, type ModeOptions } from '@daos/dfs';
import { encodeByteText } from '@daos/gurt';

import { lastName, resolvePlace, type Place } from '../../place.js';
import { isDirectoryAt } from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { currentUmask, S_ISGID, type ModeChange } from '../file_mode.js';
import { withMounts } from '../mounts.js';
import { wordsOf } from '../words.js';

/** Whatever the umask, the owner can create entries in a directory that `-p` adds. */
const PARENT_BITS = 0o300;

/** `daos filesystem mkdir`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  await withMounts(context, 'rw', (mounts) =>
    forEachWord(context, wordsOf(context), async (word) => {
      const place = resolvePlace(word, 'name');
      const advice = context.options.parents === true ? {} : { ENOENT: 'the parent directory is missing; -p creates it' };
      await create(context, await mounts.at(place), place).catch(failPlace(word, advice));
    }),
  );
  return undefined;
}

async function create({ options, io }: VerbContext, files: Dfs, { path, text }: Place): Promise<void> {
  const change = options.mode as ModeChange | undefined;
  const names = path.split('/').slice(1);
  for (let depth = options.parents === true ? 1 : names.length; depth <= names.length; depth++) {
    const at = `/${names.slice(0, depth).join('/')}`;
    const isLast = depth === names.length;
    const mode = isLast ? change?.(0o777, true) : undefined;
    if (!(await createOne(files, at, mode === undefined ? { umask: currentUmask() & ~(isLast ? 0 : PARENT_BITS) } : { mode }))) {
      if (options.parents === true && (await isDirectoryAt(files, at))) continue;
      throw new DfsError(isLast ? 'EEXIST' : 'ENOTDIR', 'mkdir', at);
    }
    // An inherited setgid bit stays unless the mode clears it explicitly.
    if (mode !== undefined && change && (change(S_ISGID, true) & S_ISGID) === 0) await files.chmod(encodeByteText(at), mode);
    if (options.verbose === true) io.print(`created directory ${isLast ? text : at}\n`);
  }
}

/** False when the name is taken. */
async function createOne(files: Dfs, path: string, creation: ModeOptions): Promise<boolean> {
  if (lastName(path) === '.') return files.directory(encodeByteText(path)).then(() => false);
  try {
    await files.mkdir(encodeByteText(path), creation);
    return true;
  } catch (error) {
    if (isDfsError(error, 'EEXIST')) return false;
    throw error;
  }
}
