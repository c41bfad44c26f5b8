import { posix } from 'node:path';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { isDfsError, type Dfs } from '@daos/dfs';

import { failPlace, forEachWord } from '../failure.js';
import { parsePlace, placeBelow, withMounts, type Place } from '../place.js';
import { wordsOf } from '../words.js';

/** `daos filesystem mv`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const sources = words.slice(0, -1).map(parsePlace);
  const target = parsePlace(words.at(-1) ?? '');
  for (const source of sources) {
    if (source.pool !== target.pool || source.container !== target.container) {
      throw new UsageError(
        `${source.text} and ${target.text} are in different containers; "daos filesystem copy" and then "rm" moves between them`,
      );
    }
  }
  await withMounts(context, 'rw', async (mounts) => {
    const files = await mounts.at(target);
    const isFolder = await leadsToFolder(files, target.path);
    if (sources.length > 1 && !isFolder) throw new Error(`${target.text}: not a folder; several sources need one`);
    await forEachWord(context, words.slice(0, -1), (word) => move(context, files, parsePlace(word), target, isFolder));
  });
  return undefined;
}

/** Moves an entry to the target, or into it when that is a folder. */
async function move(context: VerbContext, files: Dfs, source: Place, target: Place, isInto: boolean): Promise<void> {
  const to = isInto ? posix.join(target.path, posix.basename(source.path)) : target.path;
  const toText = isInto ? placeBelow(target.text, posix.basename(source.path)) : target.text;
  await files.lstat(source.path).catch(failPlace(source.text));
  await files.rename(source.path, to, { noReplace: context.options.noClobber === true }).catch(
    failPlace(`${source.text} to ${toText}`, {
      ENOENT: 'the folder that is to hold it is missing',
      EINVAL: 'a folder cannot move into itself',
      EBUSY: 'the root of a container stays where it is',
    }),
  );
  if (context.options.verbose === true) context.io.print(`renamed ${source.text} -> ${toText}\n`);
}

async function leadsToFolder(files: Dfs, path: string): Promise<boolean> {
  try {
    return (await files.stat(path)).isDirectory();
  } catch (error) {
    if (isDfsError(error, 'ENOENT')) return false;
    throw error;
  }
}
