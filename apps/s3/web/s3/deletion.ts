import { S3Error, childrenOf, element, textOf, type Client } from './client';
import { histories, isDirectory, keysBelow, type History, type Version } from './listing';
import { abortAll } from './unfinished';
import { Tally, type Work } from './work';

/** A request cannot be canceled, and reports no progress. */
const BATCH_TARGETS_MAX = 200;

/** A key, or one version of it. */
interface Target {
  readonly key: string;
  readonly versionId?: string;
}

/** Deletes files, and directories with all that is in them. */
export async function deleteAll(client: Client, bucket: string, keys: readonly string[], work: Work): Promise<void> {
  const tally = new Tally(work, 'item', 'deleted');
  const files = keys.filter((key) => !isDirectory(key)).map((key) => ({ key }));
  await deleteMany(client, bucket, files, tally, work);
  for (const prefix of keys.filter(isDirectory)) {
    // A directory that is a key itself goes after its contents.
    const emptied: Target[] = [];
    for await (const batch of keysBelow(client, { bucket, prefix, view: '' }, work.signal)) {
      emptied.push(...batch.filter(({ key }) => isDirectory(key)));
      const contents = batch.filter(({ key }) => !isDirectory(key));
      await deleteMany(client, bucket, contents, tally, work);
    }
    for (const target of emptied.reverse()) await deleteEach(client, bucket, [target], tally, work);
  }
  tally.end();
}

/** Removes the deleted files among and below `keys` for good. `takesOld`: also the old versions of the others. */
export async function purge(client: Client, bucket: string, keys: readonly string[], takesOld: boolean, work: Work): Promise<string> {
  const isPurged = ({ isLatest }: Version, { versions: [latest] }: History): boolean =>
    (latest?.isLatest === true && latest.isDeleted === true) || (takesOld && !isLatest);
  const tally = new Tally(work, 'version', 'purged');
  for (const key of keys) await eraseBelow(client, bucket, key, isPurged, tally, work);
  return tally.end();
}

/** With all its files, versions and uploads. The gateway is asked first, so that a bucket which has to stay is not emptied. */
export async function deleteBucket(client: Client, bucket: string, work: Work): Promise<void> {
  const request = { bucket, signal: work.signal };
  try {
    return void (await client.send('DELETE', request));
  } catch (error) {
    // Only the message tells files from what the page cannot delete.
    if (!(error instanceof S3Error && error.code === 'BucketNotEmpty') || error.message.includes('snapshots or named objects')) throw error;
  }
  await abortAll(client, { bucket, prefix: '' }, work);
  const tally = new Tally(work, 'version', 'deleted');
  await eraseBelow(client, bucket, '', () => true, tally, work);
  tally.end();
  await client.send('DELETE', request);
}

/** The latest version of a key goes last, and only if the others are gone: one of them would otherwise become current. */
async function eraseBelow(
  client: Client,
  bucket: string,
  key: string,
  isErased: (version: Version, history: History) => boolean,
  tally: Tally,
  work: Work,
): Promise<void> {
  for await (const batch of histories(client, { bucket, prefix: key, isFile: !isDirectory(key) }, work.signal)) {
    const erased = batch.flatMap((history) => history.versions.filter((version) => isErased(version, history)));
    const older = erased.filter(({ isLatest }) => !isLatest);
    const refused = await deleteMany(client, bucket, older, tally, work);
    const latest = erased.filter((version) => version.isLatest && !refused.has(version.key));
    await deleteMany(client, bucket, latest, tally, work);
  }
}

/** Returns the keys of which something was refused. */
async function deleteMany(client: Client, bucket: string, targets: readonly Target[], tally: Tally, work: Work): Promise<Set<string>> {
  // XML cannot express most control characters.
  const fitsXml = ({ key }: Target): boolean => !/[\p{Cc}\ufffe\uffff]/u.test(key);
  const odd = targets.filter((target) => !fitsXml(target));
  const refused = await deleteEach(client, bucket, odd, tally, work);
  for (const rest = targets.filter(fitsXml); rest.length > 0;) {
    const objects = rest
      .splice(0, BATCH_TARGETS_MAX)
      .map(({ key, versionId }) => element('Object', [element('Key', key), ...(versionId ? [element('VersionId', versionId)] : [])]));
    const body = element('Delete', [element('Quiet', 'true'), ...objects]);
    const failures = childrenOf(await client.xml('POST', { bucket, query: { delete: '' }, body, signal: work.signal }), 'Error');
    for (const failure of failures) {
      const key = textOf(failure, 'Key') ?? '';
      refused.add(key);
      tally.fail(key, textOf(failure, 'Message') ?? '');
    }
    tally.add(objects.length - failures.length);
  }
  return refused;
}

/** As `deleteMany`, with a request for each. */
async function deleteEach(client: Client, bucket: string, targets: readonly Target[], tally: Tally, work: Work): Promise<Set<string>> {
  const refused = new Set<string>();
  await tally.each(targets, ({ key, versionId }) =>
    client.send('DELETE', { bucket, key, query: { versionId }, signal: work.signal }).catch((error: unknown) => {
      refused.add(key);
      throw error;
    }),
  );
  return refused;
}
