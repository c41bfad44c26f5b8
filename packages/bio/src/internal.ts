// For the packages of this project only: not part of the public API.
export { BlobStore, type DeviceSpace } from './kdev/blob_store.js';
export { kdevCheckContent, kdevFormat, type DeviceOwner } from './kdev/format.js';
export { CLUSTER_BYTES, RawDevice, eraseLabelsCommand, withDevice, type DeviceLabel } from './kdev/raw_device.js';
export { contentOf, type DeviceContent } from './kdev/signature.js';
export { smdRecover } from './smd/recover.js';
export { StaleDataError } from './stale_data.js';
