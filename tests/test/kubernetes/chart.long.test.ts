import { existsSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { InstalledRelease } from '../../src/index.js';
import type { Image } from '../../src/kubernetes/container.js';
import { chartScenario, describeOnNode } from './chart_scenario.js';

describeOnNode('the Helm chart', () => {
  let release: InstalledRelease | undefined;

  // Building the image takes minutes (`npm run test:image`), so this host's system directories and a release stand in for it.
  chartScenario(async ({ directory }): Promise<Image> => {
    release = await InstalledRelease.make();
    const root = join(directory, 'root');
    mkdirSync(join(root, 'etc'), { recursive: true });
    writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/:\ndaos:x:10001:10001::/var/lib/daos:\n');
    writeFileSync(join(root, 'etc/group'), 'root:x:0:\ndaos:x:10001:\n');
    writeFileSync(join(root, 'etc/nsswitch.conf'), 'hosts: files\n');
    const system = ['/usr', '/bin', '/lib', '/lib64'].filter((path) => existsSync(path));
    const mounts = [
      ...system.map((path) => ({ source: realpathSync(path), destination: path })),
      { source: join(release.root, 'usr'), destination: '/opt/daos' },
      { source: process.execPath, destination: '/opt/node' },
    ];
    return {
      root,
      env: ['PATH=/opt/daos/bin:/usr/bin:/bin', 'DAOS_NODE=/opt/node'],
      mounts: mounts.map((one) => ({ ...one, readOnly: true })),
    };
  });

  afterAll(() => release?.remove());
});
