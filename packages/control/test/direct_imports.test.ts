type DirectImports = (texts: Map<string, string>) => Map<string, { text: string; prologue: string }>;

const script = new URL('../../scripts/direct_imports.mjs', import.meta.url).href;
const { directImports } = (await import(script)) as { directImports: DirectImports };

function importer(library: string, user: string) {
  const texts = new Map([
    ['/bundle/library.js', library],
    ['/bundle/modules/user.js', user],
  ]);
  const { text = '', prologue = '' } = directImports(texts).get('/bundle/modules/user.js') ?? {};
  // maps of sources count columns
  expect(text).toHaveLength(user.length);
  return { prologue, imported: /import\{([^}]*)\}/.exec(text)?.[1]?.trim() };
}

describe('a chunk of a bundle', () => {
  it('takes constants and functions of another one once', () => {
    const library = 'var A=1,B=class{};function f(x){return x==A}export{A,B,f as g};';
    expect(importer(library, 'import{A,B as C,g}from"../library.js";g(A,C);')).toEqual({
      prologue: 'const{A:A,B:C,g:g}=require("../library.js");',
      imported: '',
    });
  });

  it.each(['n=2', 'f(),n=2', 'n++', '--n', 'n+=1', 'n??=1', 'n>>>=1'])('goes on looking at a name that changes by %s', (change) => {
    const library = `var A=1,n=0;function f(){${change}}export{A,n};`;
    expect(importer(library, 'import{A,n}from"../library.js";')).toEqual({
      prologue: 'const{A:A}=require("../library.js");',
      imported: 'n',
    });
  });

  it('goes on looking at what it passes on, and at all of modules that run late', () => {
    expect(importer('var A=1;export{A};', 'import{A}from"../library.js";export{A as B};').imported).toBe('A');
    expect(importer('var A,init=__esm(()=>{f(),A=1});export{A};', 'import{A}from"../library.js";').imported).toBe('A');
  });
});
