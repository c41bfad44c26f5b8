// npm start: installs and builds what is missing, then runs a DAOS system in the foreground.
import { checkNode, ensureBuilt, ensureInstalled } from './lib/workspace.mjs';

checkNode();
await ensureInstalled();
await ensureBuilt();
process.argv.splice(2, 0, 'start');
await import('../apps/local/bin/daos_local.mjs');
