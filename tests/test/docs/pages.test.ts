import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

import { WORKSPACE } from '../../src/index.js';

const NOT_OURS = new Set(['node_modules', 'dist', 'build', 'release', 'coverage']);

function* markdownFiles(directory: string): Generator<string> {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory() && !entry.name.startsWith('.') && !NOT_OURS.has(entry.name)) yield* markdownFiles(path);
    else if (entry.name.endsWith('.md')) yield relative(WORKSPACE, path);
  }
}

const PAGES = [...markdownFiles(WORKSPACE)];

const read = (page: string): string => readFileSync(join(WORKSPACE, page), 'utf8');
const withoutCodeBlocks = (page: string): string => read(page).replace(/^ *```[\s\S]*?^ *```/gm, '');

/** The anchors that GitHub derives from the headings of a page. */
function anchorsOf(page: string): string[] {
  return [...withoutCodeBlocks(page).matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );
}

/** The relative links of a page, with paths from the root of the workspace. */
function linksOf(page: string): { path: string; anchor: string | undefined }[] {
  const prose = withoutCodeBlocks(page).replace(/`[^`\n]*`/g, '');
  return [...prose.matchAll(/\]\((?![a-z]+:)([^)#]*)(?:#([^)]*))?\)/g)].map(([, path = '', anchor]) => ({
    path: path === '' ? page : join(dirname(page), path),
    anchor,
  }));
}

/** The titles of the tests in a source file that are not skipped: the first argument of `it(`, `itLong(`, `it.each(...)(` and the like. */
function titlesOf(source: string): string[] {
  const calls = source.matchAll(/^ *(?:(?:it|test)(?!\.(?:skip|todo))[\w.]*(?:\(.*\))?|\]\))\(\s*(['"`])(.+?)\1,/gm);
  return [...calls].map(([, , title = '']) => title);
}

describe('the Markdown pages', () => {
  it('are all found', () => {
    expect(PAGES.length).toBeGreaterThan(30);
    expect(PAGES.flatMap(linksOf).length).toBeGreaterThan(50);
  });

  it('link only to files and headings that exist', () => {
    const broken = PAGES.flatMap((page) =>
      linksOf(page)
        .filter(({ path, anchor }) => !existsSync(join(WORKSPACE, path)) || (anchor !== undefined && !anchorsOf(path).includes(anchor)))
        .map((link) => ({ page, ...link })),
    );
    expect(broken).toEqual([]);
  });

  it('of the manual are all listed in its index', () => {
    const listed = new Set(['docs/README.md', ...linksOf('docs/README.md').map(({ path }) => path)]);
    expect(PAGES.filter((page) => page.startsWith('docs/') && !listed.has(page))).toEqual([]);
  });

  it('of the manual name only source files that exist', () => {
    const manual = PAGES.filter((page) => page.startsWith('docs/'));
    const paths = manual.flatMap((page) => read(page).match(/(?<=`)(?:packages|apps|bindings|tests)\/[\w/.-]+\.ts(?=`)/g) ?? []);
    expect(paths.filter((path) => !existsSync(join(WORKSPACE, path)))).toEqual([]);
  });

  it('never run a program of this project with npx, which would look its name up in the npm registry', () => {
    const calls = PAGES.flatMap((page) =>
      (read(page).match(/\bnpx (?!--package \.\/|(?:jest|nx|tsc|oxlint|oxfmt)\b)[\w@-]+/g) ?? []).map((call) => `${page}: ${call}`),
    );
    expect(calls).toEqual([]);
  });
});

describe('the guarantees', () => {
  const PAGE = 'docs/concepts/guarantees.md';
  const sections = read(PAGE).split(/^### /m).slice(1);
  const testsOf = (text: string) => [...text.matchAll(/^- Test: \[(.+)\]\((.+\.test\.ts)\)$/gm)];

  it('are numbered in order, are at most 40, and each name a test', () => {
    expect(sections.map((text) => parseInt(text))).toEqual(sections.map((_, i) => i + 1));
    expect(sections.length).toBeGreaterThan(0);
    expect(sections.length).toBeLessThanOrEqual(40);
    expect(sections.filter((text) => testsOf(text).length === 0)).toEqual([]);
    expect(testsOf(read(PAGE))).toHaveLength(read(PAGE).split('.test.ts').length - 1);
  });

  it('name only tests that exist', () => {
    const missing = testsOf(read(PAGE)).filter(([, name = '', path = '']) => {
      const titles = titlesOf(read(join(dirname(PAGE), path)));
      return !titles.some((title) => (name.endsWith('…') ? title.startsWith(name.slice(0, -1)) : title === name));
    });
    expect(missing.map(([line]) => line)).toEqual([]);
  });
});

it('each step of the tour of the code names a file, and a function or class that it exports', () => {
  const steps = read('CODE_TOUR.md').match(/^\| \d+ \|.*/gm) ?? [];
  const wrong = steps.filter((step) => {
    const [, path, name] = /\]\((\S+\.ts)\) \| `(\w+)`/.exec(step) ?? [];
    return !path || !new RegExp(`^export (async )?(function\\*?|class) ${name}\\b`, 'm').test(read(path));
  });
  expect([steps.length > 0, wrong]).toEqual([true, []]);
});
