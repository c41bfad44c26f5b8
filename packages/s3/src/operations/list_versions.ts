import type { ListedVersion } from '@daos/dfs/keyspace';

import { S3Error } from '../errors.js';
import { Named, type XmlFields } from '../http/xml.js';
import { exactlyModifiedOf } from '../object_record.js';
import { ownerXml, type BucketCall } from './call.js';
import { ListParameters, objectsXml } from './list_objects.js';
import { parseVersionId } from './versioning.js';

export async function listObjectVersions(call: BucketCall): Promise<void> {
  const { exchange, bucket, access, identity } = call;
  const parameters = new ListParameters(exchange, 'max-keys');
  const { prefix, delimiter, limit } = parameters;
  const [after, afterVersion] = [exchange.query.get('key-marker') ?? '', parseVersionId(exchange.query.get('version-id-marker'))];
  if (afterVersion !== undefined && after === '') throw new S3Error('InvalidArgument', 'version-id-marker needs a key-marker.');
  const others = access.actors(['ListBucketVersions'], '').filter((actor) => actor !== identity);
  const { versions, prefixes, next } = await bucket.keyspace.listVersions(identity, {
    prefix,
    delimiter,
    after,
    afterVersion,
    limit,
    others,
    ownsHistory: access.ownsHistory(identity),
  });
  const objects = await objectsXml(
    call,
    parameters,
    versions.flatMap(({ info }) => (info.version.isMarker ? [] : info)),
    true,
  );
  const elementOf = ({ info, isLatest }: ListedVersion): Named => {
    // Clients order versions by their times, so these are not rounded to seconds.
    const { id, sinceMs } = info.version;
    const since = sinceMs === undefined ? exactlyModifiedOf(info) : new Date(sinceMs);
    const own = { VersionId: id, IsLatest: isLatest, LastModified: since.toISOString() };
    if (info.version.isMarker)
      return new Named('DeleteMarker', { Key: parameters.encode(info.key), ...own, Owner: ownerXml(info.uid, identity) });
    return new Named('Version', { ...(objects.shift() as XmlFields), ...own });
  };
  exchange.sendXml('ListVersionsResult', {
    Name: exchange.target.bucket,
    ...parameters.xml,
    MaxKeys: limit,
    IsTruncated: next !== undefined,
    KeyMarker: parameters.encode(after),
    VersionIdMarker: afterVersion ?? '',
    NextKeyMarker: parameters.encode(next?.after),
    NextVersionIdMarker: next?.afterVersion,
    Version: versions.map(elementOf),
    CommonPrefixes: parameters.prefixesXml(prefixes),
  });
}
