// The layer table: which packages each package may import. The linter (lint_rules.mjs) enforces it on every import.
// A service has two halves: `dc` runs in clients and must be installable without a server, `ds` runs in engines.

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const BASE = ['gurt'];
const L1 = [...BASE, 'common', 'native', 'proto'];
const L2 = [...L1, 'cart', 'drpc', 'vea', 'bio'];
const L3 = [...L2, 'vos', 'placement', 'rdb'];
const L4 = [...L3, 'rsvc', 'engine'];
const SERVICES = ['security', 'mgmt', 'pool', 'container', 'dtx', 'object', 'rebuild'];
const halves = (half) => SERVICES.map((service) => `${service}/${half}`);
const RPC = halves('rpc');
const DC = [...L2, 'placement', ...RPC, ...halves('dc')];
const DS_INTERNAL = ['pool', 'container', 'dtx', 'object'].map((service) => `${service}/internal`);
const DS = [...L4, ...RPC, ...halves('dc'), ...halves('ds'), ...DS_INTERNAL];
const CLIENT = [...DC, 'client', 'dfs', 'control', 's3', 'archive'];

/** Folder -> names after `@daos/` that its sources may import. Only tests, which this does not bind, import `simulation`. */
export const MAY_IMPORT = {
  'packages/gurt': [],
  'packages/common': BASE,
  'packages/native': BASE,
  'packages/proto': BASE,
  'packages/cart': L1,
  'packages/drpc': L1,
  'packages/vea': L1,
  'packages/bio': [...L1, 'vea'],
  'packages/vos': L2,
  'packages/placement': L2,
  'packages/rdb': L2,
  'packages/rsvc': L3,
  'packages/engine': L3,
  ...Object.fromEntries(
    SERVICES.flatMap((service) => [
      [`packages/${service}/src/dc`, DC],
      [`packages/${service}/src/ds`, DS],
      [`packages/${service}/src`, [...L2, ...RPC]],
    ]),
  ),
  'packages/client': DC,
  'packages/simulation': ['gurt', 'common'],
  'packages/dfs': [...L2, 'client'],
  'packages/s3': ['gurt', 'common', 'native', 'client', 'dfs'],
  'packages/control': L2,
  'packages/archive': ['gurt', 'common', 'cart', 'client', 'dfs', 'control', 's3'],
  'apps/agent': [...DC, 'client', 'control'],
  'apps/console': ['gurt', 'proto', 'control'],
  'apps/dmg': [...CLIENT, 'console-app'],
  'apps/daos': CLIENT,
  'apps/bench': [...CLIENT, 'rdb', 'vos', 'local-app', 'metrics-app'],
  'apps/cart': [...L1, 'cart', 'client', 'control'],
  'apps/dfuse': ['gurt', 'common', 'native', 'client', 'dfs'],
  'apps/s3': ['gurt', 'common', 'client', 'control', 's3', 'console-app'],
  'apps/csi': [...L1, 'client', 'dfs', 'control', 'archive'],
  'apps/ddb': ['gurt', 'common', 'native', 'vea', 'bio', 'vos', 'rdb'],
  'apps/local': [...CLIENT, 'console-app'],
  'apps/metrics': ['gurt', 'common', 'drpc'],
  'apps/server': [...DC, 'control', 'rdb'],
  'bindings/c': ['gurt', 'common', 'native', 'client', 'dfs', 'control', 'archive'],
  'apps/engine': [...L4, ...RPC, ...halves('ds')],
};

/** All names that can follow `@daos/` in an import. */
export const IMPORTABLE = [
  ...L4,
  ...SERVICES.flatMap((s) => [`${s}/rpc`, `${s}/dc`, `${s}/ds`]),
  ...DS_INTERNAL,
  'client',
  'dfs',
  'control',
  's3',
  'archive',
  'simulation',
];

/** Throws when a package or program has no row, or a row has no folder. */
export function checkLayerTable(root) {
  const folders = ['packages', 'apps', 'bindings'].flatMap((top) => readdirSync(join(root, top)).map((name) => `${top}/${name}`));
  const present = folders.filter((folder) => existsSync(join(root, folder, 'package.json')));
  const listed = Object.keys(MAY_IMPORT).map((row) => row.split('/', 2).join('/'));
  const wrong = [...present.filter((folder) => !listed.includes(folder)), ...listed.filter((folder) => !present.includes(folder))];
  if (wrong.length > 0) throw new Error(`scripts/layers.mjs and the folders differ: ${wrong.join(', ')}`);
}
