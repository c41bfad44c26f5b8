// In a CommonJS chunk each use of an imported name is a search in a large object and two calls of getters, which V8 cannot leave out. Names
// that never change are therefore taken once, when the chunk is loaded.
import { dirname, join } from 'node:path';

const IMPORT = /\bimport\{([^}]*)\}from"(\.[^"]*\.js)"/g;
const EXPORT = /\bexport\{([^}]*)\}/g;
/** A name that gets a value, and whether that may be where it is declared. */
const ASSIGNED =
  /(var |,)?(?<![\w$.#])([\w$]+)(?:=(?![=>])|(\+\+|--|(?:[-+*/%&|^]|\*\*|<<|>>>?|&&|\|\||\?\?)=))|(?:\+\+|--)([\w$]+)(?![\w$.[])/g;

/**
 * `texts`: chunks that esbuild made as ES modules, without white space, by their paths. Returns for each its `text` without the imports of
 * such names, with all else at its place so that maps stay right, and a `prologue` that declares them.
 */
export function directImports(texts) {
  const fixed = new Map([...texts].map(([path, text]) => [path, fixedExports(text)]));
  const rewrite = (path, text) => {
    const passedOn = new Set(listed(text, EXPORT).map(([local]) => local));
    let prologue = '';
    const rest = text.replace(IMPORT, (statement, list, from) => {
      const names = fixed.get(join(dirname(path), from));
      if (!names) return statement;
      const isDirect = ([name, local]) => names.has(name) && !passedOn.has(local);
      const direct = pairsOf(list).filter(isDirect);
      const live = list.split(',').filter((item) => !isDirect(pairOf(item)));
      // also without a name: chunks run in the order of their imports
      prologue += `const{${direct.map((pair) => pair.join(':')).join()}}=require("${from}");`;
      return `import{${live.join().padEnd(list.length)}}from"${from}"`;
    });
    return { text: rest, prologue };
  };
  return new Map([...texts].map(([path, text]) => [path, rewrite(path, text)]));
}

/** What a chunk exports and gives a value once, where it declares it. That is all of our own: lint allows no `export let`. */
function fixedExports(text) {
  // modules that run late give their names values then
  if (text.includes('__esm(')) return new Set();
  const declared = new Set();
  const changed = new Set();
  for (const [, declares, assigned, operator, stepped] of text.matchAll(ASSIGNED)) {
    const name = assigned ?? stepped;
    (declares && !operator && !declared.has(name) ? declared : changed).add(name);
  }
  return new Set(listed(text, EXPORT).flatMap(([local, name]) => (changed.has(local) ? [] : [name])));
}

const listed = (text, statement) => [...text.matchAll(statement)].flatMap(([, list]) => pairsOf(list));
const pairsOf = (list) => (list === '' ? [] : list.split(',').map(pairOf));

/** Of `a as b` both names, of `a` that one twice. */
function pairOf(item) {
  const [first, second = first] = item.split(' as ');
  return [first, second];
}
