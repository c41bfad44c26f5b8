// The header x-amz-copy-source. A plus sign in it is a space to S3, and s5cmd relies on that. To MinIO and its clients it is a plus sign.
import { S3Error, toS3Error } from '../errors.js';
import type { Exchange } from '../http/exchange.js';
import { parseCopySource } from '../http/target.js';
import type { Call } from './call.js';
import { parseVersionId } from './versioning.js';

const HEADER = 'x-amz-copy-source';

type Operation = (call: Call) => Promise<void>;

export function copySourceOf(exchange: Exchange): { bucket: string; key: string; versionId: string | undefined } {
  const { bucket, key, query } = parseCopySource(exchange.header(HEADER) ?? '');
  if (bucket === '' || key === '') throw new S3Error('InvalidArgument', `${HEADER} must have the form BUCKET/KEY.`);
  return { bucket, key, versionId: parseVersionId(query.get('versionId')) };
}

/** Tries the key with spaces, and then the literal one. `copy` includes the authorization, because a policy can depend on the source. */
export function withEitherPlus(copy: Operation): Operation {
  return async (call) => {
    const { exchange } = call;
    const source = exchange.header(HEADER) ?? '';
    if (!source.includes('+')) return copy(call);
    const copyLiteral = (): Promise<void> => {
      exchange.headers = { ...exchange.headers, [HEADER]: source.replaceAll('+', '%2B') };
      return copy(call);
    };
    if (exchange.header('user-agent')?.startsWith('MinIO ')) return copyLiteral();
    try {
      await copy(call);
    } catch (first) {
      if (!['NoSuchKey', 'NoSuchVersion', 'AccessDenied'].includes(toS3Error(first).code)) throw first;
      await copyLiteral().catch((second: unknown) => {
        throw ['NoSuchKey', 'NoSuchVersion'].includes(toS3Error(second).code) ? first : second;
      });
    }
  };
}
