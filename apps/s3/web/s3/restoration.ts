// Brings back files from their versions or from a snapshot. Nothing here removes a file.
import type { Client } from './client';
import { histories, isDirectory, keysBelow, type History } from './listing';
import { IF_ABSENT, copy, detailsOf, erase, resourceOf, unlessDenied, unlessTaken, type Source } from './objects';
import { Tally, type Work } from './work';

/**
 * Makes a version, or the file of a snapshot, the current one. If only the marker `markerId` hides it, removing that needs no space, and
 * keeps the file's owner and attributes. Otherwise, or without the right to do so, the gateway copies the data.
 */
export async function restore(client: Client, source: Source, markerId: string | undefined, signal: AbortSignal): Promise<void> {
  const { bucket, key, versionId = '', snapshot } = source;
  if (markerId !== undefined) {
    await erase(client, { bucket, key, versionId: markerId }, signal).catch(unlessDenied);
    const current = await client.send('HEAD', { bucket, key, signal }).catch(() => undefined);
    if (current?.getResponseHeader('x-amz-version-id') === versionId) return;
  }
  if (snapshot !== undefined) await client.send('PUT', { ...resourceOf(source), signal });
  else await copy(client, source, key, {}, signal);
}

/** Gives each file among and below `keys` the version that it had at a time. Without one, deleted files get their last version. */
export async function restoreVersions(
  client: Client,
  bucket: string,
  keys: readonly string[],
  atMs: number | undefined,
  work: Work,
): Promise<string> {
  const tally = new Tally(work, 'item', 'restored');
  const restoreOne = async ({ key, versions }: History): Promise<boolean> => {
    const [latest, previous] = versions;
    const wanted = versions.find(({ isDeleted, modifiedMs = 0 }) => (atMs === undefined ? !isDeleted : modifiedMs <= atMs));
    if (!latest || !wanted || wanted.isDeleted || wanted.etag === latest.etag) return false;
    const markerId = latest.isDeleted && wanted === previous ? latest.versionId : undefined;
    await restore(client, { bucket, key, versionId: wanted.versionId }, markerId, work.signal);
    return true;
  };
  for (const prefix of keys) {
    for await (const batch of histories(client, { bucket, prefix, isFile: !isDirectory(prefix) }, work.signal)) {
      await tally.each(batch, restoreOne);
      tally.add(0);
    }
  }
  return tally.end();
}

/** Copies the files among and below `keys` from a snapshot: those that are missing now, and with `replaces` those that have changed. */
export async function restoreSnapshot(
  client: Client,
  { bucket, snapshot }: { readonly bucket: string; readonly snapshot: string },
  keys: readonly string[],
  replaces: boolean,
  work: Work,
): Promise<string> {
  const { signal } = work;
  const tally = new Tally(work, 'item', 'restored');
  const restoreOne = async ({ key }: { readonly key: string }): Promise<boolean> => {
    const source = { bucket, key, snapshot };
    const current = await detailsOf(client, { bucket, key }, signal);
    if (current && (!replaces || current.etag === (await detailsOf(client, source, signal))?.etag)) return false;
    return unlessTaken(client.send('PUT', { ...resourceOf(source), headers: replaces ? {} : IF_ABSENT, signal }));
  };
  for (const key of keys) {
    const batches = isDirectory(key) ? keysBelow(client, { bucket, prefix: key, view: snapshot }, signal) : [[{ key }]];
    for await (const batch of batches) {
      await tally.each(batch, restoreOne);
      tally.add(0);
    }
  }
  return tally.end();
}
