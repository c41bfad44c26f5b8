import type { PoolInfo, PoolTargetInfo, PoolTierInfo } from '@daos/client';
import { DaosError, PoolConnectFlag, PoolProp, poolConnectFlagsValid, uuidToBytes } from '@daos/common';

import type { POOL } from '../../api/functions/pool.js';
import type { Handlers } from '../../api/table.js';
import { DAOS_POOL } from '../../api/types/daos_pool.js';
import type { Region } from '../../wire/frame.js';
import { entriesOf, propBytes, propertyName } from '../../wire/properties.js';
import { StructView, structBytes } from '../../wire/struct.js';
import { ATTRIBUTE_HANDLERS } from './attributes.js';

const { structs } = DAOS_POOL;
const [ENGINES_ENABLED, ENGINES_DISABLED, ENGINES_DEAD] = [4n, 8n, 16n];
const REBUILD_STATES = { busy: 0, idle: 1, done: 2 } as const;
const TARGET_STATES: readonly PoolTargetInfo['state'][] = ['unknown', 'down_out', 'down', 'up', 'up_in', 'new', 'drain'];

export const POOL_HANDLERS: Handlers<typeof POOL> = {
  async daos_pool_connect2({ pool: name, sys, flags, poh, info }, { session }) {
    if (!poolConnectFlagsValid(flags)) throw new DaosError('INVAL', 'specify exactly one of DAOS_PC_RO, DAOS_PC_RW and DAOS_PC_EX');
    const mode = flags === PoolConnectFlag.RO ? 'ro' : flags === PoolConnectFlag.RW ? 'rw' : 'ex';
    const pool = await (await session.registry.system(sys || undefined)).poolConnect(name, { mode });
    if (!info.isNull) writeInfo(info, await closedOnFailure(pool, pool.query()));
    poh.set(pool);
  },

  daos_pool_disconnect: ({ poh }, { session }) => session.close(poh),
  daos_pool_local2global: ({ poh, glob }) => glob(poh.toGlobal()),
  daos_pool_global2local: async ({ glob, poh }, { session }) => poh.set((await session.registry.currentSystem()).poolFromGlobal(glob)),

  async daos_pool_query({ poh, ranks, info, props }) {
    if (ranks.isNull && info.isNull && props.result.isNull) throw new DaosError('INVAL', 'the query has no output');
    const found = await poh.query();
    const bits = info.isNull ? 0n : new StructView(structs.daos_pool_info_t, info.bytes).bigint('pi_bits');
    if (!props.result.isNull) {
      const types = props.types.length > 0 ? props.types : Object.values(PoolProp);
      props.result.write(propBytes(entriesOf(types, await poh.getProps(props.types.map(propertyName)))));
    }
    ranks.write(Buffer.from(Uint32Array.from(ranksOf(found, bits) ?? []).buffer));
    if (!info.isNull) writeInfo(info, found);
  },

  async daos_pool_query_target({ poh, target, rank, info }) {
    const { state, scm, nvme } = await poh.queryTarget(rank, target);
    const space = structBytes(structs['struct daos_space'], {
      s_total: [scm.totalBytes, nvme.totalBytes],
      s_free: [scm.freeBytes, nvme.freeBytes],
    });
    info.write(structBytes(structs.daos_target_info_t, { ta_state: TARGET_STATES.indexOf(state), ta_space: space }));
  },

  async daos_pool_list_cont({ poh, ncont, cbuf }) {
    const found = await poh.contList();
    ncont.set(found.length);
    const layout = structs['struct daos_pool_cont_info'];
    cbuf.write(Buffer.concat(found.map(({ uuid, label }) => structBytes(layout, { pci_uuid: uuidToBytes(uuid), pci_label: label }))));
  },

  daos_pool_list_attr: ATTRIBUTE_HANDLERS.list,
  daos_pool_get_attr: ATTRIBUTE_HANDLERS.get,
  daos_pool_set_attr: ATTRIBUTE_HANDLERS.set,
  daos_pool_del_attr: ATTRIBUTE_HANDLERS.remove,
};

/** A call that fails returns no handle, so it must leave none open. */
export async function closedOnFailure<T>(handle: { close(): Promise<void> }, step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (error) {
    await handle.close().catch(() => undefined);
    throw error;
  }
}

function ranksOf({ enabledRanks, disabledRanks, deadRanks }: PoolInfo, bits: bigint): readonly number[] | undefined {
  if (bits & ENGINES_ENABLED) return enabledRanks;
  return (bits & (ENGINES_DISABLED | ENGINES_DEAD)) === ENGINES_DEAD ? deadRanks : disabledRanks;
}

/** Fills all fields, whichever `pi_bits` asks for. */
function writeInfo(region: Region, info: PoolInfo): void {
  const tiers = (field: Exclude<keyof PoolTierInfo, 'mediaType'>): number[] =>
    ['scm', 'nvme'].map((media) => Math.floor(info.tiers.find(({ mediaType }) => mediaType === media)?.[field] ?? 0));
  new StructView(structs.daos_pool_info_t, region.bytes).set({
    pi_uuid: uuidToBytes(info.uuid),
    pi_ntargets: info.targetCount,
    pi_nnodes: new Set([...info.enabledRanks, ...(info.disabledRanks ?? [])]).size,
    pi_ndisabled: info.disabledTargetCount,
    pi_map_ver: info.mapVersion,
    pi_leader: info.leaderRank,
    pi_space: structBytes(structs['struct daos_pool_space'], {
      ps_space: structBytes(structs['struct daos_space'], { s_total: tiers('totalBytes'), s_free: tiers('freeBytes') }),
      ps_free_min: tiers('minBytes'),
      ps_free_max: tiers('maxBytes'),
      ps_free_mean: tiers('meanBytes'),
      ps_ntargets: info.activeTargetCount,
    }),
    pi_rebuild_st: structBytes(structs['struct daos_rebuild_status'], {
      rs_seconds: info.rebuild && Math.floor(info.rebuild.seconds),
      rs_errno: info.rebuild?.errorStatus,
      rs_state: REBUILD_STATES[info.rebuildState],
      rs_flags: Number(info.isDegraded),
      rs_toberb_obj_nr: info.rebuild?.found,
      rs_obj_nr: info.rebuild?.objects,
      rs_rec_nr: info.rebuild?.records,
      rs_size: info.rebuild?.bytes,
    }),
  });
  region.commit();
}
