// @ts-check
// The command of the nx targets in packaging/project.json: makes the one artifact that its argument names.
import { ARTIFACTS, CACHED_PLACES } from './lib/artifacts.mjs';
import { fail } from './lib/workspace.mjs';

const make = ARTIFACTS[process.argv[2] ?? ''] ?? fail(`name one of these artifacts: ${Object.keys(ARTIFACTS).join(', ')}`);
await make(CACHED_PLACES);
