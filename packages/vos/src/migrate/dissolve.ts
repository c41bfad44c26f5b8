import { stateOf } from '../container.js';
import type { DtxId } from '../dtx/dtx_id.js';
import type { VosContainer } from '../types.js';

/**
 * Turns the writes of prepared transactions into plain data, and forgets the transactions. For a shard that serves nobody until
 * `vosShardCopy` has compared it with a source, which removes those that have aborted.
 */
export async function vosDtxDissolve(container: VosContainer, ids: readonly DtxId[]): Promise<void> {
  const { dtx, store } = stateOf(container);
  for (const id of ids) dtx.dissolve(id);
  await store.umem.durable();
}
