import { stat } from 'node:fs/promises';

import { objectIdEquals } from '@daos/common';
import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import { DfsError, isDfsError, type Dfs } from '@daos/dfs';
import { encodeByteText } from '@daos/gurt';

import { lastName, namesDirectory, pathBelow, resolvePlace, splitPath, type Place } from '../../place.js';
import { entryAt, entryFor, followPath, isDirectoryAt, orMissing, type Entry } from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { withMounts, type Mounts } from '../mounts.js';
import { wordsOf } from '../words.js';

/** `daos filesystem mv`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const [sources, last] = [words.slice(0, -1), words.at(-1) ?? ''];
  await withMounts(context, 'rw', async (mounts) => {
    const folder = await targetDirectory(mounts, last);
    if (sources.length > 1 && !folder) throw new Error(`${last}: not a directory; several sources need one`);
    const moved = new Set<string>();
    await forEachWord(context, sources, async (word) => {
      const source = resolvePlace(word, 'name');
      const name = lastName(word);
      const target = folder ? { ...folder, path: pathBelow(folder.path, name), text: pathBelow(last, name) } : resolvePlace(last, 'name');
      const files = await mounts.at(source);
      if ((await mounts.at(target)).container.uuid !== files.container.uuid) {
        throw new UsageError(`${word} and ${last} are in different containers; use "daos filesystem copy" and then "rm"`);
      }
      if (await move(context, files, source, target, moved.has(name))) moved.add(name);
    });
  });
  return undefined;
}

/** The directory that the last argument leads to, if it does. */
async function targetDirectory(mounts: Mounts, text: string): Promise<Place | undefined> {
  let place: Place;
  try {
    place = resolvePlace(text, 'target');
  } catch (error) {
    // A symlink that leads out of the container, or nowhere, is replaced; one to a directory there is not.
    if ((await stat(encodeByteText(text)).catch(() => undefined))?.isDirectory()) throw error;
    return undefined;
  }
  return (await isDirectoryAt(await mounts.at(place), place.path)) ? place : undefined;
}

/** False when `-n` has left the target in place. `isTaken`: an earlier source of this command has got the target's name. */
async function move({ options, io }: VerbContext, files: Dfs, source: Place, target: Place, isTaken: boolean): Promise<boolean> {
  const both = `${source.text} to ${target.text}`;
  const failed = failPlace(both, {
    ENOENT: "the target's directory is missing, or the source was just removed",
    EBUSY: 'cannot move or replace ".", ".." or the root of a container',
  });
  const entry = await entryFor(files, source, 'name').catch(failPlace(source.text));
  const existing = await entryAt(files, target.path).catch(orMissing);
  const noReplace = options.clobber === false;
  if (existing && noReplace) return false;
  if ([source, target].some(({ text }) => lastName(text) === '.')) failed(new DfsError('EBUSY', 'rename', source.path));
  if (namesDirectory(target.text) && !entry.stat.isDirectory()) failed(new DfsError('ENOTDIR', 'rename', target.path));
  if (existing && (await isSameFile(files, source.path, entry, target.path, existing))) throw new Error(`${both}: they are the same file`);
  if (isTaken && !existing?.stat.isDirectory()) throw new Error(`${both}: will not overwrite what this command has just moved there`);
  try {
    await files.rename(encodeByteText(source.path), encodeByteText(target.path), { noReplace });
  } catch (error) {
    return noReplace && isDfsError(error, 'EEXIST') ? false : failed(error);
  }
  if (options.verbose === true) io.print(`renamed ${source.text} -> ${target.text}\n`);
  return true;
}

/** True for two links to one file, and for a symlink that would replace the very entry that it leads to. */
async function isSameFile(files: Dfs, from: string, entry: Entry, to: string, existing: Entry): Promise<boolean> {
  if (objectIdEquals(entry.inode.oid, existing.inode.oid)) return true;
  const referent = entry.stat.isSymbolicLink() ? await followPath(files, from).catch(orMissing) : undefined;
  if (referent === undefined) return false;
  const [a, b] = [splitPath(referent), splitPath(to)];
  if (a.name !== b.name) return false;
  const [first, second] = await Promise.all([a, b].map(({ folder }) => files.directory(encodeByteText(folder)).catch(orMissing)));
  return first !== undefined && second !== undefined && objectIdEquals(first.oid, second.oid);
}
