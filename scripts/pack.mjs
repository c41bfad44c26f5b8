// @ts-check
// npm run pack [-- --built] [-- --to DIR]: leaves the package for programs as release/daos-VERSION.tgz, with the addon for this platform.
// --built packs what is compiled already.
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { ROOT, checkNode, ensureBuilt, ensureInstalled, npm, step } from './lib/workspace.mjs';

/** What `package.json` of the repository says for those who install it, too. */
const SHARED = ['name', 'version', 'description', 'license', 'engines', 'type', 'main', 'types', 'exports', 'files'];
const PLATFORMS = { os: ['linux'] };

const { values: options } = parseArgs({ options: { built: { type: 'boolean' }, to: { type: 'string' } } });
checkNode();
if (!options.built) {
  await ensureInstalled();
  await ensureBuilt(['@daos/dfs']);
}
// It imports esbuild, which an empty clone has only now.
const { declareLibrary, makeLibrary } = await import('./lib/library.mjs');

const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const release = resolve(options.to ?? join(ROOT, 'release'));
const folder = join(release, 'package');
const tarball = join(release, `${manifest.name}-${manifest.version}.tgz`);
await step('Packing', async () => {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const shared = Object.fromEntries(SHARED.map((name) => [name, manifest[name]]));
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify({ ...shared, ...PLATFORMS }, null, 2)}\n`);
  cpSync(join(ROOT, 'LICENSE'), join(folder, 'LICENSE'));
  await declareLibrary();
  await makeLibrary({ target: join(folder, 'dist'), types: true });
  cpSync(join(ROOT, 'docs', 'getting-started', 'library.md'), join(folder, 'README.md'));
  await npm(['pack', folder, '--pack-destination', release, '--ignore-scripts']);
  rmSync(folder, { recursive: true, force: true });
});
process.stdout.write(`\n${relative(process.cwd(), tarball)}\nnpm install ${tarball}\n`);
