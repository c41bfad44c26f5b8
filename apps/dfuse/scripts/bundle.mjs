import { fileURLToPath } from 'node:url';

import { bundleProgram } from '../../../packages/control/scripts/bundle_program.mjs';

await bundleProgram(fileURLToPath(new URL('..', import.meta.url)), { isQuick: true });
