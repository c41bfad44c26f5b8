import type { Container } from '@daos/client';
import { isDaosError, objectIdToString, type ObjectId } from '@daos/common';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import { DfsDirectory, DfsError, S_IFDIR, S_IFMT, dfsMount } from '@daos/dfs';

import { containerPlace, errnoFailure } from '../container_path.js';
import { withExclusive } from './exclusive.js';
import { relink } from './relink.js';
import { stampText } from '../verbs/scan.js';

interface Found {
  /** Ids of objects that no name leads to. */
  readonly leaked: readonly string[];
  /** Ids of objects whose replicas differ, or are damaged. */
  readonly inconsistent: readonly string[];
}

/** `daos filesystem check`: looks for objects that no name leads to, with the container to itself. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const place = containerPlace(context);
  const flags = (context.options.flags as readonly string[] | undefined) ?? [];
  if (flags.includes('relink') && flags.includes('remove')) {
    throw errnoFailure('failed fs check', new DfsError('EINVAL', 'check', place.text, 'leaked objects are relinked or removed, not both'));
  }
  const tell = (text: string): void => context.io.print(`DFS checker: ${text}\n`);
  tell(`Start (${stampText(new Date())})`);
  // Somebody who creates or renames meanwhile would make good objects look leaked.
  const access = { evict: flags.includes('evict'), advice: '; --flags evict closes it for the others' };
  const found = await withExclusive(context, place, access, (container) => checkContainer(container, flags, context, tell)).catch(
    (error: unknown) => {
      throw isDaosError(error, 'BUSY') ? error : errnoFailure('failed fs check', error);
    },
  );
  tell(`Number of leaked OIDs in namespace = ${found.leaked.length}`);
  if (found.inconsistent.length > 0) {
    const failure = errnoFailure('failed fs check', new DfsError('EIO', 'check', place.text, 'objects are inconsistent'));
    throw new VerbFailure(failure, found);
  }
  return { json: flags.includes('verify') ? found : { leaked: found.leaked } };
}

/** Removes or relinks leaked objects, and verifies all, when asked to. */
async function checkContainer(
  container: Container,
  flags: readonly string[],
  { signal, options }: VerbContext,
  tell: (text: string) => void,
): Promise<Found> {
  const files = await dfsMount(container, { mode: 'rw' });
  try {
    tell('Iterating namespace and marking objects');
    const named = new Set([files.root.oid, files.root.place.folder.oid].map(objectIdToString));
    const count = await markBelow(files.root, named, signal);
    tell(`marked ${count + 1} files/directories`);
    named.add(objectIdToString(container.namesOid));
    for await (const { oid } of container.names({ signal })) named.add(objectIdToString(oid));
    tell('Checking unmarked OIDs');
    const leaked: string[] = [];
    const inconsistent: string[] = [];
    let verified = 0;
    for await (const oid of container.objects({ signal })) {
      const id = objectIdToString(oid);
      const isLeaked = !named.has(id);
      if (isLeaked) {
        leaked.push(id);
        if (flags.includes('print')) tell(`leaked OID ${id}`);
      }
      if (isLeaked && flags.includes('remove')) await removeObject(container, oid);
      else if (flags.includes('verify')) {
        const difference = await differenceIn(container, oid, signal);
        verified++;
        if (difference === undefined) continue;
        inconsistent.push(id);
        tell(`inconsistent OID ${id}: ${difference}`);
      }
    }
    if (flags.includes('verify')) tell(`verified ${verified} objects, ${inconsistent.length} of them inconsistent`);
    if (flags.includes('relink')) {
      const name = typeof options.dirName === 'string' ? options.dirName : undefined;
      const markFolder = (folder: DfsDirectory, held: Set<string>): Promise<number> => markBelow(folder, held, signal);
      tell(await relink(files, leaked, { name, markBelow: markFolder, signal }));
    }
    return { leaked, inconsistent };
  } finally {
    await files.umount();
  }
}

/** What is wrong with the replicas of an object; undefined when they are the same. */
async function differenceIn(container: Container, oid: ObjectId, signal: AbortSignal): Promise<string | undefined> {
  const object = container.objOpen(oid, { mode: 'ro' });
  try {
    await object.verify(undefined, { signal });
    return undefined;
  } catch (error) {
    if (isDaosError(error, 'MISMATCH', 'CSUM')) return error.detail;
    throw error;
  } finally {
    await object.close();
  }
}

async function markBelow(folder: DfsDirectory, named: Set<string>, signal: AbortSignal): Promise<number> {
  let count = 0;
  for await (const { rawName, inode } of folder.readdirPlus()) {
    signal.throwIfAborted();
    const id = objectIdToString(inode.oid);
    const isKnown = named.has(id);
    named.add(id);
    count++;
    if (isKnown || (inode.mode & S_IFMT) !== S_IFDIR) continue;
    const child = folder.handleOf(folder.entryPlace(rawName, 'opendir'), { inode, target: undefined }, 'r');
    if (child instanceof DfsDirectory) count += await markBelow(child, named, signal).finally(() => child.close());
  }
  return count;
}

async function removeObject(container: Container, oid: ObjectId): Promise<void> {
  const object = container.objOpen(oid, { mode: 'rw' });
  try {
    await object.punch(undefined);
  } finally {
    await object.close();
  }
}
