// `POST /BUCKET/KEY?daos-rename=SOURCE`. It is not S3's RenameObject, which replaces its target, and moves no directories.
import { isDfsError } from '@daos/dfs';

import type { Action } from '../access/actions.js';
import { S3Error, notImplemented } from '../errors.js';
import { normalizeKey } from '../http/target.js';
import type { BucketCall } from '../operations/call.js';
import { requireSignatureV4 } from './signed.js';

/** They would have no effect, and could satisfy the condition of a policy. */
const HEADER_OF_PUT = /^(if-|x-amz-(acl|tagging|copy-source|storage-class|meta))/;

/** One actor must be allowed to read and delete each key, and to put it under its new name. */
export async function rename(call: BucketCall): Promise<void> {
  const { exchange, bucket, access, identity, key: to } = call;
  requireSignatureV4(call);
  const header = Object.keys(exchange.headers).find((name) => HEADER_OF_PUT.test(name));
  if (header !== undefined) throw notImplemented(`A rename with the header ${header}`);
  const from = normalizeKey(exchange.query.get('daos-rename') ?? '');
  if (from === '') throw new S3Error('InvalidArgument', 'daos-rename must be the key of a file or directory in this bucket.');
  const requireActions = (actions: readonly Action[], key: string): void => {
    if (!access.actors(actions, key).some(({ user }) => user === identity.user)) throw access.denial(actions, key);
  };
  const check = (suffix: string): void => {
    requireActions(['GetObject', 'DeleteObject'], from + suffix);
    requireActions(['PutObject'], to + suffix);
  };
  // Before the keyspace reveals whether the source exists.
  check('');
  const isRenamed = await exchange.keepAlive(bucket.keyspace.rename(identity, { from, to, check })).catch((error: unknown) => {
    if (!isDfsError(error, 'EXDEV')) throw error;
    throw new S3Error('CopyRequired', `${error.path}: ${error.detail}. Copy and delete it instead.`);
  });
  if (!isRenamed) throw new S3Error('NoSuchKey', `${from} does not exist.`);
  exchange.sendXml('RenameResult', {});
}
