import type { Acl } from '@daos/common';
import { ContCapability, ContProp, DaosError, aceParse, aclPrincipalParse, type PropertyEntry, type Uuid } from '@daos/common';
import { isQuotaProperty } from '@daos/common/internal';
import { failPoint } from '@daos/engine';
import { FailId } from '@daos/gurt';
import { attrsDel, attrsGet, attrsList, attrsSet, decodeUuid, encodeUuid, type Attr, type OpId } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';
import { canGetProperties, canSetProperties } from '@daos/security/rpc';

import { UsageEffort, type ContInfo, type ContUsage } from '../../types.js';
import { contAcl, contAclStore, contLabel, contNumber, contPropsCheckSet, contPropsGet, contPropsStore } from '../cont_props.js';
import type { ContService } from '../cont_service.js';
import { PATH_CUUIDS, contUserPath, labelKey } from '../layout.js';
import { contQuota } from '../quota/cont_quotas.js';
import { hasLimits } from '../quota/reports.js';
import { contCheckMayBeHealthy, contIsMarkedUnclean, contIsUnclean, contStatusNow, contStatusStated } from '../redundancy.js';
import { generationRefusal, standingOf } from '../snapshot/generation.js';
import { rewriteOf } from '../snapshot/rewrite.js';
import { saveAttributes } from '../undo/attributes.js';
import { change, checkWrites, denied, openHandle, readData, type HandleRef } from './open_handle.js';

const OWNERSHIP: readonly number[] = [ContProp.OWNER, ContProp.OWNER_GROUP];

/** Info, and properties when some are asked for (all: an empty list). */
export function contQuery(
  service: ContService,
  ref: HandleRef,
  numbers: readonly number[] | undefined,
): Promise<{ info: ContInfo; props: PropertyEntry[] }> {
  return service.pool.read((tx) => {
    failPoint(FailId.CONT_QUERY_FAIL_CORPC, 'TIMEDOUT', `the query of container ${ref.container}`);
    const record = openHandle(service, tx, ref);
    // By this query a client finds out whether it has to reconnect.
    if (standingOf(tx, record) === 'replaceable') throw generationRefusal(ref.container, 'replaceable');
    const { capas } = record;
    const props = numbers ? contPropsGet(tx, ref.container, numbers) : [];
    if (!canGetProperties(capas, classes(props))) throw denied('read these properties of', ref);
    return { info: service.info(tx, ref.container), props: props.map((prop) => statusToday(service, tx, ref, prop)) };
  });
}

/**
 * All or nothing. A status can be set to healthy only: that states it for the present pool map, and lets clients read and
 * write again. DER_INVAL, DER_NO_PERM, DER_EXIST for a label that is taken, and the errors of `contCheckMayBeHealthy`.
 */
export async function contSetProps(service: ContService, op: OpId, ref: HandleRef, props: readonly PropertyEntry[]): Promise<void> {
  await change(service, op, ref, (tx, { capas }) => {
    contPropsCheckSet(props);
    if (!canSetProperties(capas, classes(props))) throw denied('change these properties of', ref);
    // by default the owner's group may set properties, and the quota is to limit its members, too
    if (hasQuota(props) && !(capas & ContCapability.SET_ACL)) throw denied('change the quota (which needs the permission A) of', ref);
    setProps(service, tx, ref.container, props);
  });
  await tellTargets(service, ref.container, props);
}

/** Any handle may ask. With `needsQuota`, the use of a container without one is reported as 0. */
export async function contUsage(service: ContService, ref: HandleRef, needsQuota: boolean): Promise<ContUsage> {
  const quota = await service.pool.read((tx) => {
    openHandle(service, tx, ref);
    return contQuota(tx, ref.container);
  });
  if (needsQuota && !hasLimits(quota)) return { usedBytes: 0, retainedBytes: 0, quotaBytes: 0, totalQuotaBytes: 0, isComplete: true };
  return service.quotas.query(quota, UsageEffort.FRESH);
}

/** What the administrator changes, without a handle: the container by UUID or label. */
export async function contSetPropsAsAdmin(
  service: ContService,
  op: OpId,
  named: Uuid | { readonly label: string },
  props: readonly PropertyEntry[],
): Promise<void> {
  const container = await service.pool.write(
    op,
    async (tx) => {
      const found = service.resolve(tx, named);
      contPropsCheckSet(props);
      setProps(service, tx, found, props);
      service.touch(tx, found);
      return { result: found, data: encodeUuid(found) };
    },
    (_tx, data) => decodeUuid(data),
  );
  await tellTargets(service, container, props);
}

/** They can be set only to the value that they have. */
const PLACEMENT_PROPS = [
  [ContProp.REDUN_FAC, 'rd_fac'],
  [ContProp.REDUN_LVL, 'rd_lvl'],
] as const;

function setProps(service: ContService, tx: RdbTx, container: Uuid, props: readonly PropertyEntry[]): void {
  const status = props.find(({ number }) => number === ContProp.STATUS)?.value;
  if (typeof status === 'bigint') contCheckMayBeHealthy(tx, service.pool.map, container, status);
  for (const [fixed, name] of PLACEMENT_PROPS) {
    if (props.every(({ number, value }) => number !== fixed || value === contNumber(tx, container, fixed))) continue;
    const remedy = 'create a container with that value and copy the data';
    throw new DaosError('NO_PERM', `${name} of container ${container} cannot be changed, because placement depends on it; ${remedy}`);
  }
  const label = props.find(({ number }) => number === ContProp.LABEL);
  if (label) relabel(service, tx, container, String(label.value));
  const stated = props.map((prop) =>
    prop.number === ContProp.STATUS ? contStatusStated(tx, service.pool.map, container, prop.value as bigint) : prop,
  );
  contPropsStore(tx, container, stated);
  service.scheduler.propsStored(tx, container, props);
}

