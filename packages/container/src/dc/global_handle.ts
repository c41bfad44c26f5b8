import { f, messageCodec } from '@daos/cart';
import { ContProp, DaosError } from '@daos/common';
import type { DcOptions, DcPool } from '@daos/pool/dc';
import { propsFromWire } from '@daos/pool/rpc';
import { canGetProperties } from '@daos/security/rpc';

import { CONT_QUERY } from '../rpc.js';
import { ContOpenFlag } from '../types.js';
import { opened } from './attr.js';
import type { DcCont } from './container.js';

/** Begins every handle that travels, so that other bytes are told apart. */
const MAGIC = 0xda05_c047;

const codec = messageCodec({
  magic: f.u32,
  pool: f.uuid,
  container: f.uuid,
  handle: f.uuid,
  flags: f.u32,
  capas: f.u32,
  checksum: f.nullable(f.struct({ type: f.u32, chunkBytes: f.u32, serverVerify: f.bool })),
  redundancyFactor: f.u32,
  redundancyLevel: f.u32,
  objectVersion: f.u32,
});

/** A handle as bytes, for another process. It ends when this process closes it. */
export function dcContLocal2Global(cont: DcCont): Uint8Array {
  const { flags, capas, checksum, redundancyFactor, redundancyLevel, objectVersion } = cont;
  return codec.encode({
    magic: MAGIC,
    pool: cont.pool.uuid,
    container: cont.uuid,
    handle: cont.handle,
    flags,
    capas,
    checksum,
    redundancyFactor,
    redundancyLevel,
    objectVersion,
  });
}

/** A handle that came from another process. DER_INVAL for other bytes or another pool, DER_NO_HDL when it is closed. */
export async function dcContGlobal2Local(pool: DcPool, bytes: Uint8Array, options: DcOptions = {}): Promise<DcCont> {
  const found = decode(bytes);
  if (found.pool !== pool.uuid) throw new DaosError('INVAL', `the handle is for a container in pool ${found.pool}, not in ${pool.uuid}`);
  const { container, handle, flags } = found;
  const props = canGetProperties(found.capas, { acl: false, ownership: false, others: true }) ? [ContProp.EC_CELL_SZ] : undefined;
  const { body } = await pool.call(CONT_QUERY, { ...opened({ uuid: container, handle }), props }, options);
  const [cellRecords] = propsFromWire(body.props);
  const info = { ...body.info, label: body.info.label };
  return {
    pool,
    uuid: container,
    label: info.label,
    handle,
    flags,
    writable: (flags & ContOpenFlag.RO) === 0,
    isShared: true,
    capas: found.capas,
    checksum: found.checksum,
    redundancyFactor: found.redundancyFactor,
    redundancyLevel: found.redundancyLevel,
    objectVersion: found.objectVersion,
    cellRecords: cellRecords && Number(cellRecords.value),
    info,
  };
}

function decode(bytes: Uint8Array): ReturnType<typeof codec.decode> {
  try {
    const found = codec.decode(bytes);
    if (found.magic === MAGIC) return found;
  } catch (error) {
    throw new DaosError('INVAL', 'the buffer is not a global container handle', { cause: error });
  }
  throw new DaosError('INVAL', 'the buffer is not a global container handle');
}
