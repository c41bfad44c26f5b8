import { f, type MessageOf } from '@daos/cart';

import { defineServiceRpc } from './service_rpc.js';

const pool = { module: 2, version: 7 };

/** See `DamagedObject` of `@daos/client`. `state`: 1 damaged, 2 inconsistent, 3 lost. `failures`: those that its group still tolerates. */
const damagedObject = { container: f.uuid, label: f.str, oid: f.oid, state: f.u32, snapshot: f.u64, failures: f.u32 };
/** Since the counts were cleared. The device is nil for a target without a data device. */
const deviceErrors = { rank: f.u32, device: f.uuid, checksum: f.int, io: f.int, repaired: f.int };
/** Objects count once on each target that has a shard. `unverified`: groups with a shard or a key that could not be read. */
const scrubCounts = { objects: f.int, totalObjects: f.int, bytes: f.int, repaired: f.int, unverified: f.int };
/** `state`: running, done or stopped. `reason`: request, errors, reintegration or overflow. `ranks`: empty for the whole pool. */
const scrubRun = { state: f.str, reason: f.str, ranks: f.array(f.u32), startedMs: f.int, seconds: f.int, ...scrubCounts };
const scrubStatus = {
  /** The running scrub, or else the last one; scheduled passes are not listed. */
  run: f.nullable(f.struct(scrubRun)),
  /** The worst first. */
  objects: f.array(f.struct(damagedObject)),
  /** The worst state of the objects that did not fit into the list; 0: there are none. */
  omittedState: f.u32,
  devices: f.array(f.struct(deviceErrors)),
};

export type PoolDamagedObject = MessageOf<typeof damagedObject>;
export type PoolDeviceErrors = MessageOf<typeof deviceErrors>;
export type PoolScrubCounts = MessageOf<typeof scrubCounts>;
export type PoolScrubRun = MessageOf<typeof scrubRun>;
export type PoolScrubStatus = MessageOf<typeof scrubStatus>;

export const DamageState = { DAMAGED: 1, INCONSISTENT: 2, LOST: 3 } as const;
export const DAMAGE_STATE_NAMES = [undefined, 'damaged', 'inconsistent', 'lost'] as const;
export const ScrubAction = { QUERY: 0, START: 1, STOP: 2, CLEAR_ERRORS: 3 } as const;

/** Not in DAOS: carries out a `ScrubAction`, and returns the pool's scrub and its known damage. A client may only query. */
export const POOL_SCRUB = defineServiceRpc({
  ...pool,
  name: 'POOL_SCRUB',
  index: 220,
  callers: 'anyone',
  request: { action: f.u32 },
  reply: scrubStatus,
});
