// RPCs between the scrubbers of a pool's targets and its leader.
import { defineRpc, f, type MessageOf } from '@daos/cart';
import { defineServiceRpc } from '@daos/pool/rpc';

const SCRUB = { module: 5, version: 5 };

const UNIT = f.struct({ oid: f.oid, shard: f.u32, layoutVersion: f.u32 });
/** A redundancy group, named by its first shard, with its worst finding. `witness`: the position of that dkey. */
const groupDamage = { container: f.uuid, unit: UNIT, state: f.u32, snapshot: f.u64, corruptCount: f.u32, witness: f.bytes };
const GROUP_DAMAGE = f.struct(groupDamage);
const newErrors = { rank: f.u32, device: f.uuid, checksum: f.int, io: f.int, repaired: f.int };
/** With `devices`, only the targets on these take part, or with the nil UUID all of the rank; each then verifies all of its groups. */
const scrubOrder = { id: f.u64, devices: f.nullable(f.array(f.uuid)) };
const targetProgress = {
  target: f.u32,
  device: f.uuid,
  isDone: f.bool,
  objects: f.int,
  totalObjects: f.int,
  bytes: f.int,
  repaired: f.int,
  unverified: f.int,
};

export type GroupDamage = MessageOf<typeof groupDamage>;
export type ScrubOrder = MessageOf<typeof scrubOrder>;
export type ScrubProgress = MessageOf<typeof targetProgress>;

/** To an engine: has targets begin or continue an order. Without one, they pause theirs. */
export const SCRUB_POLL = defineRpc({
  ...SCRUB,
  name: 'SCRUB_POLL',
  index: 70,
  callers: 'servers',
  request: { pool: f.uuid, targets: f.array(f.u32), order: f.nullable(f.struct(scrubOrder)) },
  reply: { targets: f.array(f.struct(targetProgress)) },
});

/** To a target: which of these shards it has. */
export const SCRUB_HOLDS = defineRpc({
  ...SCRUB,
  name: 'SCRUB_HOLDS',
  index: 71,
  callers: 'servers',
  request: { pool: f.uuid, container: f.uuid, units: f.array(UNIT) },
  reply: { isHeld: f.array(f.bool) },
});

/** To any target: verifies a recorded group again. The leader repeats it until it is done. No damage: the entry ends. */
export const SCRUB_RECHECK = defineRpc({
  ...SCRUB,
  name: 'SCRUB_RECHECK',
  index: 72,
  callers: 'servers',
  request: { pool: f.uuid, known: GROUP_DAMAGE },
  reply: { isDone: f.bool, damage: f.nullable(GROUP_DAMAGE) },
});

export const SCRUB_REPORT_DAMAGE = defineServiceRpc({
  ...SCRUB,
  name: 'SCRUB_REPORT_DAMAGE',
  index: 73,
  callers: 'servers',
  request: { damage: GROUP_DAMAGE, isOfRebuild: f.bool },
  reply: {},
});

/** Adds to the counts of a device. */
export const SCRUB_REPORT_ERRORS = defineServiceRpc({
  ...SCRUB,
  name: 'SCRUB_REPORT_ERRORS',
  index: 74,
  callers: 'servers',
  request: newErrors,
  reply: {},
});

/** The containers that scheduled passes leave out. */
export const SCRUB_EXEMPT = defineServiceRpc({
  ...SCRUB,
  name: 'SCRUB_EXEMPT',
  index: 75,
  callers: 'servers',
  request: {},
  reply: { containers: f.array(f.uuid) },
});
