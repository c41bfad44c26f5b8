import { basename } from 'node:path';

import { objectIdClass, objectIdToString } from '@daos/common';
import { formatEntity, type EntityAttribute } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { resolvePlace } from '../../place.js';
import { entryFor, entryJson, modeText, shown, timeText, typeName, type Entry } from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { withMounts } from '../mounts.js';
import { groupName, userName } from '../names.js';
import { wordsOf } from '../words.js';

/** `daos filesystem stat`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const json: unknown[] = [];
  await withMounts(context, 'ro', (mounts) =>
    forEachWord(context, words, async (word) => {
      const place = resolvePlace(word, 'entry');
      const entry = await entryFor(await mounts.at(place), place, 'entry').catch(failPlace(word));
      const { inode } = entry;
      json.push({
        ...entryJson({ ...entry, name: basename(place.path) || '/' }),
        path: word,
        ...(!entry.stat.isSymbolicLink() && { oid: objectIdToString(inode.oid) }),
      });
      context.io.print(formatEntity(shown(word), attributesOf(entry)));
    }),
  );
  return { json };
}

function attributesOf({ stat, inode, target }: Entry): EntityAttribute[] {
  return [
    ['Type', typeName(stat.mode) + (target === undefined ? '' : ` -> ${shown(target)}`)],
    ['Size', `${stat.size} bytes`],
    ['Links', String(stat.nlink)],
    ['Mode', `${(stat.mode & 0o7777).toString(8).padStart(4, '0')} (${modeText(stat.mode)})`],
    ['Owner', `${userName(stat.uid)} (${stat.uid})`],
    ['Group', `${groupName(stat.gid)} (${stat.gid})`],
    ['Modified', timeText(stat.mtimeNs, true)],
    ['Changed', timeText(stat.ctimeNs, true)],
    ...(stat.blockSize > 0 ? [['Chunk size', `${stat.blockSize} bytes`] as const] : []),
    ...(!stat.isSymbolicLink() ? [['Object', `${objectIdToString(inode.oid)} (${objectIdClass(inode.oid).name})`] as const] : []),
  ];
}
