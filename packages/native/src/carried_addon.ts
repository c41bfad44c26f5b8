import { spawnSync } from 'node:child_process';
import { existsSync, renameSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { errorMessage } from '@daos/gurt';

/** Both as in `binding.gyp`. */
export const UNITS = ['bindings', 'checksum/crc', 'checksum/digest_kernels', 'erasure/galois_kernel', 'fabric/fabric'];
const COMPILER_OPTIONS = [
  ...['-std=gnu++17', '-O3', '-fPIC', '-shared', '-s', '-pthread'],
  ...['-DNAPI_VERSION=8', '-DNODE_ADDON_API_CPP_EXCEPTIONS', '-DNODE_API_SWALLOW_UNTHROWABLE_EXCEPTIONS'],
  ...['-DNODE_GYP_MODULE_NAME=daos_native', '-DBUILDING_NODE_EXTENSION'],
];

/** A machine that cannot build it is not asked again by the same process. */
let failure: Error | undefined;

/**
 * Loads the addon from the folder `native` beside the bundle: as it was delivered or, where that does not fit, as this machine's
 * compiler makes it, once.
 */
export function loadAddon(): unknown {
  if (failure) throw failure;
  const own = fileURLToPath(new URL('native', import.meta.url));
  // An npm package cannot hold symbolic links, so its programs share one directory.
  const folder = existsSync(own) ? own : join(own, '../../native');
  const machine = `${process.platform}-${process.arch}`;
  const delivered = join(folder, `${machine}.node`);
  const built = join(folder, `${machine}-built.node`);
  const load = createRequire(import.meta.url);
  let reason: unknown = `no prebuilt addon for ${machine}`;
  for (const path of [delivered, built]) {
    if (!existsSync(path)) continue;
    try {
      return load(path);
    } catch (error) {
      reason = error;
    }
  }
  const why = errorMessage(reason);
  // Only the npm packages carry the sources.
  if (!existsSync(join(folder, 'src'))) {
    throw (failure = new Error(`the native addon does not load (${why}): build the release on this distribution with "npm run release"`));
  }
  process.stderr.write(`daos: the prebuilt native addon cannot be used (${why}); building it from source (first run only)\n`);
  compile(folder, built, why);
  return load(built);
}

function compile(folder: string, target: string, why: string): void {
  const compiler = process.env['CXX'] ?? 'g++';
  const sources = join(folder, 'src');
  const files = UNITS.map((name) => join(sources, `${name}.cc`));
  // Others may be at it, too.
  const draft = `${target}.${process.pid}`;
  const args = [...COMPILER_OPTIONS, `-I${join(folder, 'include')}`, ...files, '-o', draft];
  const { error, status, stderr } = spawnSync(compiler, args, { encoding: 'utf8' });
  if (!error && status === 0) return renameSync(draft, target);
  rmSync(draft, { force: true });
  const how = error ? `${compiler} cannot be run: ${error.message}; on Debian or Ubuntu, apt-get install g++` : stderr.slice(-2000);
  failure = new Error(`the native addon does not load (${why}) and could not be built in ${folder}: ${how}`, { cause: error });
  throw failure;
}
