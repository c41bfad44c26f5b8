// @ts-check
// npm runs this when it installs the repository from a git URL: builds the client library with its types, and nothing else.
import { makeLibrary } from './lib/library.mjs';
import { checkNode, ensureBuilt } from './lib/workspace.mjs';

checkNode();
await ensureBuilt(['@daos/dfs']);
await makeLibrary({ types: true });
