import { decodeGlobalHandle, f, messageCodec } from '@daos/cart';
import { ContProp, DaosError, isDaosError } from '@daos/common';
import type { DcOptions, DcPool } from '@daos/pool/dc';
import { propsFromWire } from '@daos/pool/rpc';
import { canGetProperties } from '@daos/security/rpc';

import { CONT_QUERY } from '../rpc.js';
import { opened } from './attr.js';
import type { DcCont } from './container.js';
import { openedCont } from './opened.js';

/** Every release imports this form, with one RPC for what it lacks. */
const MAGIC = 0xda05_c047;
const SELF_CONTAINED_MAGIC = 0xda05_c048;

const FIELDS = {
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
const codec = messageCodec(FIELDS);
const selfContainedCodec = messageCodec({
  ...FIELDS,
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

/** A handle as bytes, for another process. It ends when this process closes it. */
export function dcContLocal2Global(cont: DcCont, { selfContained = false }: { readonly selfContained?: boolean } = {}): Uint8Array {
  const { pool, uuid, checksum, cellRecords } = cont;
  const fields = { ...cont, pool: pool.uuid, container: uuid, checksum, cellRecords };
  return selfContained ? selfContainedCodec.encode({ ...fields, magic: SELF_CONTAINED_MAGIC }) : codec.encode({ ...fields, magic: MAGIC });
}

/** Imports a handle. DER_INVAL for other bytes or another pool. DER_NO_HDL for a closed one, unless it is self-contained. */
export async function dcContGlobal2Local(pool: DcPool, bytes: Uint8Array, options: DcOptions = {}): Promise<DcCont> {
  const found = decode(bytes);
  if (found.pool !== pool.uuid) throw new DaosError('INVAL', `the handle is for a container in pool ${found.pool}, not in ${pool.uuid}`);
  const reply = 'info' in found ? found : { ...found, ...(await queryMissing(pool, found, options)) };
  return { ...openedCont(pool, found.handle, found.flags, reply), isShared: true };
}

function decode(bytes: Uint8Array): ReturnType<typeof selfContainedCodec.decode> | ReturnType<typeof codec.decode> {
  try {
    return decodeGlobalHandle(selfContainedCodec, SELF_CONTAINED_MAGIC, bytes, 'container');
  } catch (error) {
    if (!isDaosError(error, 'INVAL')) throw error;
    return decodeGlobalHandle(codec, MAGIC, bytes, 'container');
  }
}

async function queryMissing(pool: DcPool, { container, handle, capas }: ReturnType<typeof codec.decode>, options: DcOptions) {
  const props = canGetProperties(capas, { acl: false, ownership: false, others: true }) ? [ContProp.EC_CELL_SZ] : undefined;
  const { body } = await pool.call(CONT_QUERY, { ...opened({ uuid: container, handle }), props }, options);
  const [cellRecords] = propsFromWire(body.props);
  return { info: body.info, cellRecords: cellRecords && Number(cellRecords.value) };
}
