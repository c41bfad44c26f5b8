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
