import { ContProp, isUuid } from '@daos/common';
import type { Xstream } from '@daos/engine';
import { svcCall, type PoolSvcTarget } from '@daos/pool/ds';
import { propsToWire, type PoolContainer } from '@daos/pool/rpc';

import { CONT_PROP_SET_BYLABEL, CONT_SPACE_LIST, type ContUsage } from '../rpc.js';

/**
 * Changes owner and group (`name@`) of a container in the name of the administrator, from the system xstream of any
 * engine; undefined leaves one as it is. DER_NONEXIST for an unknown container, DER_INVAL for what is no principal.
 */
export async function dsContSetOwner(
  xs: Xstream,
  pool: PoolSvcTarget,
  labelOrUuid: string,
  { user, group }: { readonly user?: string | undefined; readonly group?: string | undefined },
): Promise<void> {
  const props = [
    ...(user === undefined ? [] : [{ number: ContProp.OWNER, value: user }]),
    ...(group === undefined ? [] : [{ number: ContProp.OWNER_GROUP, value: group }]),
  ];
  const container = isUuid(labelOrUuid) ? { container: labelOrUuid.toLowerCase() } : { label: labelOrUuid };
  await svcCall(xs, pool, CONT_PROP_SET_BYLABEL, { ...container, props: propsToWire(props) });
}

/** The containers of a pool with their use and quota, from the system xstream of any engine. */
export async function dsContListUsage(xs: Xstream, pool: PoolSvcTarget): Promise<(PoolContainer & ContUsage)[]> {
  const { containers } = await svcCall(xs, pool, CONT_SPACE_LIST, {});
  return containers.map((container) => ({ ...container, label: container.label }));
}
