import { objectIdEquals } from '@daos/common';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { isDfsError } from '@daos/dfs';
import { encodeByteText } from '@daos/gurt';

import { lastName, resolvePlace, type Place } from '../../place.js';
import { entryFor } from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { withMounts, type Mounts } from '../mounts.js';
import { wordsOf } from '../words.js';

/** `daos filesystem rm`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  if (words.length === 0 && context.options.force !== true)
    throw new UsageError('the required argument `<daos://pool/container/path>` was not provided');
  await withMounts(context, 'rw', (mounts) => forEachWord(context, words, (word) => remove(context, mounts, resolvePlace(word, 'name'))));
  return undefined;
}

async function remove({ options, io }: VerbContext, mounts: Mounts, place: Place): Promise<void> {
  const { text, pool, container } = place;
  const isRecursive = options.recursive === true || options.R === true;
  const files = await mounts.at(place);
  const entry = await entryFor(files, place, 'name').catch((error: unknown) => {
    if (options.force === true && isDfsError(error, 'ENOENT', 'ENOTDIR')) return undefined;
    return failPlace(text)(error);
  });
  if (!entry) return;
  if (entry.stat.isDirectory() && !isRecursive) throw new Error(`${text}: is a directory; -r removes it with its contents`);
  if (lastName(text) === '.') throw new Error(`${text}: refusing to remove "." or ".."; name the directory itself`);
  try {
    await files.remove(encodeByteText(place.path), { force: isRecursive });
    if (options.verbose === true) io.print(`removed ${text}\n`);
  } catch (error) {
    if (options.force === true && isDfsError(error, 'ENOENT')) return;
    const ofRoot = {
      EBUSY: `it is the root of a container; "daos container destroy ${pool} ${container}" removes that, with all its files and snapshots`,
    };
    failPlace(text, objectIdEquals(entry.inode.oid, files.root.oid) ? ofRoot : {})(error);
  }
}
