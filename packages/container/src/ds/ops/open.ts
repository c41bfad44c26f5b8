import { ContProp, DaosError, uuidToBytes, type Uuid } from '@daos/common';
import { failPoint } from '@daos/engine';
import { FailId } from '@daos/gurt';
import { poolHandle, type OpId, type PoolHandleRecord } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';
import { dsSecContCapabilities } from '@daos/security/ds';
import { canOpenContainer } from '@daos/security/rpc';

import { ContOpenFlag, GRANT_HAS_QUOTA, GRANT_IN_REWRITE, GRANT_IS_READ_ONLY, GRANT_IS_REPLACEABLE, OPEN_RECONNECTS } from '../../types.js';
import type { ContChecksum, ContGeneration, ContInfo } from '../../types.js';
import { contAcl, contChecksum, contNumber, contOwner } from '../cont_props.js';
import type { ContGrant, ContService } from '../cont_service.js';
import { ContKey, PATH_CONT_HANDLES, contHandlesPath } from '../layout.js';
import { contQuota } from '../quota/cont_quotas.js';
import { hasLimits } from '../quota/reports.js';
import { findHandle, handleEncode, handlesOf, type ContHandleRecord, type StoredHandle } from '../records.js';
import { contCheckRedundancy, contIsUnclean } from '../redundancy.js';
import { generationOf, restoredAt, standingOf } from '../snapshot/generation.js';
import { rewriteOf } from '../snapshot/rewrite.js';

export interface OpenParams {
  readonly poolHandle: Uuid;
  /** UUID, or label. */
  readonly container: Uuid | { readonly label: string };
  readonly handle: Uuid;
  readonly flags: number;
  /** See CONT_OPEN_RECONNECTING. */
  readonly reconnecting?: { readonly replaces?: Uuid | undefined } | undefined;
}

export interface Opened {
  readonly info: ContInfo;
  readonly capas: number;
  readonly checksum: ContChecksum | undefined;
  readonly redundancyFactor: number;
  readonly redundancyLevel: number;
  readonly objectVersion: number;
  readonly cellRecords: number;
  readonly generation: ContGeneration;
}

const { RO, EX, FORCE, RO_MDSTATS, EVICT, EVICT_ALL, NEW_LAYOUT } = ContOpenFlag;
const RO_WITHOUT_TIMES = RO | RO_MDSTATS;
const STANDING_BITS = { current: 0, replaceable: GRANT_IS_REPLACEABLE, readOnly: GRANT_IS_READ_ONLY } as const;

/**
 * Opens a container: the handle is known to every target before the caller gets it. DER_NO_HDL, DER_NONEXIST,
 * DER_CONT_DESTROYING, DER_NO_PERM, DER_BUSY, DER_RF, DER_INVAL, DER_EXIST.
 */
export function contOpen(service: ContService, op: OpId, params: OpenParams): Promise<Opened> {
  return service.pool.write(
    op,
    async (tx) => {
      const container = service.resolve(tx, params.container);
      return { result: await open(service, tx, container, params), data: uuidToBytes(container) };
    },
    (tx) => {
      const record = findHandle(tx, params.handle);
      if (!record) throw new DaosError('NO_HDL', `container handle ${params.handle} has since been closed`);
      return describe(service, tx, record);
    },
  );
}

async function open(service: ContService, tx: RdbTx, container: Uuid, params: OpenParams): Promise<Opened> {
  const { handle } = params;
  const flags = params.flags | (params.reconnecting ? OPEN_RECONNECTS : 0);
  const pool = poolHandle(tx, params.poolHandle);
  const known = findHandle(tx, handle);
  if (known) {
    if (known.flags === flags && known.container === container) return describe(service, tx, known);
    throw new DaosError('EXIST', `container handle ${handle} is already open with different parameters`);
  }
  if (service.isDestroying(tx, container)) throw new DaosError('CONT_DESTROYING', `container ${container} is being destroyed`);
  checkLayout(tx, container, flags);
  const capas = capabilities(tx, container, pool, params.flags);
  const replaced = replacedBy(tx, container, params);
  const evicted = replaced ? [replaced] : victims(tx, container, pool, flags);
  const others = service.counter(tx, container, ContKey.NHANDLES) - evicted.length;
  checkExclusive(tx, container, evicted, others, flags);
  if (!(flags & FORCE)) contCheckRedundancy(tx, service.pool.map, container);
  await service.closeHandles(tx, evicted, new Set([container]), replaced && { isVoluntary: true });
  const record = { poolHandle: params.poolHandle, container, hce: generationOf(tx, container), flags, capas };
  await service.host.grant(service.ranks(), contGrant(service, tx, handle, record));
  tx.update(PATH_CONT_HANDLES, uuidToBytes(handle), handleEncode(record));
  tx.update(contHandlesPath(container), uuidToBytes(handle), Buffer.of(1));
  service.setCounter(tx, container, ContKey.NHANDLES, others + 1);
  return describe(service, tx, record, {
    handleCount: others + 1,
    ...openTime(service, tx, container, flags),
  });
}

