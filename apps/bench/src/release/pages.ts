import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { headline } from './headline.js';
import type { Results } from './results.js';
import { performanceBlocks } from './tables.js';

const END = '<!-- end -->';

/** The pages of a checkout, with each block between `<!-- release_perf: NAME -->` and `<!-- end -->` replaced. Throws if one is missing. */
export function renderPages(checkout: string, results: Results): { path: string; text: string }[] {
  const pages = {
    'docs/operations/performance.md': performanceBlocks(results),
    'README.md': { headline: headline(results, 'en') },
    'README.zh-CN.md': { headline: headline(results, 'zh') },
  };
  return Object.entries(pages).map(([page, blocks]) => {
    const path = join(checkout, page);
    let text = readFileSync(path, 'utf8');
    for (const [name, block] of Object.entries(blocks)) {
      const begin = `<!-- release_perf: ${name} -->`;
      const from = text.indexOf(begin);
      const to = text.indexOf('<!--', from + 1);
      if (from < 0 || to < 0 || !text.startsWith(END, to)) throw new Error(`${path} lacks the lines ${begin} and ${END}; restore them`);
      text = `${text.slice(0, from)}${begin}\n\n${block}\n\n${text.slice(to)}`;
    }
    return { path, text };
  });
}
