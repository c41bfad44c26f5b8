import type { UnitOid } from '@daos/common';

import type { Container } from '../container_state.js';
import { checkKey } from '../layout/sort_key.js';
import type { VosKeyDelete } from '../types.js';

/** Deletes an object whatever its versions say: for administration, and for what is damaged. False when there is none. DER_BUSY. */
export async function deleteObject(container: Container, oid: UnitOid): Promise<boolean> {
  const object = container.heads.findObject(container.no, oid);
  if (!object) return false;
  container.holds.checkFree(object.no);
  container.detach({ object });
  await container.store.umem.durable();
  return true;
}

/** Deletes a dkey or an akey whatever its versions say. False when there is none. DER_BUSY. */
export async function deleteKey(container: Container, { oid, flavours, dkey, akey }: VosKeyDelete): Promise<boolean> {
  checkKey('dkey', dkey, flavours.dkey);
  if (akey) checkKey('akey', akey, flavours.akey);
  const { heads } = container;
  const object = heads.findObject(container.no, oid);
  if (!object) return false;
  container.holds.checkFree(object.no);
  const parent = heads.findDkey(object.no, dkey, flavours.dkey);
  const child = parent && akey && heads.findAkey(parent.no, akey, flavours.akey);
  if (!parent || (akey && !child)) return false;
  container.detach({ object, dkey: parent, akey: child });
  await container.store.umem.durable();
  return true;
}