/** What targets have to know of a handle. */
export function contGrant(service: ContService, tx: RdbTx, handle: Uuid, record: ContHandleRecord): ContGrant {
  const { container, capas, flags } = record;
  const mayBeRewritten = service.rewriteGate.isChanging(container) || rewriteOf(tx, container) !== undefined;
  return {
    pool: service.pool.uuid,
    container,
    handle,
    capas:
      capas |
      STANDING_BITS[standingOf(tx, record)] |
      (hasLimits(contQuota(tx, container)) ? GRANT_HAS_QUOTA : 0) |
      (mayBeRewritten ? GRANT_IN_REWRITE : 0),
    checksum: contChecksum(tx, container),
    isUnclean: contIsUnclean(tx, service.pool.map, container),
    isForced: (flags & FORCE) !== 0,
  };
}

function capabilities(tx: RdbTx, container: Uuid, pool: PoolHandleRecord, flags: number): number {
  const asked = flags & ~NEW_LAYOUT;
  const capas = dsSecContCapabilities(contAcl(tx, container), contOwner(tx, container), pool.user, asked);
  if (!canOpenContainer(capas, asked)) {
    throw new DaosError('NO_PERM', `${pool.user.user} may not open container ${container} with flags 0x${asked.toString(16)}`);
  }
  return capas;
}

/** The caller's previous handle, unless that is closed already. */
function replacedBy(tx: RdbTx, container: Uuid, { reconnecting, poolHandle: own }: OpenParams): StoredHandle | undefined {
  const uuid = reconnecting?.replaces;
  if (uuid === undefined) return undefined;
  const record = findHandle(tx, uuid);
  return record?.container === container && record.poolHandle === own ? { uuid, record } : undefined;
}

/** Handles that the open asks to close first: the same user's, or everyone's. */
function victims(tx: RdbTx, container: Uuid, pool: PoolHandleRecord, flags: number): StoredHandle[] {
  if (!(flags & (EVICT | EVICT_ALL))) return [];
  const open = handlesOf(tx, container);
  return flags & EVICT_ALL ? open : open.filter(({ record }) => poolHandle(tx, record.poolHandle).user.user === pool.user.user);
}

/** An exclusive handle is the only one: there can be one among the others only when there is one other. */
function checkExclusive(tx: RdbTx, container: Uuid, evicted: readonly StoredHandle[], others: number, flags: number): void {
  if (flags & EX && others > 0) throw new DaosError('BUSY', `container ${container} has ${others} other open handles`);
  if (others !== 1) return;
  const gone = new Set(evicted.map(({ uuid }) => uuid));
  const other = handlesOf(tx, container).find(({ uuid }) => !gone.has(uuid));
  if (other && other.record.flags & EX) throw new DaosError('BUSY', `container ${container} is open exclusively`);
}

/** Layout of objects that clients without NEW_LAYOUT do not know. */
const OBJECT_LAYOUT_NEW = 2n;

function checkLayout(tx: RdbTx, container: Uuid, flags: number): void {
  if (flags & NEW_LAYOUT || contNumber(tx, container, ContProp.OBJ_VERSION) < OBJECT_LAYOUT_NEW) return;
  throw new DaosError('NOTSUPPORTED', `container ${container} has a newer object layout than this client`);
}

/** An open for reading only may ask to leave the time of the last open alone. */
function openTime(service: ContService, tx: RdbTx, container: Uuid, flags: number): Partial<ContInfo> {
  if ((flags & RO_WITHOUT_TIMES) === RO_WITHOUT_TIMES) return {};
  const times = { ...service.times(tx, container), open: service.pool.host.hlc.get() };
  service.setTimes(tx, container, times);
  return { openTime: times.open };
}

function describe(service: ContService, tx: RdbTx, { container, capas, hce }: ContHandleRecord, changes: Partial<ContInfo> = {}): Opened {
  const number = (of: number): number => Number(contNumber(tx, container, of));
  return {
    info: service.info(tx, container, changes),
    capas,
    checksum: contChecksum(tx, container),
    redundancyFactor: number(ContProp.REDUN_FAC),
    redundancyLevel: number(ContProp.REDUN_LVL),
    objectVersion: number(ContProp.OBJ_VERSION),
    cellRecords: number(ContProp.EC_CELL_SZ),
    generation: { id: hce, restoredAt: restoredAt(tx, container) },
  };
}

/** Closes a handle. One that is not known is closed already. */
export function contClose(service: ContService, op: OpId, container: Uuid, handle: Uuid): Promise<void> {
  return service.pool.write(
    op,
    async (tx) => {
      const record = findHandle(tx, handle);
      if (record?.container !== container) return { result: undefined };
      failPoint(FailId.CONT_CLOSE_FAIL_CORPC, 'TIMEDOUT', `closing handle ${handle} on the targets`);
      await service.closeHandles(tx, [{ uuid: handle, record }], new Set(), { isVoluntary: true });
      if ((record.flags & RO_WITHOUT_TIMES) !== RO_WITHOUT_TIMES) service.touch(tx, container);
      return { result: undefined };
    },
    () => undefined,
  );
}
