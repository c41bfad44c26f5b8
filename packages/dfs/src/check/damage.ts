import type { DamagedObject, Pool } from '@daos/client';
import { isDaosError, objectIdToString } from '@daos/common';

import { isDfsError } from '../error.js';
import { dfsNameObjects, type ObjectName } from './object_names.js';

export interface NamedDamage extends DamagedObject {
  /** Undefined: no entry leads to it, the caller may not read its container, or the search has ended early. */
  readonly found: (ObjectName & { readonly snapshotName?: string | undefined }) | undefined;
}

/** Adds the paths and keys in the containers that the caller may read. When `signal` aborts, the others stay without. */
export async function dfsNameDamage(pool: Pool, objects: readonly DamagedObject[], signal: AbortSignal): Promise<NamedDamage[]> {
  const names = new Map<DamagedObject, NamedDamage['found']>();
  for (const uuid of new Set(objects.map(({ container }) => container))) {
    const own = objects.filter(({ container }) => container === uuid);
    try {
      await using container = await pool.contOpen(uuid, { mode: 'ro', signal });
      const snapshots = await container.snapshots({ signal });
      for await (const [index, name] of dfsNameObjects(container, own, signal))
        names.set(own[index] as DamagedObject, { ...name, snapshotName: snapshots.find(({ epoch }) => epoch === name.snapshot)?.name });
    } catch (error) {
      if (!signal.aborted && !isDaosError(error) && !isDfsError(error)) throw error;
    }
  }
  return objects.map((object) => ({ ...object, found: names.get(object) }));
}

/** `file "/data/a" in snapshot monday`, or `object 281.5` without a name. Names are quoted, so that each is one line. */
export function damageSubject({ oid, snapshot, found }: Pick<NamedDamage, 'oid' | 'snapshot' | 'found'>): string {
  const epoch = found?.snapshot ?? snapshot;
  const where = epoch === undefined ? '' : ` in snapshot ${found?.snapshotName || `0x${epoch.toString(16)}`}`;
  if (!found) return `object ${objectIdToString(oid)}${where}`;
  if (found.kind === 'superblock') return `the superblock of the file system${where}`;
  return `${found.kind === 'version' ? 'an old version of key' : found.kind} ${JSON.stringify(found.name)}${where}`;
}
