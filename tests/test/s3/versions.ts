// The versions of the bucket of the current test.
import { VersionedBucket } from '../../src/s3_versions.js';
import { Bucket, gateway } from './fixture.js';

export const versioned = (name = Bucket, server = gateway) => new VersionedBucket((line, options) => server.send(line, options), name);

export async function enable(): Promise<VersionedBucket> {
  await versioned().setStatus('Enabled');
  return versioned();
}

export const textOf = async (key: string, id?: string, bucket = versioned()) => (await bucket.get(key, id))?.body.toString();

/** `KEY=CONTENT` or `KEY deleted`, with `*` after the latest. */
export async function historyOf(bucket = versioned()): Promise<string[]> {
  const lines: string[] = [];
  for (const { key, id, isMarker, isLatest } of (await bucket.list()).versions) {
    lines.push(`${key}${isMarker ? ' deleted' : `=${await textOf(key, id, bucket)}`}${isLatest ? '*' : ''}`);
  }
  return lines;
}
