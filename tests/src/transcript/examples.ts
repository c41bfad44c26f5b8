import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { WORKSPACE } from '../commands.js';

/** A line of a shell block of the manual, without its comment. */
export interface Example {
  readonly page: string;
  readonly heading: string;
  /** Equal for the lines of one block of a page. */
  readonly block: number;
  readonly text: string;
}

/** The examples of the README, of `docs/` and of the programs' own pages. */
export function manualExamples(): Example[] {
  const docs = readdirSync(join(WORKSPACE, 'docs'), { recursive: true, encoding: 'utf8' }).map((path) => `docs/${path}`);
  const apps = readdirSync(join(WORKSPACE, 'apps')).map((app) => `apps/${app}/README.md`);
  return ['README.md', ...docs, ...apps]
    .filter((page) => page.endsWith('.md') && existsSync(join(WORKSPACE, page)))
    .flatMap((page) => examplesIn(page, readFileSync(join(WORKSPACE, page), 'utf8')));
}

export function examplesIn(page: string, markdown: string): Example[] {
  let heading = '';
  return [...markdown.matchAll(/^#+ (.*)|^ *```(\w*)\n([^]*?)^ *```/gm)].flatMap(([, title, language = '', code = ''], block) => {
    heading = title ?? heading;
    if (!/^(sh|bash|shell|console)$/.test(language)) return [];
    const lines = code.split(/(?<!\\)\n/).flatMap((line) => line.replace(/(^|\s)# .*/, '').trim() || []);
    return lines.map((text) => ({ page, heading, block, text }));
  });
}
