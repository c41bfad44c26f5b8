// npm run bench: the cost table. Arguments go to cost_perf; `npm run bench -- --help` lists them.
import { checkNode, ensureBuilt, ensureInstalled } from './lib/workspace.mjs';

checkNode();
await ensureInstalled();
await ensureBuilt();
await import('../apps/bench/bin/cost_perf.mjs');
