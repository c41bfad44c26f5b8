import { readFileSync } from 'node:fs';

import { UNITS } from '../src/carried_addon.js';

it('an addon that is compiled outside of the workspace is made of the same sources', () => {
  const description = readFileSync(new URL('../../binding.gyp', import.meta.url), 'utf8');
  expect(UNITS.map((name) => `src/cc/${name}.cc`)).toEqual(description.match(/src\/cc\/[\w/]+\.cc/g));
});
