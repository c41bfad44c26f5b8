import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { WORKSPACE } from '../../src/commands.js';

interface Manifest {
  readonly name: string;
  readonly dependencies?: object;
  readonly devDependencies?: object;
}

const PROJECTS = [
  'tests',
  'bindings/c',
  ...['packages', 'apps'].flatMap((top) => readdirSync(join(WORKSPACE, top)).map((name) => `${top}/${name}`)),
];

// nx derives the build order, the cache keys and the affected projects from the manifests.
it.each(PROJECTS)('%s declares every workspace package that it imports', (project) => {
  const root = join(WORKSPACE, project);
  const { name, dependencies, devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Manifest;
  const declared = [name, ...Object.keys({ ...dependencies, ...devDependencies })];
  const imported = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((path) => /^(src|test|bench)\/.*\.ts$/.test(path))
    .flatMap((path) => [...readFileSync(join(root, path), 'utf8').matchAll(/^(?:import|export|\}) .*from '(@daos\/[\w-]+)/gm)])
    .map(([, imported = '']) => imported);
  expect([...new Set(imported)].filter((each) => !declared.includes(each))).toEqual([]);
});
