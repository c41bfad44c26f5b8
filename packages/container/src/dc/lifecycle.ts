import { CONTAINER_LABEL_NOT_SET, DaosError, isDaosError, isUuid, uuidGenerate, type Uuid } from '@daos/common';
import type { DcOptions, DcPool } from '@daos/pool/dc';
import { propsToWire } from '@daos/pool/rpc';

import {
  CONT_CLOSE,
  CONT_CREATE,
  CONT_DESTROY,
  CONT_DESTROY_BYLABEL,
  CONT_OPEN_CELLS,
  CONT_OPEN_RECONNECTING,
  POOL_FILTER_CONT,
} from '../rpc.js';
import { ContOpenFlag, type ContFilter, type ContInfo } from '../types.js';
import type { DcCont, DcContCreateOptions } from './container.js';
import { openedCont, type OpenReply } from './opened.js';
import { reconnecting, stopReconnecting } from './reconnect.js';

const MODES = ContOpenFlag.RO | ContOpenFlag.RW | ContOpenFlag.EX;

/**
 * Creates a container; returns its UUID. DER_EXIST when the label (or UUID) is taken, DER_INVAL for bad properties,
 * DER_NO_PERM when the pool handle may not.
 */
export async function dcContCreate(pool: DcPool, options: DcContCreateOptions = {}): Promise<Uuid> {
  const { uuid = uuidGenerate(), label, props = [] } = options;
  if (label === CONTAINER_LABEL_NOT_SET) throw new DaosError('INVAL', `"${label}" is reserved for containers without a label`);
  const body = { container: uuid, props: propsToWire(props), ...(label === undefined ? {} : { label }) };
  await pool.call(CONT_CREATE, body, options);
  return uuid;
}

/**
 * Opens a container. `flags`: ContOpenFlag, RO when absent. DER_NONEXIST, DER_NO_PERM, DER_BUSY (exclusive use),
 * DER_CONT_DESTROYING, DER_RF (too many failures, unless FORCE), DER_INVAL for a bad combination of flags.
 */
export async function dcContOpen(pool: DcPool, labelOrUuid: string, options: DcOptions & { flags?: number } = {}): Promise<DcCont> {
  const { flags = ContOpenFlag.RO } = options;
  checkFlags(flags);
  const contHandle = uuidGenerate();
  const sent = flags | ContOpenFlag.NEW_LAYOUT;
  const name = isUuid(labelOrUuid) ? { container: labelOrUuid.toLowerCase(), label: '' } : { label: labelOrUuid };
  const reply = await (pool.reconnects ? openReconnecting : open)(pool, { ...name, contHandle, flags: sent }, options);
  const cont = openedCont(pool, contHandle, flags, reply);
  if (!pool.reconnects) return cont;
  // two clients that evicted on each reopen would evict each other without end
  const again = { container: cont.uuid, label: '', flags: sent & ~(ContOpenFlag.EVICT | ContOpenFlag.EVICT_ALL) };
  return reconnecting(cont, reply.generation, (handle, replaces, limits) =>
    openReconnecting(pool, { ...again, contHandle: handle, replaces }, limits),
  );
}

interface OpenRequest {
  readonly container?: Uuid;
  readonly label: string;
  readonly contHandle: Uuid;
  readonly flags: number;
}

async function openReconnecting(pool: DcPool, request: OpenRequest & { readonly replaces?: Uuid }, options: DcOptions): Promise<OpenReply> {
  return (await pool.call(CONT_OPEN_RECONNECTING, request, options)).body;
}

async function open(pool: DcPool, request: OpenRequest, options: DcOptions): Promise<OpenReply> {
  return (await pool.call(CONT_OPEN_CELLS, request, options)).body;
}

/**
 * Closes a handle; one that the service does not know any more is closed already, as all are of a pool that is gone. One that came from
 * another process stays open there.
 */
export async function dcContClose(cont: DcCont, options: DcOptions = {}): Promise<void> {
  if (cont.isShared) return;
  await stopReconnecting(cont);
  try {
    await cont.pool.call(CONT_CLOSE, { container: cont.uuid, contHandle: cont.handle }, options);
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST') && !(cont.reconnect && isDaosError(error, 'NO_HDL'))) throw error;
  }
}

/** Destroys a container and its data. DER_BUSY while handles are open, unless `force`; DER_NONEXIST, DER_NO_PERM. */
export async function dcContDestroy(pool: DcPool, labelOrUuid: string, options: DcOptions & { force?: boolean } = {}): Promise<void> {
  const { force = false } = options;
  if (isUuid(labelOrUuid)) await pool.call(CONT_DESTROY, { container: labelOrUuid.toLowerCase(), force }, options);
  else await pool.call(CONT_DESTROY_BYLABEL, { label: labelOrUuid, force }, options);
}

export function dcContList(pool: DcPool, options: DcOptions = {}): Promise<{ uuid: Uuid; label: string | undefined }[]> {
  return pool.listContainers(options);
}

/** Containers that satisfy a filter. DER_INVAL for a bad one. */
export async function dcContFilter(pool: DcPool, filter: ContFilter, options: DcOptions = {}): Promise<ContInfo[]> {
  const { body } = await pool.call(POOL_FILTER_CONT, filter, options);
  return body.containers.map((info) => ({ ...info, label: info.label }));
}

function checkFlags(flags: number): void {
  const { RO, RW, EX, EVICT, EVICT_ALL } = ContOpenFlag;
  const mode = flags & MODES;
  const evicts = flags & (EVICT | EVICT_ALL);
  const isOne = mode === RO || mode === RW || mode === EX;
  if (isOne && evicts !== (EVICT | EVICT_ALL) && !(mode === EX && evicts === EVICT) && !(mode !== EX && evicts === EVICT_ALL)) return;
  throw new DaosError(
    'INVAL',
    `invalid open flags 0x${flags.toString(16)}: specify exactly one of RO, RW and EX; EVICT requires RO or RW; EVICT_ALL requires EX`,
  );
}
