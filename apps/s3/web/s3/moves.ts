// Renames and moves within a bucket. Neither way replaces a file.
import { S3Error, type Client } from './client';
import { exists, isDirectory, keysBelow, type Entry } from './listing';
import { IF_ABSENT, copy, detailsOf, unlessTaken } from './objects';
import type { Tally } from './work';

export interface Move {
  readonly bucket: string;
  /** Both end in a slash for a directory. */
  readonly from: string;
  readonly to: string;
}

export const needsCopy = (error: unknown): error is S3Error => error instanceof S3Error && error.code === 'CopyRequired';

/** One atomic operation. See `needsCopy` for its failures. */
export async function rename(client: Client, { bucket, from, to }: Move, signal: AbortSignal): Promise<void> {
  await client.send('POST', { bucket, key: to, query: { 'daos-rename': from }, signal });
}

/** Throws what `rename` would because of the new name. */
export async function checkTarget(client: Client, { bucket, from, to }: Move): Promise<void> {
  if (isDirectory(from) && to.startsWith(from)) throw new Error(`${from} cannot move into itself. Choose a directory outside it.`);
  if (await exists(client, bucket, to)) throw taken(to);
}

/** Deletes each file after it was copied, and only if it has not changed since. Another call continues one that has stopped. */
export async function copyAndDelete(client: Client, { bucket, from, to }: Move, tally: Tally, signal: AbortSignal): Promise<void> {
  const moveOne = async ({ key }: Entry): Promise<void> => {
    const target = to + key.slice(from.length);
    const details = await detailsOf(client, { bucket, key }, signal);
    if (!details) throw new S3Error(404, 'NoSuchKey', 'It no longer exists.');
    const isCopied = await unlessTaken(copy(client, { bucket, key }, target, IF_ABSENT, signal, details));
    // An earlier attempt may have made the copy.
    if (!isCopied && (await detailsOf(client, { bucket, key: target }, signal))?.etag !== details.etag) throw taken(target);
    await client.send('DELETE', { bucket, key, headers: { 'if-match': details.etag }, signal });
  };
  if (!isDirectory(from)) return tally.each([{ key: from }], moveOne);
  const directories: Entry[] = [];
  for await (const batch of keysBelow(client, { bucket, prefix: from, view: '' }, signal)) {
    directories.push(...batch.filter(({ key }) => isDirectory(key)));
    const files = batch.filter(({ key }) => !isDirectory(key));
    await tally.each(files, moveOne);
  }
  // A directory that is a key itself goes after its contents.
  for (const directory of directories.reverse()) await tally.each([directory], moveOne);
}

function taken(key: string): S3Error {
  return new S3Error(409, 'KeyConflict', `${key} exists. Choose another name, or delete it first.`);
}
