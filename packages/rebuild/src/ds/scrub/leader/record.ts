import { DaosError, objectIdToString, type Epoch, type Uuid } from '@daos/common';
import { severityOf } from '@daos/object/internal';
import type { PoolDeviceErrors, PoolScrubRun } from '@daos/pool/internal';

import type { GroupDamage } from '../../../scrub_rpc.js';

const FORMAT = 1;
/** The record is one value, which each change writes again. */
export const GROUPS_MAX = 256;
export const DEVICES_MAX = 256;

/** With the nil UUID, all targets of the rank. */
export interface DeviceScope {
  readonly rank: number;
  readonly device: Uuid;
}

/** A scrub that all targets in its scope have to complete. */
export interface StoredOrder {
  /** The HLC value of its start. */
  readonly id: Epoch;
  readonly reason: string;
  /** Empty: the whole pool. */
  readonly scopes: readonly DeviceScope[];
}

/** What a pool's metadata keep of its scrubs and its damage. */
export interface ScrubRecord {
  readonly order?: StoredOrder | undefined;
  readonly last?: PoolScrubRun | undefined;
  /** The worst first. */
  readonly groups: readonly GroupDamage[];
  /** Of the groups that did not fit: the worst state, and when the last was dropped. Only a later scrub of the whole pool ends it. */
  readonly omitted?: { readonly state: number; readonly at: Epoch } | undefined;
  readonly devices: readonly PoolDeviceErrors[];
}

export const SCRUB_RECORD_NEW: ScrubRecord = { groups: [], devices: [] };

export function isSameGroup(a: GroupDamage, b: GroupDamage): boolean {
  const nameOf = ({ container, unit }: GroupDamage): string => `${container} ${objectIdToString(unit.oid)} ${unit.shard}`;
  return a.unit.oid.lo === b.unit.oid.lo && nameOf(a) === nameOf(b);
}

/** The record with a group's entry in place of its earlier one. */
export function withGroup(record: ScrubRecord, damage: GroupDamage, now: Epoch): ScrubRecord {
  const groups = [...record.groups.filter((known) => !isSameGroup(known, damage)), damage].sort((a, b) => severityOf(b) - severityOf(a));
  const dropped = groups.length > GROUPS_MAX ? groups.pop() : undefined;
  return { ...record, groups, omitted: dropped ? { state: Math.max(dropped.state, record.omitted?.state ?? 0), at: now } : record.omitted };
}

export function withErrors(record: ScrubRecord, added: PoolDeviceErrors): ScrubRecord {
  const known = record.devices.find(({ rank, device }) => rank === added.rank && device === added.device);
  const { checksum = 0, io = 0, repaired = 0 } = known ?? {};
  const sum = { ...added, checksum: checksum + added.checksum, io: io + added.io, repaired: repaired + added.repaired };
  if (sum.checksum + sum.io === 0) return record;
  return { ...record, devices: [sum, ...record.devices.filter((one) => one !== known)].slice(0, DEVICES_MAX) };
}

/** JSON, in which a 64-bit number is `{"u64": "decimal"}` and a byte string `{"hex": "digits"}`. */
export function scrubRecordEncode(record: ScrubRecord): Uint8Array {
  const text = JSON.stringify({ format: FORMAT, ...record }, function (this: Record<string, unknown>, key, value: unknown) {
    const original = this[key];
    if (typeof original === 'bigint') return { u64: String(original) };
    return ArrayBuffer.isView(original) ? { hex: Buffer.from(original as Uint8Array).toString('hex') } : value;
  });
  return Buffer.from(text);
}

/** DER_DF_INCOMPT for a record of a later format. */
export function scrubRecordDecode(bytes: Uint8Array): ScrubRecord {
  const { format, ...record } = JSON.parse(Buffer.from(bytes).toString(), (_, value: { u64?: string; hex?: string } | null) => {
    if (typeof value?.u64 === 'string') return BigInt(value.u64);
    return typeof value?.hex === 'string' ? Buffer.from(value.hex, 'hex') : value;
  }) as ScrubRecord & { readonly format: number };
  if (format !== FORMAT) throw new DaosError('DF_INCOMPT', `unsupported format ${format} of the pool's record of damage`);
  return record;
}
