import type { SystemInfo } from '@daos/client';
import { DaosError, uuidToBytes } from '@daos/common';

import type { SYSTEM } from '../../api/functions/system.js';
import type { Handlers } from '../../api/table.js';
import { DAOS_TYPES } from '../../api/types/daos_types.js';
import { WIRE } from '../../api/types/wire.js';
import { structBytes } from '../../wire/struct.js';
import { rankBytes, stringBytes } from '../../wire/values.js';

const POOL = WIRE.structs['struct daos_wire_pool'];
const INFO = DAOS_TYPES.structs['struct daos_sys_info'];
const RANK_URI = DAOS_TYPES.structs['struct daos_rank_uri'];
const DEBUG_PARAMETERS = ['failLoc', 'failValue', 'failNum'] as const;
const ALL_RANKS = 0xffff_ffff;

export const SYSTEM_HANDLERS: Handlers<typeof SYSTEM> = {
  daos_mgmt_get_sys_info: async ({ sys, info }, { session }) => info.write(infoBytes((await session.registry.system(sys)).systemInfo())),

  async daos_mgmt_list_pools({ sys, npools, pools }, { session }) {
    const found = await (await session.registry.system(sys)).poolList();
    npools.set(found.length);
    if (pools.isNull) return;
    if (found.length * POOL.size > pools.capacity) throw new DaosError('OVERFLOW', `there are ${found.length} pools`);
    const records = found.map(({ uuid, label, serviceRanks }) =>
      structBytes(POOL, { uuid: uuidToBytes(uuid), label, rank_count: serviceRanks.length, ranks: rankBytes(serviceRanks) }),
    );
    pools.write(Buffer.concat(records));
  },

  async daos_debug_set_params({ sys, rank, key, value, extra }, { session }) {
    const parameter = DEBUG_PARAMETERS[key];
    if (!parameter) throw new DaosError('INVAL', `${key} is not a DMG_KEY_FAIL parameter`);
    await (await session.registry.system(sys)).debugSetParams(parameter, value, { extra, ...(rank !== ALL_RANKS && { rank }) });
  },

  daos_debug_add_mark: async ({ mark }, { session }) => (await session.registry.currentSystem()).debugAddMark(mark),

  async dc_mgmt_srv_version({ major, minor, patch }, { session }) {
    const numbers = (await session.registry.currentSystem()).systemInfo().serverVersion.split('.');
    [major, minor, patch].forEach((cell, i) => cell.set(Number.parseInt(numbers[i] ?? '0', 10)));
  },
};

/** The structure, and then what it points to. Its pointers are offsets, which lib/daos/system.c relocates. */
function infoBytes({ name, provider, agentPath, rankUris, accessPointRanks }: SystemInfo): Buffer {
  const accessPoints = rankBytes(accessPointRanks);
  const accessPointsAt = INFO.size + rankUris.length * RANK_URI.size;
  let end = accessPointsAt + accessPoints.length;
  const ranks = rankUris.map(({ rank, uri }) => {
    const at = end;
    end += Buffer.byteLength(uri) + 1;
    return structBytes(RANK_URI, { dru_rank: rank, dru_uri: at });
  });
  const info = structBytes(INFO, {
    dsi_system_name: name,
    dsi_fabric_provider: provider,
    dsi_agent_path: agentPath,
    dsi_nr_ranks: ranks.length,
    dsi_ranks: INFO.size,
    dsi_nr_ms_ranks: accessPointRanks.length,
    dsi_ms_ranks: accessPointsAt,
  });
  return Buffer.concat([info, ...ranks, accessPoints, stringBytes(rankUris.map(({ uri }) => uri))]);
}
