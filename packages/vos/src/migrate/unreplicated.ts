import { setImmediate as nextTurn } from 'node:timers/promises';

import { DaosError, EPOCH_MAX, objectIdClass, objectTypeFlavours, type Uuid } from '@daos/common';

import type { VosContainer, VosPool } from '../types.js';
import { vosShardExport, type VosExported, type VosShardExport } from './export.js';
import { vosShardImport } from './import.js';
import { vosShardObjects } from './objects.js';

const PAGE_OBJECTS = 256;

type Consumer = (container: Uuid, object: VosShardExport, part: VosExported) => Promise<unknown>;

/** Reads all index records of the objects without redundancy. DER_CSUM, DER_INPROGRESS when one has an undecided transaction. */
export async function vosUnreplicatedVerify(pool: VosPool): Promise<void> {
  await exportAll(pool, pool.containerList(), { withoutBytes: true }, () => nextTurn());
}

/** Copies the objects without redundancy of some containers into an empty shard, with their history. Errors as of the verification. */
export async function unreplicatedCopy(from: VosPool, to: VosPool, containers: readonly Uuid[]): Promise<void> {
  const held = from.containerList().filter((uuid) => containers.includes(uuid));
  await Promise.all(held.map((uuid) => to.containerCreate(uuid)));
  await exportAll(from, held, {}, (uuid, { oid }, part) => inContainer(to, uuid, (container) => vosShardImport(container, oid, part)));
}

async function exportAll(
  pool: VosPool,
  containers: readonly Uuid[],
  options: Pick<VosShardExport, 'withoutBytes'>,
  consume: Consumer,
): Promise<void> {
  for (const uuid of containers) {
    await inContainer(pool, uuid, async (container) => {
      for await (const object of unreplicatedIn(container)) {
        let anchor: Uint8Array | undefined;
        do {
          const part = await vosShardExport(container, { ...object, ...options, ...(anchor && { anchor }) });
          await consume(uuid, object, part);
          anchor = part.next;
        } while (anchor);
      }
    });
  }
}

async function* unreplicatedIn(container: VosContainer): AsyncGenerator<VosShardExport> {
  let anchor: Uint8Array | undefined;
  do {
    await nextTurn();
    const page = vosShardObjects(container, PAGE_OBJECTS, anchor);
    for (const { oid } of page.items) {
      if (objectIdClass(oid.oid).groupSize > 1) continue;
      const flavours = objectTypeFlavours(Number(oid.oid.hi >> 56n));
      if (!flavours) throw new DaosError('INVAL', `object ${oid.oid.hi}.${oid.oid.lo} has an unknown type`);
      yield { oid, flavours, epr: { lo: 0n, hi: EPOCH_MAX } };
    }
    anchor = page.next;
  } while (anchor);
}

async function inContainer<T>(pool: VosPool, uuid: Uuid, work: (container: VosContainer) => Promise<T>): Promise<T> {
  const container = pool.containerOpen(uuid);
  try {
    return await work(container);
  } finally {
    container.close();
  }
}
