// @ts-check
// The nx target `build` of the root project: bundles the client library, so that `import ... from 'daos'` works in the checkout.
import { makeLibrary } from './lib/library.mjs';

await makeLibrary();
