// @ts-check
// npm run build
import { checkNode, ensureBuilt, ensureInstalled } from './lib/workspace.mjs';

checkNode();
await ensureInstalled();
await ensureBuilt();
