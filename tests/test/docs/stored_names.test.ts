import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { MAP_FLAG_LEVELS } from '@daos/pool/internal';

import { WORKSPACE } from '../../src/index.js';

const read = (path: string): string => readFileSync(join(WORKSPACE, path), 'utf8');
const matches = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, name = '']) => name);

function sources(project: string): string {
  const files = readdirSync(join(WORKSPACE, project, 'src'), { recursive: true, encoding: 'utf8' });
  return files.flatMap((file) => (file.endsWith('.ts') ? read(join(project, 'src', file)) : [])).join('\n');
}

/** The records of replicas, the keys of pool services, the flags of pool maps, the kinds of rows in shards, and the internal attributes of the system database. */
function storedNames(): Set<string> {
  return new Set([
    ...['pool', 'container', 'rebuild'].flatMap((name) => matches(sources(`packages/${name}`), /rdbStringKey\('(.+?)'\)/g)),
    ...matches(sources('packages/rdb'), /KEY_\w+ = Buffer\.from\('(.+?)'\)/g),
    ...Object.keys(MAP_FLAG_LEVELS),
    ...matches(read('packages/vos/src/layout/spaces.ts'), /\b([A-Z][A-Z_]*): (?:0x)?[\da-f]+\b/g),
    ...matches(sources('apps/server'), /'(mgmt\.[\w.]+)'/g),
  ]);
}

it('each stored name that 0.7.0 lacks has a feature level, or is declared safe to ignore', () => {
  const earlier = read('tests/frozen/stored_names_f63dc609.txt').split(/\s+/).filter(Boolean);
  const rows = read('docs/reference/versions.md').matchAll(/^\| [^|]+ \| (`[^|]+`) \| (\d+|Any) \|/gm);
  const declared = new Map([...rows].flatMap(([, names = '', level]) => matches(names, /`(.+?)`/g).map((name) => [name, level] as const)));
  const added = [...storedNames()].filter((name) => !earlier.includes(name));
  expect([...declared.keys()].sort()).toEqual(added.sort());
  for (const [flag, level] of Object.entries(MAP_FLAG_LEVELS)) if (added.includes(flag)) expect(declared.get(flag)).toBe(String(level));
});
