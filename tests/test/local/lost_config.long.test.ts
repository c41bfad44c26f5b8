import { rmSync } from 'node:fs';

import { TempSystem } from '../../src/index.js';

it('takes the targets from the storage when the configuration is lost', async () => {
  // No number of cores results in five.
  const { system } = await TempSystem.start({ targets: 5 });
  await system.stop();
  rmSync(system.folder.serverConfig(0));
  const again = await TempSystem.start({ dir: system.folder.dir, targetsByCores: true });
  expect(again.system.folder.readPlan()).toMatchObject([{ engines: [{ targets: 5 }] }]);
  await again.remove();
});
