// npm run bench: the counts, then the cost table. With arguments it runs only cost_perf; `npm run bench -- --help` lists them.
import { checkNode, ensureBuilt, ensureInstalled } from './lib/workspace.mjs';

checkNode();
await ensureInstalled();
await ensureBuilt();
if (process.argv.length === 2) await import('../apps/bench/bin/count_perf.mjs');
if (!process.exitCode) await import('../apps/bench/bin/cost_perf.mjs');
