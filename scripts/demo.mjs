// npm run demo -- DIR: copies DIR into a new system, kills every process, restarts, copies it out and compares.
import { checkNode, ensureBuilt, ensureInstalled } from './lib/workspace.mjs';

checkNode();
await ensureInstalled();
await ensureBuilt();
process.argv.splice(2, 0, 'demo');
await import('../apps/local/bin/daos_local.mjs');
