import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { isDfsError } from '@daos/dfs';

import { failPlace, forEachWord } from '../failure.js';
import { parsePlace, withMounts } from '../place.js';
import { wordsOf } from '../words.js';

/** `daos filesystem rm`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  if (words.length === 0 && context.options.force !== true)
    throw new UsageError('the required argument `<daos://pool/container/path>` was not provided');
  const isRecursive = context.options.recursive === true || context.options.R === true;
  await withMounts(context, 'rw', (mounts) =>
    forEachWord(context, words, async (word) => {
      const place = parsePlace(word);
      const files = await mounts.at(place);
      try {
        // An empty folder goes only when folders were meant.
        if (!isRecursive && (await files.lstat(place.path)).isDirectory())
          throw new Error(`${word}: a folder; -r removes it with all it holds`);
        await files.remove(place.path, { force: isRecursive });
        if (context.options.verbose === true) context.io.print(`removed ${word}\n`);
      } catch (error) {
        if (context.options.force === true && isDfsError(error, 'ENOENT')) return;
        failPlace(word, { EBUSY: `it is the container itself, which "daos container destroy ${place.pool} ${place.container}" removes` })(
          error,
        );
      }
    }),
  );
  return undefined;
}
