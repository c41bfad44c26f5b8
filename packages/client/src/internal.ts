// For the packages of this project only: not part of the public API.
export type { ChangedObject } from '@daos/object/dc';
export { ARRAY_AKEY } from './array/array_cells.js';
export {
  abortRewrite,
  beginRewrite,
  checkChangeLog,
  endRewrite,
  isArrayAkey,
  lifeAt,
  listChanges,
  settleRewrite,
} from './container/history.js';
export { withNamedOid } from './names.js';
