import { targetTag, type CallOptions, type CallResult, type Endpoint, type RpcDef } from '@daos/cart';
import { IodType, iodChecksumsVerify, isDaosError, objectIdClass, type Uuid } from '@daos/common';
import { layoutGroup, type ShardPlace } from '@daos/placement';
import { vosHistoryRows, type ScrubValue, type VosExported, type VosShardExport, type VosVersion } from '@daos/vos';

import { isReadable } from '../../dc/replicas.js';
import { OBJ_HISTORY_READ, OBJ_VALUE_READ } from '../../rpc.js';
import { RestoredShard } from '../ec/restore/restored_shard.js';
import type { ObjectRules } from '../ec/pool_rules.js';
import { objectOf } from '../target.js';

/** What a target needs that has damaged values. */
export interface RepairHost {
  readonly pool: Uuid;
  rulesOf(container: Uuid): Promise<ObjectRules>;
  call<Req, Rep>(to: Endpoint, rpc: RpcDef<Req, Rep>, input: Req, options: CallOptions): Promise<CallResult<Rep>>;
}

const TIMEOUT_MS = 10_000;
const PART_BYTES = 1024 * 1024;

/**
 * The bytes that a damaged value had, from the others of its group: a replica, or what they give by the erasure code. Whoever asks compares them with the
 * checksums of the value. Undefined when nobody has them.
 */
export async function soundBytes(host: RepairHost, container: Uuid, value: ScrubValue): Promise<Uint8Array | undefined> {
  const { oid: unit } = value.where;
  const { kind, groupSize } = objectIdClass(unit.oid);
  if (groupSize === 1) return undefined;
  const rules = await host.rulesOf(container);
  const layout = rules.placement.placeObject(unit.oid, {
    faultLevel: rules.faultLevel,
    layoutVersion: unit.layoutVersion,
    forClients: true,
  });
  const group = layoutGroup(layout, Math.trunc(unit.shard / groupSize));
  const others = group.filter((place) => isReadable(place) && place.shard !== unit.shard);
  return kind === 'ec' ? computed(host, container, value, rules.cellRecords, others) : copied(host, container, value, others);
}

async function copied(
  host: RepairHost,
  container: Uuid,
  value: ScrubValue,
  others: readonly ShardPlace[],
): Promise<Uint8Array | undefined> {
  const { recx } = value;
  const { oid, dkey, akey, epoch } = value.where;
  for (const { rank, target, shard } of others) {
    try {
      const { output, data } = await host.call(
        { rank, tag: targetTag(target) },
        OBJ_VALUE_READ,
        { pool: host.pool, container, epoch, ...oid, shard, dkey, akey, recx: recx ? [recx.idx, recx.nr] : [] },
        { timeoutMs: TIMEOUT_MS },
      );
      if (!output.isWhole) continue;
      verify(value, data);
      return data;
    } catch (error) {
      // another one may have it
      if (!isDaosError(error)) throw error;
    }
  }
  return undefined;
}

/** DER_CSUM when these are not the bytes that the value had. */
function verify({ where: { akey }, recx, size, checksums }: ScrubValue, bytes: Uint8Array): void {
  const type = recx ? IodType.ARRAY : IodType.SINGLE;
  if (checksums) iodChecksumsVerify({ akey, type, size, recxs: recx ? [recx] : [] }, bytes, checksums);
}

/** One of the others that does not answer is done without, as long as enough are left. */
async function computed(
  host: RepairHost,
  container: Uuid,
  value: ScrubValue,
  cellRecords: number,
  others: readonly ShardPlace[],
): Promise<Uint8Array | undefined> {
  const { oid: unit, epoch } = value.where;
  const { flavours } = objectOf(unit, unit);
  let left = others;
  for (;;) {
    let failed: ShardPlace | undefined;
    const read = async (shard: number, request: Omit<VosShardExport, 'oid' | 'flavours'>): Promise<VosExported> => {
      const place = left.find((one) => one.shard === shard) as ShardPlace;
      try {
        return await readHistory(host, container, value, place, request);
      } catch (error) {
        failed = place;
        throw error;
      }
    };
    try {
      const shards = left.map(({ shard }) => shard);
      const restored = new RestoredShard({ unit, flavours, cellRecords, shards, read, inTurn: (work) => work(), isAllCopied: true });
      const versions: VosVersion[] = [];
      const epr = { lo: epoch, hi: epoch };
      for (let part = await restored.read({ epr }); ; part = await restored.read({ epr, anchor: part.next as Uint8Array })) {
        versions.push(...versionsIn(part, value));
        if (!part.next) break;
      }
      return await assembled(versions, value);
    } catch (error) {
      if (!isDaosError(error) || !failed) throw error;
      left = left.filter((place) => place !== failed);
    }
  }
}

async function readHistory(
  host: RepairHost,
  container: Uuid,
  { where: { oid, dkey } }: ScrubValue,
  { rank, target, shard }: ShardPlace,
  { epr, withoutData = false, bytesMax = PART_BYTES, anchor }: Omit<VosShardExport, 'oid' | 'flavours'>,
): Promise<VosExported> {
  const input = { pool: host.pool, container, ...oid, shard, dkey, ...epr, withoutData, bytesMax, anchor };
  const { output, data } = await host.call({ rank, tag: targetTag(target) }, OBJ_HISTORY_READ, input, { timeoutMs: TIMEOUT_MS });
  let at = 0;
  const [rows = new Uint8Array(0), ...values] = output.sizes.map((size) => data.subarray(at, (at += size)));
  return { rows, data: values, records: 0, bytes: 0, ...(output.next && { next: output.next }) };
}

/** Versions of the value's akey. */
function versionsIn(part: VosExported, { where }: ScrubValue): VosVersion[] {
  let isOwn = false;
  return vosHistoryRows(part).flatMap((row) => {
    if (row.kind === 'akey') isOwn = Buffer.compare(row.key, where.akey) === 0;
    return row.kind === 'value' && isOwn && row.version.isDamaged !== true ? [row.version] : [];
  });
}

/**
 * Puts together what others tell of a value. Records that later ones cover may be gone there: of these the value's own bytes are as good as any. Undefined when
 * nobody tells anything.
 */
async function assembled(versions: readonly VosVersion[], value: ScrubValue): Promise<Uint8Array | undefined> {
  const { recx, size } = value;
  const own = versions.filter((version) => version.size === size && (version.recx !== undefined) === (recx !== undefined));
  if (!recx || own.length === 0) return own[0]?.data;
  const stored = await value.read(0, Number(recx.nr) * size);
  const bytes = Uint8Array.from(stored);
  const isTold = new Uint8Array(Number(recx.nr));
  for (const { recx: there, data } of own.sort((a, b) => a.minor - b.minor)) {
    if (!there) continue;
    const from = there.idx > recx.idx ? there.idx : recx.idx;
    const [end, ownEnd] = [there.idx + there.nr, recx.idx + recx.nr];
    const to = end < ownEnd ? end : ownEnd;
    if (to <= from) continue;
    const at = Number(from - there.idx) * size;
    bytes.set(data.subarray(at, at + Number(to - from) * size), Number(from - recx.idx) * size);
    isTold.fill(1, Number(from - recx.idx), Number(to - recx.idx));
  }
  // A value that was rebuilt from damaged cells matches its own checksums, so its own bytes prove nothing.
  return isTold.includes(0) && Buffer.compare(bytes, stored) === 0 ? undefined : bytes;
}
