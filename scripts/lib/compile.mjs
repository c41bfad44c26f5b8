// Makes the JavaScript of all packages: esbuild takes the types out of each file by itself, in a second or two for everything. `tsc -b`
// checks the types and writes declarations, which takes a minute and is needed for `npm run lint` and for packages only.
import { existsSync, readdirSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const SOURCE = /(?<!\.d)\.ts$/;
/** Times are set a little less exactly than they are told. */
const SAME_MS = 1;
/** In `dist` of a package: when any of its files was compiled last. */
export const STAMP = '.compiled';

/**
 * Compiles what has changed and removes what has no source any more. A file is done when it has the time of its source: one that was being
 * written when the build was interrupted has not. Ends the process when a source cannot be read as TypeScript; esbuild has said where.
 */
export async function compile(root) {
  const changed = packagesIn(root).flatMap((folder) => changedIn(root, folder));
  if (changed.length === 0) return;
  const { build } = await import('esbuild');
  await build({
    absWorkingDir: root,
    outdir: root,
    entryPoints: changed.map(({ source, made }) => ({ in: source, out: made.replace(/\.js$/, '') })),
    platform: 'node',
    target: 'node20',
    sourcemap: true,
    sourcesContent: false,
    tsconfigRaw: { compilerOptions: { target: 'ES2023', verbatimModuleSyntax: true } },
    logLevel: 'error',
  }).catch(() => process.exit(1));
  for (const { made, sourceMs } of changed) utimesSync(join(root, made), sourceMs / 1000, sourceMs / 1000);
  const now = new Date();
  for (const folder of new Set(changed.map(({ folder }) => folder))) {
    const stamp = join(root, folder, 'dist', STAMP);
    if (existsSync(stamp)) utimesSync(stamp, now, now);
    else writeFileSync(stamp, '');
  }
}

function packagesIn(root) {
  return [...['packages', 'apps'].flatMap((group) => readdirSync(join(root, group)).map((name) => join(group, name))), 'tests'];
}

function changedIn(root, folder) {
  return ['src', 'test', 'bench'].flatMap((part) => {
    const sources = new Set(filesIn(join(root, folder, part)).filter((name) => SOURCE.test(name)));
    const dist = join(folder, 'dist', part);
    for (const name of filesIn(join(root, dist))) {
      const made = /^(.*?)(\.js|\.js\.map|\.d\.ts|\.d\.ts\.map)$/.exec(name);
      if (made && !sources.has(`${made[1]}.ts`)) rmSync(join(root, dist, name));
    }
    return [...sources]
      .map((name) => {
        const source = join(folder, part, name);
        return { folder, source, sourceMs: timeOf(join(root, source)), made: join(dist, name.replace(SOURCE, '.js')) };
      })
      .filter(({ made, sourceMs }) => Math.abs(timeOf(join(root, made)) - sourceMs) > SAME_MS);
  });
}

function filesIn(folder) {
  return existsSync(folder) ? readdirSync(folder, { recursive: true }) : [];
}

function timeOf(file) {
  return statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}
