// `GET /BUCKET?daos-zip`: the files below a prefix as one ZIP file. The gateway makes it, because a page that comes over plain HTTP cannot
// stream to the disk. It is what the caller would get from a listing and a GetObject of each key.
import type { KeyInfo, OpenKey } from '@daos/dfs/keyspace';
import * as z from 'zod';

import { S3Error, toS3Error } from '../errors.js';
import { uriEncode } from '../http/target.js';
import { lastModifiedOf, recordOf } from '../object_record.js';
import { authorized } from '../operations/authorized.js';
import { PAGE_ITEMS_MAX, signerOf, type BucketCall } from '../operations/call.js';
import { withObject } from '../operations/get_object.js';
import { ArchiveSlot, KEYS_MAX } from './archive_limits.js';
import { requireSignatureV4 } from './signed.js';
import { ZipStream } from './zip_stream.js';

const namesSchema = z.array(z.string().min(1)).min(1);

interface Contents {
  readonly files: string[];
  readonly directories: { readonly key: string; readonly mtime: Date }[];
  /** The number of keys that the caller can list, and not read. */
  unreadable: number;
  firstUnreadable?: string;
  bytes: number;
}

export async function getArchive(call: BucketCall): Promise<void> {
  const { exchange } = call;
  requireSignatureV4(call);
  const prefix = exchange.query.get('prefix') ?? '';
  const directory = prefix.slice(0, prefix.lastIndexOf('/') + 1);
  const selected = selectionOf(call, directory, prefix);
  const slot = new ArchiveSlot(signerOf(call).user);
  try {
    const finding = contentsOf(call, prefix, selected);
    const isDryRun = exchange.query.has('dry-run');
    const contents = await (isDryRun ? exchange.keepAlive(finding) : finding);
    const { files, directories, bytes, unreadable, firstUnreadable } = contents;
    slot.reserve(files.length + directories.length);
    if (!isDryRun) return await send(call, directory, contents);
    const FirstUnreadable = firstUnreadable && uriEncode(firstUnreadable, true);
    exchange.sendXml('ZipSummary', { Files: files.length, Size: bytes, Unreadable: unreadable, FirstUnreadable });
  } finally {
    slot.release();
  }
}

/** The keys of `names`, without those that a selected directory holds. Undefined: all below the prefix. */
function selectionOf({ exchange }: BucketCall, directory: string, prefix: string): string[] | undefined {
  const text = exchange.query.get('names');
  if (text === undefined) return undefined;
  const keys = [...new Set(parseNames(text))].map((name) => directory + name);
  // Only the prefix was authorized.
  const outside = keys.find((key) => !key.startsWith(prefix));
  if (outside !== undefined) throw new S3Error('InvalidArgument', `${outside} does not start with the prefix: use a shorter one.`);
  const directories = keys.filter((key) => key.endsWith('/'));
  return keys.filter((key) => !directories.some((other) => other !== key && key.startsWith(other)));
}

function parseNames(text: string): string[] {
  try {
    return namesSchema.parse(JSON.parse(text));
  } catch {
    throw new S3Error('InvalidArgument', 'names must be a JSON array of paths, such as ["file","directory/"].');
  }
}

async function contentsOf(call: BucketCall, prefix: string, selected: readonly string[] | undefined): Promise<Contents> {
  const contents: Contents = { files: [], directories: [], unreadable: 0, bytes: 0 };
  const { files, directories } = contents;
  for (const key of selected ?? [prefix]) {
    let isFound = false;
    for await (const info of keysOf(call, key, selected !== undefined && !key.endsWith('/'))) {
      isFound = true;
      if (files.length + directories.length + contents.unreadable === KEYS_MAX)
        throw new S3Error('InvalidRequest', `A ZIP file holds at most ${KEYS_MAX} keys. Select fewer, or use an S3 client.`);
      if (info.key.endsWith('/')) directories.push({ key: info.key, mtime: lastModifiedOf(info) });
      else if (await call.access.mayRead(info, recordOf(info))) {
        files.push(info.key);
        contents.bytes += info.size;
      } else if (contents.unreadable++ === 0) contents.firstUnreadable = info.key;
    }
    if (selected && !isFound) throw new S3Error('NoSuchKey', `${key} does not exist, or holds nothing that you can list.`);
  }
  return contents;
}

/** The keys that start with `prefix`, or only the file with that key. */
async function* keysOf({ exchange, bucket, access, identity }: BucketCall, prefix: string, isFile: boolean): AsyncGenerator<KeyInfo> {
  const others = access.actors(['ListBucket'], '').filter((actor) => actor !== identity);
  const request = { prefix, others, delimiter: isFile ? '/' : '', limit: isFile ? 1 : PAGE_ITEMS_MAX };
  for (let after: string | undefined = ''; after !== undefined;) {
    if (exchange.request.socket.destroyed) throw new S3Error('IncompleteBody', 'The connection ended before the response did.');
    const { keys, next } = await bucket.keyspace.list(identity, { ...request, after });
    yield* keys.filter(({ key }) => !isFile || key === prefix);
    after = isFile ? undefined : next;
  }
}

/** A failure ends the connection, so that no client takes a part for the whole. */
async function send(call: BucketCall, directory: string, contents: Contents): Promise<void> {
  const { exchange } = call;
  const zip = new ZipStream();
  const name = exchange.query.get('daos-zip') || `${exchange.target.bucket}.zip`;
  const headers = {
    'content-type': 'application/zip',
    'content-disposition': `attachment; filename*=UTF-8''${uriEncode(name)}`,
    'x-daos-unreadable': contents.unreadable,
  };
  const sending = exchange.stream(200, headers, zip.output);
  const filling = fill(zip, call, directory, contents).catch((error: unknown) => void zip.output.destroy(error as Error));
  try {
    await sending;
  } finally {
    zip.output.destroy();
    await filling;
  }
}

async function fill(zip: ZipStream, call: BucketCall, directory: string, { files, directories }: Contents): Promise<void> {
  for (const { key, mtime } of directories) if (key !== directory) await zip.addDirectory(key.slice(directory.length), mtime);
  const add = (object: OpenKey): Promise<void> => {
    const { key, size, file } = object.info;
    const properties = { size, mtime: lastModifiedOf(object.info), mode: file.inode.mode & 0o170777 };
    return zip.addFile(key.slice(directory.length), properties, object.read(0, size));
  };
  for (const key of files) {
    await authorized(call, ['GetObject'], key, (reader) => withObject(reader, add, { isWhole: true })).catch((error: unknown) => {
      // It was deleted since the listing.
      if (toS3Error(error).code !== 'NoSuchKey') throw error;
    });
  }
  await zip.end();
}
