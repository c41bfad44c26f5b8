import {
  ComponentType,
  DaosError,
  POOL_PROPERTIES,
  PoolProp,
  TierSplit,
  principalIsValid,
  type PoolMap,
  type PropertyEntry,
  type PropertyValue,
} from '@daos/common';
import { rdbStringKey, type RdbQueries, type RdbTx } from '@daos/rdb';

import { decodeText, decodeU32, decodeU64, encodeText, encodeU32, encodeU64 } from './codec.js';
import { PATH_ROOT, PoolKey } from './layout.js';
import { poolAcl } from '../ops/acl.js';

type Width = 'u32' | 'u64' | 'text';

const TIER_SPLIT_KEY = rdbStringKey('tier_split');

/** Where a property is stored in the root KVS, and how. */
const STORED: readonly (readonly [number: number, key: Uint8Array, width: Width])[] = [
  [PoolProp.LABEL, PoolKey.LABEL, 'text'],
  [PoolProp.SPACE_RB, rdbStringKey('space_rb'), 'u64'],
  [PoolProp.SELF_HEAL, rdbStringKey('self_heal'), 'u64'],
  [PoolProp.RECLAIM, rdbStringKey('reclaim'), 'u64'],
  [PoolProp.OWNER, PoolKey.OWNER, 'text'],
  [PoolProp.OWNER_GROUP, PoolKey.OWNER_GROUP, 'text'],
  [PoolProp.EC_CELL_SZ, rdbStringKey('ec_cell_sz'), 'u64'],
  [PoolProp.DATA_THRESH, rdbStringKey('data_thresh'), 'u64'],
  [PoolProp.REDUN_FAC, rdbStringKey('redun_fac'), 'u64'],
  [PoolProp.EC_PDA, rdbStringKey('ec_pda'), 'u32'],
  [PoolProp.RP_PDA, rdbStringKey('rp_pda'), 'u32'],
  [PoolProp.GLOBAL_VERSION, PoolKey.GLOBAL_VERSION, 'u32'],
  [PoolProp.UPGRADE_STATUS, rdbStringKey('upgrade_status'), 'u32'],
  [PoolProp.SCRUB_MODE, rdbStringKey('scrub_mode'), 'u64'],
  [PoolProp.SCRUB_FREQ, rdbStringKey('scrub_freq'), 'u64'],
  [PoolProp.SCRUB_THRESH, rdbStringKey('scrub_thresh'), 'u64'],
  [PoolProp.SVC_REDUN_FAC, rdbStringKey('svc_redun_fac'), 'u64'],
  [PoolProp.OBJ_VERSION, rdbStringKey('obj_version'), 'u32'],
  [PoolProp.PERF_DOMAIN, rdbStringKey('perf_domain'), 'u32'],
  [PoolProp.CHECKPOINT_MODE, rdbStringKey('checkpoint_mode'), 'u32'],
  [PoolProp.CHECKPOINT_FREQ, rdbStringKey('checkpoint_freq'), 'u32'],
  [PoolProp.CHECKPOINT_THRESH, rdbStringKey('checkpoint_thresh'), 'u32'],
  [PoolProp.REINT_MODE, rdbStringKey('reint_mode'), 'u32'],
  [PoolProp.AUTO_REINTEGRATE, rdbStringKey('auto_reintegrate'), 'u32'],
  [PoolProp.TIER_SPLIT, TIER_SPLIT_KEY, 'u32'],
  [PoolProp.SVC_OPS_ENABLED, PoolKey.SVC_OPS_ENABLED, 'u32'],
  [PoolProp.SVC_OPS_ENTRY_AGE, PoolKey.SVC_OPS_AGE, 'u32'],
];

/** Properties of a new pool that are stored by others than the table above. */
const ELSEWHERE: readonly number[] = [PoolProp.ACL, PoolProp.SVC_LIST];
/** Fixed once the pool is made. */
const FIXED: readonly number[] = [PoolProp.EC_PDA, PoolProp.RP_PDA, PoolProp.PERF_DOMAIN, PoolProp.SVC_OPS_ENABLED];
const REDUN_FAC_DEFAULT = 3;
/** Targets come and go with what they hold; nothing is written meanwhile. */
export const REINT_DATA_SYNC = 0n;
export const REINT_NO_DATA_SYNC = 1n;

/** Undefined where the pool has no label. */
export function poolLabel(tx: RdbQueries): string | undefined {
  const value = tx.lookup(PATH_ROOT, PoolKey.LABEL);
  const label = value && decodeText(value);
  return label === undefined || label === POOL_PROPERTIES.findNumber(PoolProp.LABEL)?.defaultValue ? undefined : label;
}

/** Properties by number, all of them when none are listed. DER_INVAL for an unknown number. */
export function poolPropsGet(tx: RdbTx, serviceRanks: readonly number[], numbers: readonly number[]): PropertyEntry[] {
  const wanted = numbers.length > 0 ? numbers : POOL_PROPERTIES.properties.map(({ number }) => number);
  return wanted.map((number) => ({ number, value: poolPropGet(tx, serviceRanks, number) }));
}

export function poolPropNumber(tx: RdbTx, number: number): number {
  return Number(poolPropGet(tx, [], number));
}

