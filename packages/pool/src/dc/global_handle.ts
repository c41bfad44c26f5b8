import { decodeGlobalHandle, f, messageCodec } from '@daos/cart';
import { DaosError, PoolMap } from '@daos/common';
import { assert } from '@daos/gurt';

import { servicePeer } from './connect.js';
import type { DcPool } from './pool.js';
import { PoolHandle } from './pool_handle.js';
import type { DcSystem } from './system.js';

const MAGIC = 0xda05_9001;

const codec = messageCodec({
  magic: f.u32,
  system: f.str,
  uuid: f.uuid,
  label: f.nullable(f.str),
  serviceRanks: f.array(f.u32),
  handle: f.uuid,
  flags: f.u32,
  capas: f.u32,
  mapVersion: f.u32,
  map: f.bytes,
});

/** A handle as bytes, with all that another process needs to use it. It ends when this process disconnects. */
export function dcPoolLocal2Global(pool: DcPool): Uint8Array {
  assert(pool instanceof PoolHandle, 'a pool handle comes from dcPoolConnect or dcPoolGlobal2Local');
  const { system, uuid, label, serviceRanks, handle, flags, capas, mapVersion, map } = pool;
  return codec.encode({
    magic: MAGIC,
    system: system.name,
    uuid,
    label,
    serviceRanks,
    handle,
    flags,
    capas,
    mapVersion,
    map: map.encode(),
  });
}

/** Imports a handle without an RPC. DER_INVAL for other bytes or another system. */
export function dcPoolGlobal2Local(system: DcSystem, bytes: Uint8Array): DcPool {
  const found = decodeGlobalHandle(codec, MAGIC, bytes, 'pool');
  if (found.system !== system.name) throw new DaosError('INVAL', `the handle is for system "${found.system}", not "${system.name}"`);
  const { label, handle, flags, capas } = found;
  const map = PoolMap.decode(found.map, found.mapVersion);
  return new PoolHandle({ system, peer: servicePeer(system, found), label, handle, flags, capas, map, isShared: true });
}
