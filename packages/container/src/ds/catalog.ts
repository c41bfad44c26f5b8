import { CONTAINER_LABEL_NOT_SET, ContProp, uuidFromBytes, type PoolMap, type Uuid } from '@daos/common';
import { decodeText, decodeUuid, encodeUuid, type ContainerState } from '@daos/pool/ds';
import type { RdbQueries, RdbTx } from '@daos/rdb';

import { contLabel, contNumber, contPropsStore } from './cont_props.js';
import { contHealthyVersion } from './redundancy.js';
import { contTolerance } from './tolerance.js';
import { PATH_CONTS, PATH_CUUIDS, PATH_LEFTOVERS, contPath, labelKey } from './layout.js';

/** Far more object IDs than clients allocate while a replica lags. */
const OID_GAP = 1n << 40n;
const OID_MAX = (1n << 64n) - 1n;

/** The containers that a pool's database records, for the checker. */
export interface ContCatalog {
  /** With the label property of each. */
  readonly containers: readonly { readonly uuid: Uuid; readonly label?: string }[];
  /** The index from labels to containers. */
  readonly labels: readonly { readonly label: string; readonly container: Uuid }[];
  /** Destroyed containers whose shards some rank still holds. */
  readonly destroyed: readonly Uuid[];
}

/** Reads the catalog from a pool's database. */
export function contCatalog(state: RdbQueries): ContCatalog {
  const containers = [...state.childKeys(PATH_CONTS)].map(uuidFromBytes).map((uuid) => {
    const label = contLabel(state, uuid);
    return label === undefined ? { uuid } : { uuid, label };
  });
  const ranks = state.exists(PATH_LEFTOVERS) ? [...state.childKeys(PATH_LEFTOVERS)] : [];
  const leftovers = ranks.flatMap((rank) => [...state.iterate([...PATH_LEFTOVERS, rank])]);
  return { containers, labels: labelIndex(state), destroyed: [...new Set(leftovers.map(({ key }) => uuidFromBytes(key)))] };
}

/** What decides how many failures a container survives. */
export function contRedundancy(
  state: RdbQueries,
  map: PoolMap,
  uuid: Uuid,
): Pick<ContainerState, 'redundancyFactor' | 'redundancyLevel' | 'tolerance' | 'healthyVersion'> {
  return {
    redundancyFactor: Number(contNumber(state, uuid, ContProp.REDUN_FAC)),
    redundancyLevel: Number(contNumber(state, uuid, ContProp.REDUN_LVL)),
    tolerance: contTolerance(state, map, uuid),
    healthyVersion: contHealthyVersion(state, uuid),
  };
}

/** Queues that `label` is the container's only label, in its property and in the index. A container that does not exist gets none. */
export function contRelabel(tx: RdbTx, container: Uuid, label: string | undefined): void {
  for (const entry of labelIndex(tx)) if (entry.container === container) tx.delete(PATH_CUUIDS, labelKey(entry.label));
  if (!tx.exists(contPath(container))) return;
  contPropsStore(tx, container, [{ number: ContProp.LABEL, value: label ?? CONTAINER_LABEL_NOT_SET }]);
  if (label !== undefined) tx.update(PATH_CUUIDS, labelKey(label), encodeUuid(container));
}

/** Queues a gap in the container's object IDs. A database that lacks its last allocations would hand out the IDs of existing objects. */
export function contSkipOids(tx: RdbTx, container: Uuid): void {
  const next = contNumber(tx, container, ContProp.ALLOCED_OID) + OID_GAP;
  contPropsStore(tx, container, [{ number: ContProp.ALLOCED_OID, value: next < OID_MAX ? next : OID_MAX }]);
}

function labelIndex(state: RdbQueries): ContCatalog['labels'] {
  return [...state.iterate(PATH_CUUIDS)].map(({ key, value }) => ({ label: decodeText(key), container: decodeUuid(value) }));
}