function poolPropGet(tx: RdbTx, serviceRanks: readonly number[], number: number): PropertyValue {
  if (number === PoolProp.ACL) return poolAcl(tx).format();
  if (number === PoolProp.SVC_LIST) return serviceRanks.map(String);
  const stored = STORED.find(([of]) => of === number);
  const property = POOL_PROPERTIES.findNumber(number);
  if (!stored || !property) throw new DaosError('INVAL', `unknown pool property ${number}`);
  const bytes = tx.lookup(PATH_ROOT, stored[1]);
  if (bytes) return decode(bytes, stored[2]);
  if (property.defaultValue !== undefined) return property.defaultValue;
  throw new DaosError('DF_INVAL', `the pool metadata is missing property ${property.name}`);
}

/** Queues the change of properties. DER_INVAL for bad ones, DER_NO_PERM for those fixed at creation; `svc_list` is passed over. */
export function poolPropsSet(tx: RdbTx, props: readonly PropertyEntry[], map: PoolMap): void {
  POOL_PROPERTIES.validate(props);
  for (const { number, value } of props) {
    const property = POOL_PROPERTIES.findNumber(number);
    if (number === PoolProp.OWNER || number === PoolProp.OWNER_GROUP) {
      if (!principalIsValid(String(value))) throw new DaosError('INVAL', `"${String(value)}" is not a principal (name@)`);
      continue;
    }
    if (FIXED.includes(number))
      throw new DaosError('NO_PERM', `pool property ${property?.name} cannot be changed after the pool is created`);
    if (property?.settable !== 'always' && number !== PoolProp.SVC_LIST) {
      throw new DaosError('INVAL', `pool property ${property?.name} cannot be set`);
    }
  }
  noteReadOnly(tx, props, map);
  for (const prop of props) store(tx, prop);
}

/** Notes since when a pool is only read. A leader of 0.7.0 takes a target back as it is if it has left since then. */
function noteReadOnly(tx: RdbTx, props: readonly PropertyEntry[], map: PoolMap): void {
  const mode = props.find(({ number }) => number === PoolProp.REINT_MODE)?.value;
  if (mode !== REINT_NO_DATA_SYNC || poolPropGet(tx, [], PoolProp.REINT_MODE) === mode) return;
  tx.update(PATH_ROOT, PoolKey.READ_ONLY_VERSION, encodeU32(map.version));
}

/** Queues all properties of a new pool: defaults overlaid by the given ones. DER_INVAL for bad ones. */
export function poolPropsCreate(tx: RdbTx, given: readonly PropertyEntry[], map: PoolMap): void {
  POOL_PROPERTIES.validate(given);
  const props = new Map<number, PropertyValue>(POOL_PROPERTIES.defaults().map(({ number, value }) => [number, value]));
  const domains = domainCountOf(map);
  props.set(PoolProp.REDUN_FAC, BigInt(Math.min(REDUN_FAC_DEFAULT, domains - 1)));
  checkRedundancy(given, domains);
  for (const { number, value } of given) props.set(number, value);
  if (props.get(PoolProp.REINT_MODE) === REINT_NO_DATA_SYNC) tx.update(PATH_ROOT, PoolKey.READ_ONLY_VERSION, encodeU32(map.version));
  for (const [number, value] of props) store(tx, { number, value });
}

function domainCountOf(map: PoolMap): number {
  return map.placeCount(map.faultLevel(ComponentType.NODE));
}

function checkRedundancy(props: readonly PropertyEntry[], domains: number): void {
  for (const { number, value } of props) {
    if (number !== PoolProp.REDUN_FAC || typeof value !== 'bigint' || value < BigInt(domains)) continue;
    throw new DaosError('INVAL', `redundancy factor ${value} needs ${value + 1n} fault domains, the pool has ${domains}`);
  }
}

/** Queues the given properties, and the defaults of those that the pool has not got yet. */
export function poolPropsComplete(tx: RdbTx, given: readonly PropertyEntry[]): void {
  const missing = POOL_PROPERTIES.defaults().filter(({ number }) => {
    const stored = STORED.find(([of]) => of === number);
    return stored && !tx.lookup(PATH_ROOT, stored[1]) && !given.some((prop) => prop.number === number);
  });
  for (const prop of [...missing, ...given]) store(tx, prop);
}

export function poolHasTierSplit(tx: RdbQueries): boolean {
  return tx.lookup(PATH_ROOT, TIER_SPLIT_KEY) !== undefined;
}

/** Queues `tier_split:shared` for a pool that was created before that property existed. */
export function poolPropsShareTiers(tx: RdbTx): void {
  if (!poolHasTierSplit(tx)) store(tx, { number: PoolProp.TIER_SPLIT, value: TierSplit.shared });
}

function store(tx: RdbTx, { number, value }: PropertyEntry): void {
  const stored = STORED.find(([of]) => of === number);
  if (stored) tx.update(PATH_ROOT, stored[1], encode(value, stored[2]));
  else if (!ELSEWHERE.includes(number)) throw new DaosError('INVAL', `unknown pool property ${number}`);
}

function encode(value: PropertyValue, width: Width): Uint8Array {
  if (width === 'text') return encodeText(String(value));
  if (typeof value !== 'bigint') throw new DaosError('INVAL', 'a number is expected');
  return width === 'u32' ? encodeU32(Number(value)) : encodeU64(value);
}

function decode(bytes: Uint8Array, width: Width): PropertyValue {
  if (width === 'text') return decodeText(bytes);
  return width === 'u32' ? BigInt(decodeU32(bytes)) : decodeU64(bytes);
}
