export { canRead, type KeyInfo } from './annotation.js';
export { KEY_BYTES_MAX } from './key.js';
export { Keyspace, type OpenKey } from './keyspace.js';
export type { ListRequest, ListResult } from './listing.js';
export type { User } from '../rules/access.js';
export { exposureOfCopy, type Condition, type Exposure } from './publish.js';
export type { Part, Upload } from './upload_records.js';
