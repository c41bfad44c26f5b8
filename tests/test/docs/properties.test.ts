import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import { CONTAINER_PROPERTIES, POOL_PROPERTIES } from '@daos/common';

import { WORKSPACE } from '../../src/index.js';

/** The text under a second-level heading of the reference of properties. */
async function section(heading: string): Promise<string> {
  const page = await readFile(join(WORKSPACE, 'docs/reference/properties.md'), 'utf8');
  return page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
}

describe.each([
  ['Pool properties', POOL_PROPERTIES],
  ['Container properties', CONTAINER_PROPERTIES],
] as const)('the reference section "%s"', (heading, table) => {
  const names = table.properties.map(({ name }) => name);

  it('names every property', async () => {
    const text = await section(heading);
    expect(names.filter((name) => !text.includes(`\`${name}\``))).toEqual([]);
  });

  it('has table rows only for properties that exist', async () => {
    const rows = [...(await section(heading)).matchAll(/^\| `(\w+)`/gm)].map(([, name = '']) => name);
    expect(rows.length).toBeGreaterThan(10);
    expect(rows.filter((name) => !names.includes(name))).toEqual([]);
  });
});