async function tellTargets(service: ContService, container: Uuid, props: readonly PropertyEntry[]): Promise<void> {
  if (props.some(({ number }) => number === ContProp.STATUS)) await service.tellStatus(container, false);
  if (props.some(({ number }) => number === ContProp.SNAP_SCHEDULE)) service.scheduler.request();
  if (hasQuota(props)) await service.quotas.query(await service.pool.read((tx) => contQuota(tx, container)), UsageEffort.BACKGROUND);
}

function hasQuota(props: readonly PropertyEntry[]): boolean {
  return props.some(({ number }) => isQuotaProperty(number));
}

/** Merges entries into the ACL. DER_INVAL for a bad one. */
export function contUpdateAcl(service: ContService, op: OpId, ref: HandleRef, entries: readonly string[]): Promise<void> {
  return changeAcl(service, op, ref, (acl) => acl.with(entries.map(aceParse)));
}

export function contDeleteAcl(service: ContService, op: OpId, ref: HandleRef, principal: string): Promise<void> {
  const { principalType, principal: name } = aclPrincipalParse(principal);
  return changeAcl(service, op, ref, (acl) => acl.without(principalType, name));
}

export function contSetAttrs(service: ContService, op: OpId, ref: HandleRef, attrs: readonly Attr[]): Promise<void> {
  return change(service, op, ref, (tx, handle) => {
    checkWrites(handle, 'set attributes of', ref);
    attrsSet(tx, contUserPath(ref.container), attrs);
    const names = attrs.map(({ name }) => name);
    keepForUndo(tx, ref, names);
  });
}

export function contDelAttrs(service: ContService, op: OpId, ref: HandleRef, names: readonly string[]): Promise<void> {
  return change(service, op, ref, (tx, handle) => {
    checkWrites(handle, 'delete attributes of', ref);
    attrsDel(tx, contUserPath(ref.container), names);
    keepForUndo(tx, ref, names);
  });
}

function keepForUndo(tx: RdbTx, { container, handle }: HandleRef, names: readonly string[]): void {
  const rewrite = rewriteOf(tx, container);
  if (rewrite?.owner === handle) saveAttributes(tx, container, rewrite.stable, names);
}

export function contGetAttrs(service: ContService, ref: HandleRef, names: readonly string[]): Promise<(Uint8Array | undefined)[]> {
  return readData(service, ref, 'read attributes of', (tx) => attrsGet(tx, contUserPath(ref.container), names));
}

export function contListAttrs(service: ContService, ref: HandleRef): Promise<string[]> {
  return readData(service, ref, 'read attributes of', (tx) => attrsList(tx, contUserPath(ref.container)));
}

/**
 * First of `count` consecutive ids. No record is kept of it: when the reply is lost, the ids are. DER_OVERFLOW when
 * the ids are used up.
 */
export function contAllocOids(service: ContService, ref: HandleRef, count: bigint): Promise<bigint> {
  return service.pool.change(async (tx) => {
    openHandle(service, tx, ref);
    if (count <= 0n) throw new DaosError('INVAL', `cannot allocate ${count} object ids`);
    const first = contNumber(tx, ref.container, ContProp.ALLOCED_OID);
    if ((first + count) >> 64n !== 0n)
      throw new DaosError('OVERFLOW', `container ${ref.container} has fewer than ${count} object IDs left`);
    contPropsStore(tx, ref.container, [{ number: ContProp.ALLOCED_OID, value: first + count }]);
    return first;
  });
}

function changeAcl(service: ContService, op: OpId, ref: HandleRef, make: (acl: Acl) => Acl): Promise<void> {
  return change(service, op, ref, (tx, { capas }) => {
    if (!(capas & ContCapability.SET_ACL)) throw denied('change the access control list of', ref);
    contAclStore(tx, ref.container, make(contAcl(tx, ref.container)));
  });
}

function classes(props: readonly PropertyEntry[]): { acl: boolean; ownership: boolean; others: boolean } {
  const has = (is: (number: number) => boolean): boolean => props.some(({ number }) => is(number));
  return {
    acl: has((number) => number === ContProp.ACL),
    ownership: has((number) => OWNERSHIP.includes(number)),
    others: has((number) => number !== ContProp.ACL && !OWNERSHIP.includes(number)),
  };
}

/** A container that lost too much since its status was stated is unclean, though nothing has marked it yet. */
function statusToday(service: ContService, tx: RdbTx, { container }: HandleRef, prop: PropertyEntry): PropertyEntry {
  if (prop.number !== ContProp.STATUS || contIsMarkedUnclean(tx, container)) return prop;
  return contIsUnclean(tx, service.pool.map, container) ? contStatusNow(service.pool.map, false) : prop;
}

/**
 * Moves the container in the index of labels. DER_EXIST when another container has the label, DER_NO_PERM when its own
 * old label belongs to another container.
 */
function relabel(service: ContService, tx: RdbTx, container: Uuid, label: string): void {
  const old = contLabel(tx, container);
  if (old === label) return;
  if (service.findLabel(tx, label)) throw new DaosError('EXIST', `pool ${service.pool.uuid} already has a container "${label}"`);
  if (old !== undefined) {
    const owner = service.findLabel(tx, old);
    if (owner !== undefined && owner !== container)
      throw new DaosError('NO_PERM', `label "${old}" belongs to container ${owner}, not to ${container}`);
    if (owner !== undefined) tx.delete(PATH_CUUIDS, labelKey(old));
  }
  tx.update(PATH_CUUIDS, labelKey(label), encodeUuid(container));
}
