import { ClassHint, DaosError, type Epoch, type ObjectId } from '@daos/common';
import { dcContListSnapshots, type DcCont } from '@daos/container/dc';
import { dcObjListAll, dcObjOpen, dcObjPunch } from '@daos/object/dc';

import type { OpOptions } from '../types.js';
import { OitRegistry, internalOid, type OitPlace } from './registry.js';
import { ClientObjectIdTable } from './table.js';

const BUCKETS_MAX = 1024;
/** A listing asks for each bucket on its own: small tables have few. */
const IDS_PER_BUCKET = 256;
/** Ids that are kept in memory and written together. */
const BATCH_IDS = BUCKETS_MAX * 64;

/**
 * Makes the table of a snapshot's object ids. `user` is an id that no other object has. DER_NONEXIST without such a snapshot; DER_BUSY when
 * somebody else makes or removes the same table.
 */
export async function createOit(cont: DcCont, epoch: Epoch, user: ObjectId, options: OpOptions): Promise<void> {
  const snapshots = await dcContListSnapshots(cont, options);
  if (!snapshots.includes(epoch)) throw new DaosError('NONEXIST', `container ${cont.label ?? cont.uuid} has no snapshot ${epoch}`);
  const registry = new OitRegistry(cont);
  const oid = internalOid(cont, user, ClassHint.SHARDS_MAX);
  await registry.begin(epoch, { oid, buckets: BUCKETS_MAX }, options);
  if (await registry.finish(epoch, await fill(cont, epoch, oid, options), options)) return;
  // whoever it was has removed this table before its last ids came
  await dcObjPunch(dcObjOpen(cont, oid, { writable: true }), options);
  throw new DaosError('BUSY', `another client is creating or destroying the object id table of snapshot ${epoch}`);
}

async function fill(cont: DcCont, epoch: Epoch, oid: ObjectId, options: OpOptions): Promise<OitPlace> {
  let table: ClientObjectIdTable | undefined;
  let batch: ObjectId[] = [];
  for await (const found of dcObjListAll(cont, { ...options, epoch })) {
    batch.push(found);
    if (batch.length < BATCH_IDS) continue;
    table ??= new ClientObjectIdTable(cont, epoch, { oid, buckets: BUCKETS_MAX });
    await table.add(batch, options);
    batch = [];
  }
  const place = { oid, buckets: table ? BUCKETS_MAX : Math.max(1, Math.ceil(batch.length / IDS_PER_BUCKET)) };
  table ??= new ClientObjectIdTable(cont, epoch, place);
  await table.add(batch, options);
  return place;
}
