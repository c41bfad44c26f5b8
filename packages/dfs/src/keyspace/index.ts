export { canRead, canRemove, type KeyInfo } from './annotation.js';
export { KEY_BYTES_MAX } from './key.js';
export { INLINE_BYTES_MAX, Keyspace, collect, type OpenKey } from './keyspace.js';
export type { ListRequest, ListResult } from './listing.js';
export type { User } from '../rules/access.js';
export { exposureOfAll, exposureOfCopy, type Exposure } from './exposure.js';
export type { Condition } from './publish.js';
export type { Part, Upload } from './upload_records.js';
