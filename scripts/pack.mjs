// @ts-check
// npm run pack [-- --built] [-- --to DIR]: the two npm packages, with the addon for this platform. --built packs what is compiled already.
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';

import { makeArtifacts } from './lib/artifacts.mjs';
import { rootManifest } from './lib/workspace.mjs';

const { values: options } = parseArgs({ options: { built: { type: 'boolean' }, to: { type: 'string' } } });
const directory = await makeArtifacts(['client-package', 'programs', 'local-package'], options);
const [client = '', local = ''] = ['daos', 'daos-local'].map((name) => join(directory, `${name}-${rootManifest().version}.tgz`));
process.stdout.write(`\n${relative(process.cwd(), client)}\nnpm install ${client}\n`);
process.stdout.write(`\n${relative(process.cwd(), local)}\nnpx --package ${local} daos_local start\n`);
