// @ts-check
// npm run release [-- --built] [-- --to DIR]: what machines run and nothing else, for this platform: Debian packages, and archives with
// and without Node.js. --built takes what is built already, --no-node leaves out the variants with Node.js, --quick makes Debian packages only
// (where there is dpkg), which are larger, and leaves out the C SDK and the Python wheel. Node.js is downloaded once, into DAOS_DOWNLOADS.
import { readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';

import { makeArtifacts } from './lib/artifacts.mjs';
import { rootManifest } from './lib/workspace.mjs';

const { values: options } = parseArgs({
  options: { built: { type: 'boolean' }, to: { type: 'string' }, 'no-node': { type: 'boolean' }, quick: { type: 'boolean' } },
});
const names = ['programs', ...(options.quick ? [] : ['sdk', 'wheel']), 'packages', ...(options['no-node'] ? [] : ['node-packages'])];
const directory = await makeArtifacts(names, options);
const files = readdirSync(directory).filter((name) => /\.(deb|whl|tar\.gz)$/.test(name) && name.includes(rootManifest().version));
process.stdout.write(`\n${files.map((name) => relative(process.cwd(), join(directory, name))).join('\n')}\n`);
