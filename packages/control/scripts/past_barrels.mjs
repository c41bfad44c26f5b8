// esbuild cannot split what a package's index passes on: a file that takes one name of it gets all modules that anybody takes a name of.
// This plugin lets every import of ours name the module that has the thing itself, so that a tool reads what it uses.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const PACKAGES = fileURLToPath(new URL('../..', import.meta.url));
const OWN_FILE = /\/(packages|apps)\/[^/]+\/dist\/src\/.*\.js$/;
const NAMED_IMPORT = /^import \{([^}]*)\} from "([^"]+)";/gm;
const RE_EXPORT = /^export (?:\{([^}]*)\}|\*(?: as (\w+))?) from "([^"]+)";/gm;
/** In place of a name: the module itself, as `export * as NAME` passes it on. */
const WHOLE = '*';

/** `kept`: packages that stay outside of the bundle. `change`: what else is to be done to the text of a module of ours. */
export function pastBarrels({ kept = [], change = (text) => text } = {}) {
  const passed = new Map();
  const textOf = (file) => readFileSync(file, 'utf8');

  /** What a module passes on: name -> `{ file, name }`, and the modules of which it passes on everything. */
  const passedOn = (file) => {
    if (!passed.has(file)) {
      const found = { names: new Map(), all: [] };
      passed.set(file, found);
      for (const [, names, whole, specifier] of textOf(file).matchAll(RE_EXPORT)) {
        const target = fileOf(specifier, file, kept);
        if (target === undefined) continue;
        if (whole !== undefined) found.names.set(whole, { file: target, name: WHOLE });
        else if (names === undefined) found.all.push(target);
        else for (const { name, as } of namesIn(names)) found.names.set(as, { file: target, name });
      }
    }
    return passed.get(file);
  };

  /** The module that has `name` itself. */
  const originOf = (file, name) => {
    const { names, all } = passedOn(file);
    const next = names.get(name);
    if (next?.name === WHOLE) return next;
    if (next) return originOf(next.file, next.name);
    if (all.length === 0 || declares(textOf(file), name)) return { file, name };
    const origins = all.map((target) => originOf(target, name)).filter((origin) => declares(textOf(origin.file), origin.name));
    return origins[0] ?? { file, name };
  };

  /** `word`: `import` or `export`. */
  const direct = (word, whole, names, specifier, from) => {
    const file = fileOf(specifier, from, kept);
    if (file === undefined || names === undefined) return whole;
    return namesIn(names)
      .map(({ name, as }) => {
        const origin = originOf(file, name);
        const what = origin.name === WHOLE ? `* as ${as}` : `{ ${origin.name} as ${as} }`;
        return `${word} ${what} from ${JSON.stringify(origin.file)};`;
      })
      .join(' ');
  };

  return {
    name: 'past-barrels',
    setup(esbuild) {
      esbuild.onLoad({ filter: OWN_FILE }, ({ path }) => ({
        contents: change(textOf(path), path)
          .replace(NAMED_IMPORT, (whole, names, specifier) => direct('import', whole, names, specifier, path))
          .replace(RE_EXPORT, (whole, names, _as, specifier) => direct('export', whole, names, specifier, path)),
        loader: 'js',
      }));
    },
  };
}

function namesIn(list) {
  return list
    .split(',')
    .map((part) => part.trim().split(/\s+as\s+/))
    .filter(([name]) => name !== '')
    .map(([name, as = name]) => ({ name, as }));
}

function declares(text, name) {
  return new RegExp(`^export (?:async )?(?:const|let|var|function\\*?|class) ${name.replaceAll('$', '\\$')}\\b`, 'm').test(text);
}

/** undefined for what is not ours. */
export function fileOf(specifier, from, kept) {
  if (specifier.startsWith('.')) return join(dirname(from), specifier);
  const [, name, path = ''] = /^@daos\/([^/]+)(\/.*)?$/.exec(specifier) ?? [];
  if (name === undefined || kept.includes(specifier)) return undefined;
  const manifest = join(PACKAGES, name, 'package.json');
  if (!existsSync(manifest)) return undefined;
  const target = JSON.parse(readFileSync(manifest, 'utf8')).exports[`.${path}`];
  return target?.default && join(PACKAGES, name, target.default);
}
