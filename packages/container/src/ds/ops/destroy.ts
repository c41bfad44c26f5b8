import { DaosError, uuidFromBytes, uuidToBytes, type Uuid } from '@daos/common';
import { failPoint } from '@daos/engine';
import { FailId } from '@daos/gurt';
import { poolHandle, type OpId } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';
import { dsSecContCanDelete } from '@daos/security/ds';
import { canDeleteAnyContainer } from '@daos/security/rpc';

import { contAcl, contLabel, contOwner } from '../cont_props.js';
import type { ContService } from '../cont_service.js';
import { ContKey, PATH_CONTS, PATH_CUUIDS, contPath, labelKey } from '../layout.js';
import { handlesOf } from '../records.js';

export interface DestroyParams {
  readonly poolHandle: Uuid;
  /** UUID, or label. */
  readonly container: Uuid | { readonly label: string };
  /** Evict open handles. */
  readonly force: boolean;
}

/**
 * Destroys a container in two phases: it is marked, then removed from all targets, then its metadata goes. A destroy
 * that failed half way is finished by the next one, or by the leader. Ranks that are away, or out of the pool, hold up nobody: they are
 * told later. DER_NO_HDL, DER_NONEXIST, DER_NO_PERM, DER_BUSY.
 */
export function contDestroy(service: ContService, op: OpId, params: DestroyParams): Promise<void> {
  return service.pool.write(
    op,
    async (tx) => {
      const container = service.resolve(tx, params.container);
      checkPermission(service, tx, container, params.poolHandle);
      if (!service.isDestroying(tx, container)) {
        await mark(service, tx, container, params.force);
      }
      await finishDestroy(service, tx, container).catch((error: unknown) => {
        service.unfinishedDestroys.schedule();
        throw error;
      });
      return { result: undefined, data: uuidToBytes(container) };
    },
    (_tx, data) => void uuidFromBytes(data),
  );
}

/** Second phase. */
export async function finishDestroy(service: ContService, tx: RdbTx, container: Uuid): Promise<void> {
  failPoint(FailId.CONT_DESTROY_FAIL_CORPC, 'TIMEDOUT', `removing container ${container} from the targets`);
  const { map, uuid } = service.pool;
  const away = await service.host.destroy(map.servingRanks(), uuid, container);
  await service.leftovers.add(tx, container, [...away, ...map.ranks().filter((rank) => !map.hasServingTarget(rank))]);
  failPoint(FailId.CONT_DESTROY_FAIL_POST, 'NOMEM', `removing the metadata of container ${container}`);
  removeMetadata(service, tx, container);
  service.quotas.forget(container);
}

function checkPermission(service: ContService, tx: RdbTx, container: Uuid, handle: Uuid): void {
  const { capas, flags, user } = poolHandle(tx, handle);
  if (canDeleteAnyContainer(capas)) return;
  if (dsSecContCanDelete(contAcl(tx, container), contOwner(tx, container), user, flags)) return;
  throw new DaosError('NO_PERM', `${user.user} may not destroy container ${container} through this handle of pool ${service.pool.uuid}`);
}

/** First phase: no handle is open any more, and none can be opened. */
async function mark(service: ContService, tx: RdbTx, container: Uuid, force: boolean): Promise<void> {
  const open = handlesOf(tx, container);
  if (open.length > 0 && !force) throw new DaosError('BUSY', `container ${container} has ${open.length} open handles`);
  await service.closeHandles(tx, open);
  service.setDestroying(tx, container);
  await tx.commit();
}

function removeMetadata(service: ContService, tx: RdbTx, container: Uuid): void {
  const path = contPath(container);
  for (const key of [ContKey.SNAPSHOTS, ContKey.USER, ContKey.HANDLES]) tx.destroyKvs(path, key);
  tx.destroyKvs(PATH_CONTS, uuidToBytes(container));
  const label = contLabel(tx, container);
  if (label !== undefined && service.findLabel(tx, label) === container) tx.delete(PATH_CUUIDS, labelKey(label));
}
