import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import { WORKSPACE } from '../../src/index.js';

/** Texts in the same order as in the file, whatever language stands around them. */
function matches(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, match = '']) => match);
}

interface Page {
  /** Code blocks without their comments, which are translated. */
  readonly blocks: readonly string[];
  /** Items of each list, by heading: the commands and names that each item mentions. */
  readonly lists: readonly (readonly (readonly string[])[])[];
  readonly links: readonly string[];
}

async function pageOf(name: string): Promise<Page> {
  const text = await readFile(join(WORKSPACE, name), 'utf8');
  const prose = text.replace(/```[\s\S]*?```/g, '');
  return {
    blocks: matches(text, /```(\w+\n[\s\S]*?)```/g).map((block) => block.replace(/ +#.*$/gm, '')),
    lists: prose
      .split(/^## /m)
      .slice(1)
      .map((section) => matches(`${section}\n\n`, /^- ([\s\S]*?)(?=\n- |\n\n)/gm).map((item) => matches(item, /`([^`]+)`/g).sort()))
      .filter((items) => items.length > 0),
    links: matches(prose, /\]\((?!README)([^)]+)\)/g),
  };
}

describe('the English and the Chinese README', () => {
  let english: Page;
  let chinese: Page;
  beforeAll(async () => {
    [english, chinese] = await Promise.all([pageOf('README.md'), pageOf('README.zh-CN.md')]);
  });

  it('list the same features, limits and unsupported commands', () => {
    expect(english.lists).toHaveLength(2);
    expect(chinese.lists).toEqual(english.lists);
  });

  it('have the same commands and the same program', () => {
    expect(english.blocks).toHaveLength(4);
    expect(chinese.blocks).toEqual(english.blocks);
  });

  it('lead to the same pages', () => {
    expect(english.links).toContain('docs/getting-started/quickstart.md');
    expect(chinese.links).toEqual(english.links);
  });
});
