import { andThen, extended } from '@daos/gurt';

import { Access } from '../access/access.js';
import type { Action } from '../access/actions.js';
import type { BucketCall, Call, OpenCall } from './call.js';

export function inBucket<T>(call: Call, label: string, work: (call: OpenCall) => Promise<T>): Promise<T> {
  const canRepeat = (): boolean => call.exchange.isRepeatable;
  return call.buckets.use(label, (bucket) => andThen(Access.of(call, bucket), (access) => work(extended(call, { bucket, access }))), {
    canRepeat,
  });
}

/** Runs `work` as an actor who may perform all of the actions. AccessDenied when there is none. */
export function authorized<T>(call: OpenCall, actions: readonly Action[], key: string, work: (call: BucketCall) => Promise<T>): Promise<T> {
  return call.access.run(actions, key, (identity, hasNextActor) => work(extended(call, { key, identity, hasNextActor })));
}
