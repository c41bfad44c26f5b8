import type { Remote } from '../table.js';
import { CONTAINER, PROPERTY, SECURITY, TRANSACTION } from './container.js';
import { DFS_ADMINISTRATION, DFS_ENTRY, DFS_LISTING, DFS_MOUNT } from './dfs.js';
import { DFS_SYS } from './dfs_sys.js';
import { DUNS } from './duns.js';
import { ARRAY, KV, LAYOUT, OBJECT } from './object.js';
import { POOL } from './pool.js';
import { SYSTEM } from './system.js';
import { TASK } from './tasks.js';

const BY_HEADER: Readonly<Record<string, Readonly<Record<string, Remote>>>> = {
  'daos_mgmt.h': SYSTEM,
  'daos_pool.h': POOL,
  'daos_cont.h': CONTAINER,
  'daos_api.h': TRANSACTION,
  'daos_security.h': SECURITY,
  'daos_prop.h': PROPERTY,
  'daos_obj.h': OBJECT,
  'daos/object.h': LAYOUT,
  'daos_kv.h': KV,
  'daos_array.h': ARRAY,
  'daos_task.h': TASK,
  'daos_fs.h': { ...DFS_MOUNT, ...DFS_ENTRY, ...DFS_LISTING, ...DFS_ADMINISTRATION },
  'daos_fs_sys.h': DFS_SYS,
  'daos_uns.h': DUNS,
};

/** All functions that the bridge implements. The index is the opcode: libraries and bridge are built and installed together. */
export const REMOTE = Object.entries(BY_HEADER).flatMap(([header, rows]) =>
  Object.entries(rows).map(([name, row]) => ({ header, name, ...row })),
);

/** Programs call these names, which a macro replaces with the name plus `2`. Both are exported. */
export const RENAMED = ['daos_pool_connect', 'daos_cont_create', 'daos_cont_open', 'daos_cont_destroy', 'daos_obj_generate_oid'];
