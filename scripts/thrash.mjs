// @ts-check
// npm run thrash: installs, builds, and runs the thrasher. See tests/src/thrash/README.md.
import { checkNode, ensureArtifacts, ensureBuilt, ensureInstalled } from './lib/workspace.mjs';

checkNode();
await ensureInstalled();
await ensureBuilt();
await ensureArtifacts(['sdk', 'wheel']);
await import(new URL('../tests/dist/src/thrash/main.js', import.meta.url).href);
