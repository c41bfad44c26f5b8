export type { DcCont, DcContCreateOptions } from './container.js';
export { dcContDelAttrs, dcContGetAttrs, dcContListAttrs, dcContSetAttrs } from './attr.js';
export { dcContClose, dcContCreate, dcContDestroy, dcContFilter, dcContList, dcContOpen } from './lifecycle.js';
export { dcContGlobal2Local, dcContLocal2Global } from './global_handle.js';
export {
  dcContAggregate,
  dcContAllocFileOids,
  dcContAllocOids,
  dcContAbortRewrite,
  dcContBeginRewrite,
  dcContChangeHold,
  dcContCreateSnapshot,
  dcContDeleteAcl,
  dcContDestroySnapshot,
  dcContEndRewrite,
  dcContGetProps,
  dcContListNamedSnapshots,
  dcContListSnapshots,
  dcContQuery,
  dcContSetProps,
  dcContUpdateAcl,
  dcContUsage,
} from './metadata.js';
export { LAST_BACKUP_HOLD, type HoldChange } from '../types.js';
