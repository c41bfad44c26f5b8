// For the programs of this project only: not part of the public API.
export { LIFECYCLE_HEADER } from '../buckets/backlog.js';
export { FILE_CLASS_ATTRIBUTE, bucketFormat } from '../buckets/bucket_format.js';
export { checkBucketName } from '../buckets/buckets.js';
export { suspendedIn } from '../buckets/settings.js';
export { checkOrigin } from '../operations/cors.js';
export { Administration } from './administration.js';
export { handOverGrants } from './handover.js';
export { parseRulesFile, previewExpiry, type PreviewedKey } from './preview.js';
export { reinstate, type Reinstated } from './reinstate.js';
