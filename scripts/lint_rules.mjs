// Our own rules for oxlint: layers, import cycles, the size of directories, and access to RPCs.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, relative, resolve } from 'node:path';

import { IMPORTABLE, MAY_IMPORT, checkLayerTable } from './layers.mjs';

const ROOT = dirname(import.meta.dirname);
checkLayerTable(ROOT);

/** Imports and re-exports of other files of the package that remain at run time. */
const RUNTIME_IMPORT = /^(?:import|export)(?! type\b)\b[^;]*?from '(\.[^']+)'/gm;

const sourceOf = (from, specifier) => resolve(dirname(from), specifier.replace(/\.js$/, '.ts'));

/** File -> files that it imports. A circle is looked for once per import, so each file is read once. */
const known = new Map();
function importsOf(file) {
  if (!known.has(file)) {
    const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
    known.set(
      file,
      [...text.matchAll(RUNTIME_IMPORT)].map(([, specifier]) => sourceOf(file, specifier)),
    );
  }
  return known.get(file);
}

/** Files on a shortest way from `from` to `to`; undefined when there is none. */
function wayBetween(from, to) {
  const before = new Map([[from, undefined]]);
  for (const file of before.keys()) {
    if (file === to) {
      const way = [];
      for (let at = file; at; at = before.get(at)) way.unshift(basename(at));
      return way;
    }
    for (const next of importsOf(file)) if (!before.has(next)) before.set(next, file);
  }
  return undefined;
}

const noImportCircle = {
  meta: {
    type: 'problem',
    schema: [],
    messages: { circle: 'These files import one another: {{ way }}. Move what they share to a file of its own.' },
  },
  create({ filename, report }) {
    const check = (node) => {
      if (!node.source?.value.startsWith('.') || node.importKind === 'type' || node.exportKind === 'type') return;
      const way = wayBetween(sourceOf(filename, node.source.value), filename);
      if (way) report({ node, messageId: 'circle', data: { way: [basename(filename), ...way].join(' -> ') } });
    };
    return { ImportDeclaration: check, ExportNamedDeclaration: check, ExportAllDeclaration: check };
  },
};

const maxFiles = {
  meta: {
    type: 'suggestion',
    schema: [{ type: 'integer' }],
    messages: { many: '{{ folder }} has {{ count }} files: give those that belong together a folder.' },
  },
  create({ filename, options: [max], report }) {
    const folder = dirname(filename);
    const files = readdirSync(folder)
      .filter((name) => name.endsWith('.ts'))
      .sort();
    // one warning per folder
    if (files.length <= max || files[0] !== basename(filename)) return {};
    return { Program: (node) => report({ node, messageId: 'many', data: { folder, count: files.length } }) };
  },
};

/** The most specific row of the layer table comes first. */
const ROWS = Object.keys(MAY_IMPORT).sort((a, b) => b.length - a.length);

/** @type {(row: string, specifier: string) => string | undefined} */
function layerViolation(row, specifier) {
  if (row.endsWith('/src/dc') && /(^|\/)ds(\/|$)/.test(specifier)) return 'A client half (dc) may not import a server half (ds).';
  const own = row.split('/')[1];
  const forbidden = IMPORTABLE.find(
    (name) => `${specifier}/`.startsWith(`@daos/${name}/`) && !MAY_IMPORT[row].includes(name) && name.split('/')[0] !== own,
  );
  return forbidden && `${row} may not import @daos/${forbidden}: see the layer table in scripts/layers.mjs.`;
}

const layers = {
  meta: { type: 'problem', schema: [] },
  create({ filename, report }) {
    const path = relative(ROOT, filename);
    const row = ROWS.find((directory) => path.startsWith(directory.includes('/src') ? `${directory}/` : `${directory}/src/`));
    if (!row) return {};
    const check = (node) => {
      const message = node.source && layerViolation(row, node.source.value);
      if (message) report({ node, message });
    };
    return { ImportDeclaration: check, ExportNamedDeclaration: check, ExportAllDeclaration: check };
  },
};

/** An RPC that does not say who may call it would be open to everybody. */
const rpcCallers = {
  meta: { type: 'problem', schema: [] },
  create: ({ report }) => ({
    'CallExpression[callee.name=/^define(OneWay|Service)?Rpc$/] > ObjectExpression:not(:has(> Property[key.name="callers"]))': (node) =>
      report({ node, message: "Say who may call the RPC: `callers: 'servers'` or `callers: 'anyone'`." }),
  }),
};

export default {
  meta: { name: 'daos' },
  rules: { layers, 'rpc-callers': rpcCallers, 'no-import-circle': noImportCircle, 'max-files': maxFiles },
};
