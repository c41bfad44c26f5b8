import type { Types } from '../table.js';
import { DAOS_API, DAOS_EVENT } from './daos_api.js';
import { DAOS_ARRAY } from './daos_array.js';
import { DAOS_CONT } from './daos_cont.js';
import { DAOS_ERRNO } from './daos_errno.js';
import { DAOS_FS, DAOS_FS_SYS } from './daos_fs.js';
import { DAOS_KV } from './daos_kv.js';
import { DAOS_MGMT } from './daos_mgmt.js';
import { DAOS_OBJ, DAOS_OBJ_LAYOUT } from './daos_obj.js';
import { DAOS_OBJ_CLASS } from './daos_obj_class.js';
import { DAOS_POOL } from './daos_pool.js';
import { DAOS_PROP } from './daos_prop.js';
import { DAOS_SECURITY } from './daos_security.js';
import { DAOS_TASK, DAOS_TSE } from './daos_task.js';
import { DAOS_TYPES } from './daos_types.js';
import { DAOS_UNS } from './daos_uns.js';
import { DAOS_VERSION } from './daos_version.js';
import { GURT_COMMON, GURT_DEBUG, GURT_DLOG, GURT_HASH, GURT_LIST, GURT_TYPES } from './gurt.js';

/** The constants and types of each public header. Their values and layouts are those of DAOS 2.8. */
export const TYPES: Readonly<Record<string, Types>> = {
  'daos/object.h': DAOS_OBJ_LAYOUT,
  'daos/tse.h': DAOS_TSE,
  'daos_api.h': DAOS_API,
  'daos_array.h': DAOS_ARRAY,
  'daos_cont.h': DAOS_CONT,
  'daos_errno.h': DAOS_ERRNO,
  'daos_event.h': DAOS_EVENT,
  'daos_fs.h': DAOS_FS,
  'daos_fs_sys.h': DAOS_FS_SYS,
  'daos_kv.h': DAOS_KV,
  'daos_mgmt.h': DAOS_MGMT,
  'daos_obj.h': DAOS_OBJ,
  'daos_obj_class.h': DAOS_OBJ_CLASS,
  'daos_pool.h': DAOS_POOL,
  'daos_prop.h': DAOS_PROP,
  'daos_security.h': DAOS_SECURITY,
  'daos_task.h': DAOS_TASK,
  'daos_types.h': DAOS_TYPES,
  'daos_uns.h': DAOS_UNS,
  'daos_version.h': DAOS_VERSION,
  'gurt/common.h': GURT_COMMON,
  'gurt/debug.h': GURT_DEBUG,
  'gurt/dlog.h': GURT_DLOG,
  'gurt/hash.h': GURT_HASH,
  'gurt/list.h': GURT_LIST,
  'gurt/types.h': GURT_TYPES,
};
