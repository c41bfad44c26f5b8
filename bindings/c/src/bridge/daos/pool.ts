import type { ContainerCounters, ContainerFilter, PoolInfo, PoolTargetInfo, PoolTierInfo } from '@daos/client';
import {
  CONTAINER_LABEL_NOT_SET,
  DaosError,
  PoolConnectFlag,
  PoolProp,
  aclPermissions,
  poolConnectFlagsValid,
  uuidToBytes,
} from '@daos/common';

import type { POOL } from '../../api/functions/pool.js';
import type { Arguments, Handlers } from '../../api/table.js';
import { DAOS_POOL } from '../../api/types/daos_pool.js';
import { DAOS_PROP } from '../../api/types/daos_prop.js';
import { DAOS_TYPES } from '../../api/types/daos_types.js';
import type { Region } from '../../wire/frame.js';
import { entriesOf, propBytes, propertyName } from '../../wire/properties.js';
import { StructView, structBytes } from '../../wire/struct.js';
import { rankBytes } from '../../wire/values.js';
import { ATTRIBUTE_HANDLERS } from './attributes.js';
import { returnPermissions } from './permissions.js';

const { structs } = DAOS_POOL;
/** Without our own, which `daos_prop.h` has no names for. */
const DAOS_PROPERTIES = Object.values(PoolProp).filter((type) => type <= DAOS_PROP.constants.DAOS_PROP_PO_NUM);
const [ENGINES_ENABLED, ENGINES_DISABLED, ENGINES_DEAD] = [4n, 8n, 16n];
const REBUILD_STATES = { busy: 0, idle: 1, done: 2 } as const;
const TARGET_STATES: readonly PoolTargetInfo['state'][] = ['unknown', 'down_out', 'down', 'up', 'up_in', 'new', 'drain'];
const FILTER_MATCHES = ['all', 'any'] as const;
const FILTER_KEYS = ['openTime', 'modifyTime', 'snapshotCount', 'handleCount'] as const;
const FILTER_RELATIONS = ['==', '!=', '<', '<=', '>', '>='] as const;

export const POOL_HANDLERS: Handlers<typeof POOL> = {
  async daos_pool_connect2({ pool: name, sys, flags, poh, info }, { session }) {
    if (!poolConnectFlagsValid(flags)) throw new DaosError('INVAL', 'specify exactly one of DAOS_PC_RO, DAOS_PC_RW and DAOS_PC_EX');
    const mode = flags === PoolConnectFlag.RO ? 'ro' : flags === PoolConnectFlag.RW ? 'rw' : 'ex';
    const pool = await (await session.registry.system(sys)).poolConnect(name, { mode });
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
      const types = props.types.length > 0 ? props.types : DAOS_PROPERTIES;
      props.result.write(propBytes(entriesOf(types, await poh.getProps(props.types.map(propertyName)))));
    }
    ranks.write(rankBytes(ranksOf(found, bits) ?? []));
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
    if (cbuf.capacity > 0) cbuf.write(Buffer.concat(found.map(identityBytes)));
  },

  async daos_pool_filter_cont({ poh, filter, ncont, cbuf }) {
    const found = await poh.contFilter(filterOf(filter));
    ncont.set(found.length);
    if (cbuf.capacity === 0) return;
    const layout = structs['struct daos_pool_cont_info2'];
    cbuf.write(Buffer.concat(found.map((each) => structBytes(layout, { pci_id: identityBytes(each), pci_cinfo: countersBytes(each) }))));
  },

  daos_pool_get_perms: (args) => returnPermissions(args, PoolProp, aclPermissions),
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

/** A `daos_cont_info_t`. */
export function countersBytes(counters: ContainerCounters): Buffer {
  return structBytes(DAOS_TYPES.structs.daos_cont_info_t, {
    ci_uuid: uuidToBytes(counters.uuid),
    ci_lsnapshot: counters.latestSnapshot,
    ci_nhandles: counters.handleCount,
    ci_nsnapshots: counters.snapshotCount,
    ci_md_otime: counters.openTime,
    ci_md_mtime: counters.closeModifyTime,
  });
}

function identityBytes({ uuid, label = CONTAINER_LABEL_NOT_SET }: Pick<ContainerCounters, 'uuid' | 'label'>): Buffer {
  return structBytes(structs['struct daos_pool_cont_info'], { pci_uuid: uuidToBytes(uuid), pci_label: label });
}

function filterOf({ combination, parts }: Arguments<typeof POOL.daos_pool_filter_cont.parameters>['filter']): ContainerFilter {
  const chosen = <T>(choices: readonly T[], index: number): T => {
    const choice = choices[index];
    if (choice === undefined) throw new DaosError('INVAL', `${index} is not a PCF constant of its kind`);
    return choice;
  };
  const conditions = parts.map(({ bytes }) => {
    const part = new StructView(structs['struct daos_pool_cont_filter_part'], bytes);
    const [key, is] = [chosen(FILTER_KEYS, part.number('pcfp_key')), chosen(FILTER_RELATIONS, part.number('pcfp_func'))];
    return { key, is, value: part.bigint('pcfp_val64') };
  });
  return { match: chosen(FILTER_MATCHES, combination), conditions };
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
