// @ts-check
// npm run sdk [-- --to DIR]: the C SDK and the Python wheel, in release/sdk. --built takes what is built already; --sanitize makes the
// libraries for tests, with AddressSanitizer and UndefinedBehaviorSanitizer, and with warnings as errors.
import { relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { CACHED_PLACES, makeArtifacts } from './lib/artifacts.mjs';
import { step } from './lib/workspace.mjs';

const { values: options } = parseArgs({ options: { built: { type: 'boolean' }, to: { type: 'string' }, sanitize: { type: 'boolean' } } });
const prefix = resolve(options.to ?? CACHED_PLACES.sdk);
const isDefault = Object.keys(options).length === 0;
// Python cannot load libraries that need a sanitizer, so those get no wheel.
await makeArtifacts(options.sanitize ? [] : ['sdk', 'wheel'], isDefault ? {} : { built: options.built, sdk: prefix });
if (options.sanitize) await step('Making sdk', async () => (await import('./lib/sdk.mjs')).makeSdk(prefix, options));
process.stdout.write(`\n${relative(process.cwd(), prefix)}\n`);
