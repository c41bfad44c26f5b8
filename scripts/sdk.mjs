// @ts-check
// npm run sdk [-- --to DIR]: the C SDK and the Python wheel, in release/sdk. --built takes what is built already; --sanitize makes the
// libraries for tests, with AddressSanitizer and UndefinedBehaviorSanitizer, and with warnings as errors.
import { symlinkSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { makeWheel } from './lib/wheel.mjs';
import { ROOT, checkNode, ensureBuilt, ensureInstalled, fail, step } from './lib/workspace.mjs';

const { values: options } = parseArgs({ options: { built: { type: 'boolean' }, to: { type: 'string' }, sanitize: { type: 'boolean' } } });
checkNode();
if (!options.built) {
  await ensureInstalled();
  await ensureBuilt(['@daos/c-bindings']);
}
// It loads the bundler, which has just been installed.
const { makeSdk, removeSdk } = await import('./lib/sdk.mjs');

const prefix = resolve(options.to ?? join(ROOT, 'release/sdk'));
const cflags = options.sanitize ? ['-g', '-fsanitize=address,undefined', '-fno-sanitize-recover', '-Werror'] : ['-O2', '-g'];
removeSdk(prefix);
await step('Making the SDK', () =>
  makeSdk(prefix, { cflags }).catch((error) => fail(`cannot build the SDK, which needs a C compiler: ${error.message}`)),
);
// Applications run with a PATH of their own, under mpiexec for example.
symlinkSync(process.execPath, join(prefix, 'lib/daos/bridge/node'));
// Python cannot load libraries that need a sanitizer.
if (!options.sanitize) await step('Making the Python wheel', () => makeWheel(prefix, 'lib64', join(prefix, 'python')));
process.stdout.write(`\n${relative(process.cwd(), prefix)}\n`);
