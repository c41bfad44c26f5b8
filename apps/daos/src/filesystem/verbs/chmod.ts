import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { ERRNO, isDfsError, type AttributeChange, type Dfs } from '@daos/dfs';

import { isDaosUri } from '../../daos_uri.js';
import { entryPlace, errnoFailure, errnoText } from '../container_path.js';
import { entriesOf, openFolder } from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { mode as parseMode } from '../flags.js';
import { ownerId } from '../names.js';
import { parsePlace, withMounts } from '../place.js';
import { wordsOf } from '../words.js';

/** `daos filesystem chmod`, in DAOS's form or as `chmod 750 daos://pool/container/path ...`. */
export async function chmod(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  if (words.length > 1 && words.slice(1).every(isDaosUri)) {
    await changeAll(context, words.slice(1), { mode: modeOf(words[0] ?? '') });
    return undefined;
  }
  const { mode } = context.options;
  if (typeof mode !== 'number') throw new UsageError("the required flag `-m, --mode' was not specified");
  if (words.length > 0 && words.every(isDaosUri)) {
    await changeAll(context, words, { mode });
    return undefined;
  }
  const place = entryPlace(context);
  await withMounts(context, 'rw', async (mounts) => {
    const files = await mounts.at(place);
    await change(files, place.path, { mode }, context.options.recursive === true).catch((error: unknown) => {
      if (isDfsError(error))
        context.io.error(`failed to change mode bits for path ${place.path}: ${errnoText(error.code)} (${ERRNO[error.code]})`);
      throw errnoFailure('chmod failed', error);
    });
  });
  return undefined;
}

/** `daos filesystem chown USER[:GROUP] daos://pool/container/path ...`. */
export async function chown(context: VerbContext): Promise<VerbResult> {
  const [owner = '', ...words] = wordsOf(context);
  await changeAll(context, words, await parseOwner(owner));
  return undefined;
}

function modeOf(text: string): number {
  try {
    return parseMode(text);
  } catch {
    throw new UsageError(`invalid mode: ${JSON.stringify(text)}; give it in octal digits, as in 750`);
  }
}

async function parseOwner(text: string): Promise<AttributeChange> {
  const [user = '', group = ''] = text.split(':');
  if (user === '' && group === '') throw new UsageError(`${JSON.stringify(text)} names no owner; write USER, USER:GROUP or :GROUP`);
  return { ...(user !== '' && { uid: await knownId('user', user) }), ...(group !== '' && { gid: await knownId('group', group) }) };
}

async function knownId(kind: 'user' | 'group', name: string): Promise<number> {
  const id = await ownerId(kind, name);
  if (id === undefined) throw new UsageError(`this host knows no ${kind} ${JSON.stringify(name)}; its number will do`);
  return id;
}

function changeAll(context: VerbContext, words: readonly string[], attributes: AttributeChange): Promise<void> {
  return withMounts(context, 'rw', (mounts) =>
    forEachWord(context, words, async (word) => {
      const place = parsePlace(word);
      const files = await mounts.at(place);
      await change(files, place.path, attributes, context.options.recursive === true).catch(failPlace(word));
    }),
  );
}

/** Changes an entry and, `isRecursive`, what is below it; symlinks below it are left alone. */
async function change(files: Dfs, path: string, attributes: AttributeChange, isRecursive: boolean): Promise<void> {
  const changed = await files.setAttributes(path, attributes);
  if (!isRecursive || !changed.isDirectory()) return;
  const folders = [(await files.directory(path)).duplicate()];
  for (let folder = folders.pop(); folder !== undefined; folder = folders.pop()) {
    try {
      for (const entry of await entriesOf(folder)) {
        if (entry.stat.isSymbolicLink()) continue;
        if (!entry.inode) continue;
        const place = folder.entryPlace(entry.rawName, 'chmod');
        const handle = folder.anyHandleOf(place, { inode: entry.inode, target: undefined }, 'rw');
        await handle.changeAttributes(attributes).finally(() => handle.close());
        if (entry.stat.isDirectory()) folders.push(await openFolder(folder, entry));
      }
    } finally {
      await folder.close();
    }
  }
}
