import { ObjectType, objectIdToString, type Epoch, type ObjectId } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { OBJ_CHANGE_LIST, OBJ_OID_LIST, ObjFlag } from '../../rpc.js';
import { objectIdClassBits } from '../../key_flavours.js';
import type { ObjOptions } from '../retry.js';
import { listAllTargets } from './all_targets.js';

/** Tables of object ids: of the container itself, no user's. */
const INTERNAL_TYPES: readonly number[] = [ObjectType.OIT, ObjectType.OIT_V2];

export interface ChangedObject {
  readonly oid: ObjectId;
  /** Undefined: any of them, because the object was punched. */
  readonly dkeys: readonly Buffer[] | undefined;
}

/**
 * All objects of a container that hold data, each once, target after target. Not a snapshot, unless at an epoch: objects made or punched
 * meanwhile may or may not appear. All ids are remembered until the end. Throws as `listAllTargets`.
 */
export async function* dcObjListAll(
  cont: DcCont,
  options: ObjOptions & { readonly includesPunched?: boolean | undefined } = {},
): AsyncIterable<ObjectId> {
  const flags = options.includesPunched ? ObjFlag.ALL_STORED : 0;
  const seen = new Set<string>();
  for await (const { output } of listAllTargets(cont, { rpc: OBJ_OID_LIST, epochLo: 0n, flags, options })) {
    for (const oid of output.oids) {
      const text = objectIdToString(oid);
      if (seen.has(text) || isInternal(oid)) continue;
      seen.add(text);
      yield oid;
    }
  }
}

/**
 * All that may read differently at the snapshot `since` and at `options.epoch` or now, and some that does not. The result is complete only
 * if that snapshot still exists afterwards. DER_NOTSUPPORTED while a target has no change log.
 */
export async function dcObjListChanges(cont: DcCont, since: Epoch, options: ObjOptions = {}): Promise<ChangedObject[]> {
  const objects = new Map<string, { oid: ObjectId; dkeys: Set<string> | undefined }>();
  for await (const { output, data } of listAllTargets(cont, { rpc: OBJ_CHANGE_LIST, epochLo: since, options })) {
    const keys = Buffer.from(data);
    let at = 0;
    for (const { oid, dkeyBytes } of output.changes) {
      const dkey = keys.toString('latin1', at, (at += dkeyBytes));
      const { dkeys } = objects.get(objectIdToString(oid)) ?? { dkeys: new Set<string>() };
      if (!isInternal(oid)) objects.set(objectIdToString(oid), { oid, dkeys: dkey === '' ? undefined : dkeys?.add(dkey) });
    }
  }
  return Array.from(objects.values(), ({ oid, dkeys }) => ({
    oid,
    dkeys: dkeys && Array.from(dkeys, (key) => Buffer.from(key, 'latin1')),
  }));
}

function isInternal(oid: ObjectId): boolean {
  return INTERNAL_TYPES.includes(objectIdClassBits(oid) >>> 24);
}
