import { Access } from '../access/access.js';
import { actionOn, type Action } from '../access/actions.js';
import type { Bucket } from '../buckets/bucket.js';
import type { BucketCall, Call, OpenCall } from './call.js';

export function inBucket<T>(call: Call, label: string, work: (call: OpenCall) => Promise<T>): Promise<T> {
  const { buckets, grants, expirer, allowsAnonymous, ignoresPublicAcls, exchange, caller, chain } = call;
  const open = async (bucket: Bucket): Promise<T> => {
    const access = await Access.of(call, bucket);
    return work({ buckets, grants, expirer, allowsAnonymous, ignoresPublicAcls, exchange, caller, chain, bucket, access });
  };
  return buckets.use(label, open, { canRepeat: () => exchange.isRepeatable });
}

/** Runs `work` as an actor who may perform all of the actions, on a version if one is named. AccessDenied when there is none. */
export function authorized<T>(
  call: OpenCall,
  actions: readonly Action[],
  key: string,
  work: (call: BucketCall) => Promise<T>,
  versionId?: string,
): Promise<T> {
  const { buckets, grants, expirer, allowsAnonymous, ignoresPublicAcls, exchange, caller, chain, bucket, access } = call;
  const needed = versionId === undefined ? actions : actions.map((action) => actionOn(action, versionId));
  return access.run(needed, key, (identity, hasNextActor) =>
    work({
      buckets,
      grants,
      expirer,
      allowsAnonymous,
      ignoresPublicAcls,
      exchange,
      caller,
      chain,
      bucket,
      access,
      key,
      versionId,
      identity,
      hasNextActor,
    }),
  );
}
