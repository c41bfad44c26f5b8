// npm run release [-- --built] [-- --to DIR]: what machines run and nothing else, for this platform: Debian packages, and archives with
// and without Node.js. --built takes what is built already, --no-node leaves out the variants with Node.js, --quick makes Debian packages only
// (where there is dpkg), which are larger, and leaves out the C SDK and the Python wheel.
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { ROOT, checkNode, ensureBuilt, ensureInstalled, fail, run, step } from './lib/workspace.mjs';

const { values: options } = parseArgs({
  options: { built: { type: 'boolean' }, to: { type: 'string' }, 'no-node': { type: 'boolean' }, quick: { type: 'boolean' } },
});
checkNode();
if (!options['no-node']) checkNodeAlone();
if (!options.built) {
  await ensureInstalled();
  await ensureBuilt();
}
// These load what is compiled.
const { PACKAGES } = await import('./lib/release/contents.mjs');
const { makeTree } = await import('./lib/release/tree.mjs');
const { makeSdkTrees, makeSdkWheel } = await import('./lib/release/sdk.mjs');
const { hasDpkg, makeDeb } = await import('./lib/release/deb.mjs');

const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const release = resolve(options.to ?? join(ROOT, 'release'));
const work = join(release, 'work');
const top = `daos-${version}-${process.platform}-${process.arch}`;
const made = [];

rmSync(work, { recursive: true, force: true });
mkdirSync(work, { recursive: true });
try {
  for (const definition of PACKAGES) {
    await step(`Making ${definition.name}`, async () => {
      await makeTree(join(work, definition.name), definition, version);
      pack(definition);
    });
  }
  if (!options.quick) await step('Making the C SDK', async () => (await makeSdkTrees(work, version)).forEach(pack));
  if (!options.quick) await step('Making the Python wheel', async () => made.push(await makeSdkWheel(work, release)));
  if (!options.quick || !hasDpkg()) await step('Packing the archive', () => archive(`${top}.tar.gz`));
  if (!options['no-node']) await step('Packing Node.js', packNode);
} finally {
  rmSync(work, { recursive: true, force: true });
}
process.stdout.write(`\n${made.map((file) => relative(process.cwd(), file)).join('\n')}\n`);

/** Makes the Debian package of a tree that is laid out, and adds the tree to the archive's. */
function pack(definition) {
  const root = join(work, definition.name);
  if (hasDpkg()) made.push(makeDeb(root, definition, version, release, options));
  cpSync(root, join(work, top), { recursive: true, verbatimSymlinks: true });
}

/** Files without their folders: unpacked over a root folder, it leaves the permissions of what is there. */
async function archive(name) {
  const file = join(release, name);
  const list = `find "$1" ! -type d -print0 | tar --null --files-from=- --owner=0 --group=0 --numeric-owner -czf "$2"`;
  await run('sh', ['-c', `cd "$0" && ${list}`, work, top, file], { what: 'tar' });
  made.push(file);
}

/** Node.js of some distributions is spread over many libraries. */
function checkNodeAlone() {
  const isSpread = Object.entries(process.config.variables).some(([name, value]) => name.startsWith('node_shared') && value === true);
  if (isSpread) fail('this Node.js needs libraries of this machine: run this with one of nodejs.org, or leave it out with --no-node');
}

/** Puts this Node.js beside the programs, which prefer it: one more Debian package, and an archive with everything. */
async function packNode() {
  const root = join(work, 'daos-node');
  const target = join(root, 'usr/lib/daos/node');
  mkdirSync(join(target, 'bin'), { recursive: true });
  cpSync(process.execPath, join(target, 'bin/node'));
  const prefix = join(dirname(process.execPath), '..');
  const licence = ['LICENSE', 'share/doc/nodejs/LICENSE'].map((path) => join(prefix, path)).find(existsSync);
  if (licence) cpSync(licence, join(target, 'LICENSE'));
  pack({ name: 'daos-node', summary: `Node.js ${process.versions.node} for the programs of DAOS` });
  if (!options.quick) await archive(`${top}-with-node.tar.gz`);
}
