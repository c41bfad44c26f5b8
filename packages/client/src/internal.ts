// For the packages of this project only: not part of the public API.
export { LAST_BACKUP_HOLD } from '@daos/container/dc';
export type { ChangedObject } from '@daos/object/dc';
export { ARRAY_AKEY } from './array/array_cells.js';
export { fetchLinkedAcross, readSmallArrays } from './array/small_arrays.js';
export {
  abortRewrite,
  beginRewrite,
  changeHold,
  checkChangeLog,
  endRewrite,
  isArrayAkey,
  lifeAt,
  listChanges,
} from './container/history.js';
export { daosInitAs } from './daos.js';
export { orAsLocalOwner } from './local_owner.js';
export { withNamedOid } from './names.js';
export { uuidOfCopy } from './pool.js';
export { settleRewrite } from './deprecated.js';
