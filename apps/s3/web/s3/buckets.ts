import { childrenOf, element, textOf, timeOf, type Client } from './client';

export interface Bucket {
  readonly name: string;
  readonly createdMs: number;
}

export interface Snapshot {
  readonly epoch: string;
  readonly name: string | undefined;
  readonly createdMs: number;
}

export async function listBuckets(client: Client, signal: AbortSignal): Promise<Bucket[]> {
  const buckets = childrenOf(await client.xml('GET', { signal }), 'Buckets').flatMap((list) => childrenOf(list, 'Bucket'));
  return buckets.map((bucket) => ({ name: textOf(bucket, 'Name') ?? '', createdMs: timeOf(bucket, 'CreationDate') }));
}

/** `Enabled`, `Suspended`, or empty for a bucket that has never had versions. */
export async function versioningOf(client: Client, bucket: string, signal: AbortSignal): Promise<string> {
  return textOf(await client.xml('GET', { bucket, query: { versioning: '' }, signal }), 'Status') ?? '';
}

export async function setVersioning(client: Client, bucket: string, status: 'Enabled' | 'Suspended'): Promise<void> {
  await client.send('PUT', { bucket, query: { versioning: '' }, body: element('VersioningConfiguration', [element('Status', status)]) });
}

/** The newest first. `prefix` is one that the key may list. */
export async function listSnapshots(client: Client, bucket: string, prefix: string, signal: AbortSignal): Promise<Snapshot[]> {
  const root = await client.xml('GET', { bucket, query: { 'daos-snapshots': '', prefix }, signal });
  return childrenOf(root, 'Snapshot').map((each) => ({
    epoch: textOf(each, 'Epoch') ?? '',
    name: textOf(each, 'Name'),
    createdMs: timeOf(each, 'CreationDate'),
  }));
}
