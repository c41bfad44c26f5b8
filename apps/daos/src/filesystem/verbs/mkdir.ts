import type { VerbContext, VerbResult } from '@daos/control/cli';

import { failPlace, forEachWord } from '../failure.js';
import { parsePlace, withMounts } from '../place.js';
import { wordsOf } from '../words.js';

/** `daos filesystem mkdir`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const { parents, mode } = context.options;
  const options = { recursive: parents === true, ...(typeof mode === 'number' && { mode }) };
  await withMounts(context, 'rw', (mounts) =>
    forEachWord(context, words, async (word) => {
      const place = parsePlace(word);
      const files = await mounts.at(place);
      await files
        .mkdir(place.path, options)
        .catch(failPlace(word, { ENOENT: 'the folder that is to hold it is missing; -p makes it, too' }));
      // With `recursive`, a file of that name may have been in the way.
      if (parents === true && !(await files.stat(place.path)).isDirectory()) throw new Error(`${word}: exists already and is a file`);
    }),
  );
  return undefined;
}
