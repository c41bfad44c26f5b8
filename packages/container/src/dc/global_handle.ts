import { decodeGlobalHandle, f, messageCodec } from '@daos/cart';
import { ContProp, DaosError, isDaosError } from '@daos/common';
import type { DcOptions, DcPool } from '@daos/pool/dc';
import { propsFromWire } from '@daos/pool/rpc';
import { canGetProperties } from '@daos/security/rpc';

import { CONT_QUERY } from '../rpc.js';
import { opened } from './attr.js';
import type { DcCont } from './container.js';
import { openedCont } from './opened.js';

const MAGIC = 0xda05_c048;
/** Of earlier releases, whose handles lack `cellRecords` and `info`. */
const MAGIC_V1 = 0xda05_c047;

const FIELDS_V1 = {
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
};
const codecV1 = messageCodec(FIELDS_V1);
const codec = messageCodec({
  ...FIELDS_V1,
  cellRecords: f.nullable(f.u32),
  info: f.struct({
    uuid: f.uuid,
    label: f.nullable(f.str),
    latestSnapshot: f.u64,
    snapshotCount: f.u32,
    handleCount: f.u32,
    openTime: f.u64,
    modifyTime: f.u64,
  }),
});

/** A handle as bytes, with all that another process needs to use it. It ends when this process closes it. */
export function dcContLocal2Global(cont: DcCont): Uint8Array {
  const { pool, uuid, checksum, cellRecords } = cont;
  return codec.encode({ ...cont, magic: MAGIC, pool: pool.uuid, container: uuid, checksum, cellRecords });
}

/** Imports a handle; only one of an earlier release takes an RPC. DER_INVAL for other bytes or another pool. */
export async function dcContGlobal2Local(pool: DcPool, bytes: Uint8Array, options: DcOptions = {}): Promise<DcCont> {
  const found = decode(bytes);
  if (found.pool !== pool.uuid) throw new DaosError('INVAL', `the handle is for a container in pool ${found.pool}, not in ${pool.uuid}`);
  const reply = 'info' in found ? found : { ...found, ...(await queryMissing(pool, found, options)) };
  return { ...openedCont(pool, found.handle, found.flags, reply), isShared: true };
}

function decode(bytes: Uint8Array): ReturnType<typeof codec.decode> | ReturnType<typeof codecV1.decode> {
  try {
    return decodeGlobalHandle(codec, MAGIC, bytes, 'container');
  } catch (error) {
    if (!isDaosError(error, 'INVAL')) throw error;
    return decodeGlobalHandle(codecV1, MAGIC_V1, bytes, 'container');
  }
}

async function queryMissing(pool: DcPool, { container, handle, capas }: ReturnType<typeof codecV1.decode>, options: DcOptions) {
  const props = canGetProperties(capas, { acl: false, ownership: false, others: true }) ? [ContProp.EC_CELL_SZ] : undefined;
  const { body } = await pool.call(CONT_QUERY, { ...opened({ uuid: container, handle }), props }, options);
  const [cellRecords] = propsFromWire(body.props);
  return { info: body.info, cellRecords: cellRecords && Number(cellRecords.value) };
}
