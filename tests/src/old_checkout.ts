import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { CI_CACHE, WORKSPACE, outsideNx } from './commands.js';

/** Release 0.7.0, the only one whose engines run beside those of this tree. */
export const PREVIOUS_RELEASE = 'f63dc609';
const CACHE = join(CI_CACHE, 'commits');

/**
 * The directory of a checkout of `commit` whose server, engine and agent are built. It is made from the history once for each commit,
 * recipe and Node.js, and then kept; tests must not change it. `isBundled`: the programs of that commit run from bundles.
 */
export async function oldCheckout(commit: string, { isBundled }: { isBundled: boolean }): Promise<string> {
  const hasMessages = spawnSync('git', ['-C', WORKSPACE, 'cat-file', '-e', `${commit}:packages/proto/src/gen`]).status === 0;
  // Its own build would spend minutes on checking types.
  const recipe = `git -C "$0" archive ${commit} | tar -x
    npm ci --ignore-scripts --prefer-offline --loglevel=error
    node packages/native/scripts/build.mjs${hasMessages ? '' : '; node packages/proto/scripts/generate.mjs'}
    for project in packages/* apps/server apps/engine apps/agent; do (cd "$project"; node "$0/scripts/build_package.mjs"); done
    ${isBundled ? 'for app in server engine agent; do (cd "apps/$app"; node ../../scripts/build_package.mjs --bundle); done' : ''}`;
  const key = createHash('sha256').update([recipe, process.version, process.arch].join('\n')).digest('hex');
  const directory = join(CACHE, `${commit}-${key.slice(0, 12)}`);
  if (existsSync(directory)) return directory;

  await mkdir(CACHE, { recursive: true });
  const partial = await mkdtemp(`${directory}.partial-`);
  try {
    const child = spawn('sh', ['-ec', recipe, WORKSPACE], { cwd: partial, stdio: ['ignore', 'ignore', 'inherit'], env: outsideNx() });
    const [status] = (await once(child, 'close')) as [number | null];
    if (status !== 0) throw new Error(`commit ${commit} could not be built: see the output above; the clone needs its history`);
    await rename(partial, directory);
  } catch (error) {
    // Another run may have finished the same build first.
    if (!existsSync(directory)) throw error;
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
  return directory;
}
