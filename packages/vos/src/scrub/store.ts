import { assert } from '@daos/gurt';

import { ownCopy } from '../layout/bytes.js';
import { IndexKey } from '../layout/index_key.js';
import { Meta, Space } from '../layout/spaces.js';
import { PoolHandle } from '../pool.js';
import type { VosPool } from '../types.js';
import { LastPassRow } from './last_pass.js';

/** What a target's scrubber needs of a pool's shard, apart from its objects. */
export interface VosScrubStore {
  /** Verifies the records of the index, one slice per step. The shard reports what is found. */
  verifyIndex(): AsyncIterable<unknown> | Iterable<unknown>;
  readonly lastPass: LastPassRow;
  /** The scrubber's own record. Releases that do not know its row ignore it. */
  load(): Uint8Array | undefined;
  /** Becomes durable with the next batch. Throws when the index takes no modifications. */
  save(state: Uint8Array): void;
}

export function vosScrubStore(pool: VosPool): VosScrubStore {
  assert(pool instanceof PoolHandle, 'the pool is a shard of this store');
  const { umem } = pool.store;
  const key = new IndexKey().space(Space.META).u8(Meta.SCRUB_STATE);
  return {
    verifyIndex: () => umem.verify?.() ?? [],
    lastPass: new LastPassRow(umem),
    load() {
      const row = umem.get(key);
      return row && ownCopy(row);
    },
    save(state) {
      umem.touch();
      umem.put(key, state);
    },
  };
}
