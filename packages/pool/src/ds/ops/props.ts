import type { PropertyEntry } from '@daos/common';
import { PoolProp } from '@daos/common';

import { LEVEL_PROP } from '../../level_rpc.js';
import { recordedLevel } from '../level/record.js';
import { encodeU32 } from '../service/codec.js';
import { PATH_ROOT, PATH_USER, PoolKey } from '../service/layout.js';
import { poolPropsGet, poolPropsSet } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import { TARGET_PROP_NUMBERS } from '../shard/target_props.js';
import { OPS_PER_SECOND_MAX, type OpId } from '../service/svc_ops.js';
import { attrsDel, attrsSet, type Attr } from './attr_ops.js';

/** All properties when no numbers are listed. */
export function poolGetProps(service: PoolService, numbers: readonly number[]): Promise<PropertyEntry[]> {
  return service.read((tx) => poolPropsGet(tx, service.serviceRanks(), numbers));
}

export async function poolSetProps(service: PoolService, op: OpId, props: readonly PropertyEntry[]): Promise<void> {
  await service.write(
    op,
    async (tx) => {
      poolPropsSet(tx, props, service.map);
      const age = props.find(({ number }) => number === PoolProp.SVC_OPS_ENTRY_AGE);
      if (age) tx.update(PATH_ROOT, PoolKey.SVC_OPS_MAX, encodeU32(OPS_PER_SECOND_MAX * Number(age.value)));
      return { result: undefined };
    },
    () => undefined,
  );
  const isSet = (numbers: readonly number[]) => props.some(({ number }) => numbers.includes(number));
  if (isSet(TARGET_PROP_NUMBERS)) await service.duties?.spreadProps();
  if (isSet([PoolProp.SELF_HEAL, PoolProp.REINT_MODE, PoolProp.SVC_REDUN_FAC])) service.duties?.policyChanged();
}

export function poolSetAttrs(service: PoolService, op: OpId, attrs: readonly Attr[]): Promise<void> {
  return service.write(
    op,
    async (tx) => {
      attrsSet(tx, PATH_USER, attrs);
      return { result: undefined };
    },
    () => undefined,
  );
}

export function poolDelAttrs(service: PoolService, op: OpId, names: readonly string[]): Promise<void> {
  return service.write(
    op,
    async (tx) => {
      attrsDel(tx, PATH_USER, names);
      return { result: undefined };
    },
    () => undefined,
  );
}

/** What the leader distributes to the pool's engines: the properties that targets act on, and the feature level. */
export function poolEngineProps(service: PoolService): Promise<PropertyEntry[]> {
  return service.read((tx) => [...poolPropsGet(tx, [], TARGET_PROP_NUMBERS), { number: LEVEL_PROP, value: BigInt(recordedLevel(tx)) }]);
}
