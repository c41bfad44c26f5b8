// For the packages of this project only: not part of the public API.
export { dsContCheckDrain } from './drain/check.js';
export { untilAborted } from './background.js';
export { openOrCreate } from './open_or_create.js';
export { waitAtMost } from './quota/wait_at_most.js';
export { dsContAggregationGap, dsContHealth, dsContOnRewrite, dsContSnapshots } from './target.js';
export { rewriteRefusal } from './snapshot/rewrite.js';
export { generationRefusal } from './snapshot/generation.js';
export { SCRUB_HOOKS, dsContIsUndoing, dsContViews } from './scrub_hooks.js';
