// Until when a container could be modified. After a restore, no image need have a trace of the last modifications themselves.
import type { Epoch, Uuid } from '@daos/common';
import { decodeU64, encodeU64 } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';
import { canWriteData } from '@daos/security/rpc';

import { ContKey, contPath } from './layout.js';
import type { StoredHandle } from './records.js';

/** For handles that the targets have just revoked. */
export function noteClosedWriters(tx: RdbTx, handles: readonly StoredHandle[], now: Epoch): void {
  const containers = new Set(handles.flatMap(({ record }) => (canWriteData(record.capas) ? [record.container] : [])));
  for (const container of containers) tx.update(contPath(container), ContKey.WRITER_CLOSED, encodeU64(now));
}

/** When a handle with write access was last closed or evicted; 0 if never. */
export function writerClosedAt(tx: RdbTx, container: Uuid): Epoch {
  const bytes = tx.lookup(contPath(container), ContKey.WRITER_CLOSED);
  return bytes ? decodeU64(bytes) : 0n;
}
