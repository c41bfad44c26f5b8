// For the programs of this project only: not part of the public API.
export { checkBucketName } from '../buckets/buckets.js';
export { suspendedIn } from '../buckets/settings.js';
export { checkOrigin } from '../operations/cors.js';
export { Administration } from './administration.js';
export { handOverGrants } from './handover.js';
export { parseRulesFile, previewExpiry, type PreviewedKey } from './preview.js';
export { reinstate, type Reinstated } from './reinstate.js';
