import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { ERRNO, isDfsError, type AttributeChange, type Dfs, type DfsStat } from '@daos/dfs';

import { resolvePlace, type PathUse, type Place } from '../../place.js';
import { entryPlace, errnoFailure, errnoText } from '../container_path.js';
import { entriesOf, entryFor, handleOf, openFolder, type Entry } from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { currentUmask, parseModeChange, PERMISSION_BITS, S_ISGID, S_ISUID } from '../file_mode.js';
import { withMounts } from '../mounts.js';
import { loginGroup, ownerId } from '../names.js';
import { wordsOf } from '../words.js';

/** The change for one entry; undefined leaves it alone. */
type Change = (stat: DfsStat) => AttributeChange | undefined;

/** `daos filesystem chmod`, in DAOS's form or as `chmod MODE PATH...`. */
export async function chmod(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const { mode, path, dfsPath } = context.options;
  const hasPaths = words.length > 0 && path === undefined && dfsPath === undefined;
  if (typeof mode !== 'number') {
    if (!hasPaths) throw new UsageError("the required flag `-m, --mode' was not specified");
    if (words.length < 2) throw new UsageError('specify a mode and a path, as in: chmod 640 daos://POOL/CONTAINER/PATH');
    return changeAll(context, words.slice(1), 'target', modeChange(words[0] ?? ''));
  }
  const change: Change = (stat) => (stat.isSymbolicLink() ? undefined : { mode });
  if (hasPaths) return changeAll(context, words, 'target', change);
  const place = entryPlace(context, 'target');
  await withMounts(context, 'rw', async (mounts) => {
    await changeTree(context, await mounts.at(place), place, 'target', change).catch((error: unknown) => {
      if (isDfsError(error))
        context.io.error(`failed to change mode bits for path ${place.path}: ${errnoText(error.code)} (${ERRNO[error.code]})`);
      throw errnoFailure('chmod failed', error);
    });
  });
  return undefined;
}

/** `daos filesystem chown USER[:GROUP] PATH...`. As in coreutils, `-R` changes symlinks themselves and follows none. */
export async function chown(context: VerbContext): Promise<VerbResult> {
  const [text = '', ...words] = wordsOf(context);
  const owner = await parseOwner(text);
  return changeAll(context, words, context.options.recursive === true ? 'entry' : 'target', (stat) => {
    // As in Linux, a program does not run with the privileges of its new owner. Setgid without group execute is not such a bit.
    const cleared = stat.isDirectory() ? 0 : stat.mode & (S_ISUID | ((stat.mode & 0o010) === 0 ? 0 : S_ISGID));
    return cleared === 0 ? owner : { ...owner, mode: stat.mode & PERMISSION_BITS & ~cleared };
  });
}

function modeChange(text: string): Change {
  const change = parseModeChange(text, currentUmask());
  if (!change) throw new UsageError(`invalid mode: ${JSON.stringify(text)}; give it in octal digits, as in 750, or as in u+x,go-w`);
  return (stat) => (stat.isSymbolicLink() ? undefined : { mode: change(stat.mode & PERMISSION_BITS, stat.isDirectory()) });
}

async function parseOwner(text: string): Promise<AttributeChange> {
  const [user = '', group, ...more] = text.split(':');
  if ((user === '' && !group) || more.length > 0)
    throw new UsageError(`invalid owner ${JSON.stringify(text)}; write USER, USER:GROUP or :GROUP`);
  const uid = user === '' ? undefined : known(await ownerId('user', user), 'user', user);
  if (group === undefined) return { ...(uid !== undefined && { uid }) };
  const gid = group === '' ? known(await loginGroup(user), 'user', user) : known(await ownerId('group', group), 'group', group);
  return { ...(uid !== undefined && { uid }), gid };
}

function known(id: number | undefined, kind: 'user' | 'group', name: string): number {
  if (id === undefined) throw new UsageError(`unknown ${kind} ${JSON.stringify(name)} on this host; use numeric IDs`);
  return id;
}

async function changeAll(context: VerbContext, words: readonly string[], use: PathUse, change: Change): Promise<VerbResult> {
  await withMounts(context, 'rw', (mounts) =>
    forEachWord(context, words, async (word) => {
      const place = resolvePlace(word, use);
      await changeTree(context, await mounts.at(place), place, use, change).catch(failPlace(word));
    }),
  );
  return undefined;
}

/** Changes an entry and, with `-R`, everything below it. */
async function changeTree(context: VerbContext, files: Dfs, place: Place, use: PathUse, change: Change): Promise<void> {
  const apply = async (entry: Entry): Promise<void> => {
    context.signal.throwIfAborted();
    const attributes = change(entry.stat);
    await using handle = handleOf(entry, 'rw');
    if (attributes) await handle.changeAttributes(attributes);
    if (context.options.recursive !== true || !entry.stat.isDirectory()) return;
    await using folder = openFolder(entry);
    for (const child of await entriesOf(folder)) await apply(child);
  };
  await apply(await entryFor(files, place, use));
}
