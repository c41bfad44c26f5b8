import { DaosError, type Epoch } from '@daos/common';
import { FeatureLevel } from '@daos/common/internal';
import type { DcOptions } from '@daos/pool/dc';
import { propsFromWire, propsToWire, type PropEntry } from '@daos/pool/rpc';

import {
  CONT_ACL_DELETE,
  CONT_ACL_UPDATE,
  CONT_EPOCH_AGGREGATE,
  CONT_FILE_OID_ALLOC,
  CONT_OID_ALLOC,
  CONT_PROP_SET,
  CONT_QUERY,
  CONT_REWRITE_ABORT,
  CONT_REWRITE_BEGIN,
  CONT_REWRITE_END,
  CONT_SNAP_CREATE,
  CONT_SNAP_CREATE_NAMED,
  CONT_SNAP_DESTROY,
  CONT_SNAP_LIST,
  CONT_SPACE_QUERY,
} from '../rpc.js';
import { CONT_SNAP_HOLD, CONT_SNAP_LIST_HELD } from '../hold_rpc.js';
import { OtherWriters, type ContInfo, type ContSnapshot, type ContUsage, type HoldChange, type UndoStatus } from '../types.js';
import type { DcCont } from './container.js';
import { contCall } from './reconnect.js';

/** Counters and times of the container as they are now. */
export async function dcContQuery(cont: DcCont, options: DcOptions = {}): Promise<ContInfo> {
  const { info } = await contCall(cont, CONT_QUERY, {}, options);
  return { ...info, label: info.label };
}

/** Properties by number, all when none are listed. DER_NO_PERM when the handle may not read one of them. */
export async function dcContGetProps(cont: DcCont, numbers: readonly number[] = [], options: DcOptions = {}): Promise<PropEntry[]> {
  return propsFromWire((await contCall(cont, CONT_QUERY, { props: numbers }, options)).props);
}

/** All or nothing. DER_INVAL, DER_NO_PERM, DER_EXIST for a label that is taken. */
export async function dcContSetProps(cont: DcCont, props: readonly PropEntry[], options: DcOptions = {}): Promise<void> {
  await contCall(cont, CONT_PROP_SET, { props: propsToWire(props) }, options);
}

/** Merges entries (string form) into the ACL. DER_INVAL, DER_NO_PERM. */
export async function dcContUpdateAcl(cont: DcCont, entries: readonly string[], options: DcOptions = {}): Promise<void> {
  await contCall(cont, CONT_ACL_UPDATE, { entries }, options);
}

/** Removes the entry of a principal (`OWNER@`, `u:name@`, ...). DER_NONEXIST when it has none. */
export async function dcContDeleteAcl(cont: DcCont, principal: string, options: DcOptions = {}): Promise<void> {
  await contCall(cont, CONT_ACL_DELETE, { principal }, options);
}

/** First of `count` consecutive object ids (`lo` values), never given to anyone else. */
export async function dcContAllocOids(cont: DcCont, count: number, options: DcOptions = {}): Promise<bigint> {
  if (!Number.isSafeInteger(count) || count < 1) throw new DaosError('INVAL', `cannot allocate ${count} object ids`);
  return (await contCall(cont, CONT_OID_ALLOC, { count: BigInt(count) }, options)).first;
}

/** One `lo` value, and whether the pool has bounded arrays. */
export async function dcContAllocFileOids(cont: DcCont, options: DcOptions = {}): Promise<{ lo: bigint; hasBounds: boolean }> {
  if ((cont.pool.featureLevel ?? 0) >= FeatureLevel.BOUNDS) return { lo: await dcContAllocOids(cont, 1, options), hasBounds: true };
  // A pool without a recorded level may have them too.
  return contCall(cont, CONT_FILE_OID_ALLOC, {}, options);
}

/** Keeps the present state readable; returns its epoch. DER_NO_PERM without write access, DER_EXIST or DER_INVAL for the name. */
export async function dcContCreateSnapshot(
  cont: DcCont,
  { name, ...options }: DcOptions & { readonly name?: string | undefined } = {},
): Promise<Epoch> {
  if (name === undefined) return (await contCall(cont, CONT_SNAP_CREATE, {}, options)).epoch;
  return (await contCall(cont, CONT_SNAP_CREATE_NAMED, { name }, options)).epoch;
}

/** All snapshots with their names and holds, ascending by epoch. */
export async function dcContListNamedSnapshots(cont: DcCont, options: DcOptions = {}): Promise<ContSnapshot[]> {
  const { snapshots } = await contCall(cont, CONT_SNAP_LIST_HELD, {}, options);
  return snapshots.map(({ epoch, name, holds }) => ({ epoch, name, ...(holds && { holds }) }));
}

/** See CONT_SNAP_HOLD. */
export async function dcContChangeHold(cont: DcCont, change: HoldChange): Promise<void> {
  await contCall(cont, CONT_SNAP_HOLD, change, {});
}

/** See CONT_SPACE_QUERY. */
export function dcContUsage(cont: DcCont, needsQuota: boolean, options: DcOptions = {}): Promise<ContUsage> {
  return contCall(cont, CONT_SPACE_QUERY, { needsQuota }, options);
}

/** Epochs of all snapshots, ascending. */
export async function dcContListSnapshots(cont: DcCont, options: DcOptions = {}): Promise<Epoch[]> {
  return [...(await contCall(cont, CONT_SNAP_LIST, {}, options)).epochs];
}

/** DER_NONEXIST when there is no snapshot at this epoch. */
export async function dcContDestroySnapshot(cont: DcCont, epoch: Epoch, options: DcOptions = {}): Promise<void> {
  await contCall(cont, CONT_SNAP_DESTROY, { epoch }, options);
}

/** Asks for aggregation up to an epoch (0: now), which goes on of its own accord in any case. DER_INVAL, DER_NO_PERM. */
export async function dcContAggregate(cont: DcCont, epoch: Epoch, options: DcOptions = {}): Promise<void> {
  await contCall(cont, CONT_EPOCH_AGGREGATE, { epoch }, options);
}

/** See CONT_REWRITE_BEGIN. */
export function dcContBeginRewrite(
  cont: DcCont,
  name: string,
  writers: keyof typeof OtherWriters,
): Promise<{ stable: Epoch; isResumed: boolean }> {
  return contCall(cont, CONT_REWRITE_BEGIN, { name, writers: OtherWriters[writers] }, {});
}

/** See CONT_REWRITE_ABORT. */
export function dcContAbortRewrite(cont: DcCont, stable: Epoch, force: boolean): Promise<UndoStatus> {
  return contCall(cont, CONT_REWRITE_ABORT, { stable, force }, {});
}

/** See CONT_REWRITE_END. */
export async function dcContEndRewrite(cont: DcCont, name: string | undefined): Promise<void> {
  await contCall(cont, CONT_REWRITE_END, { name }, {});
}
