import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';

import { isInstalled, mountObstacle } from '../../../src/mounts.js';
import { Cluster } from './cluster.js';

const canRun = process.getuid?.() === 0 && !mountObstacle() && ['nft', 'ip', 'fsfreeze', 'mkfs.ext4'].every(isInstalled);

(canRun ? describe : describe.skip)('a running server whose IP address changes', () => {
  let cluster: Cluster;
  beforeAll(() => (cluster = new Cluster()).start(), 400_000);
  afterAll(() => cluster.remove(false));

  const prints = (pattern: RegExp, ...args: string[]) => until(async () => pattern.test(await cluster.dmg(...args).catch(String)), 1000);

  it.each([
    ['the leader of the management service', 'storage1', '10.77.0.101'],
    ['no replica', 'storage4', '10.77.0.104'],
  ])(
    'returns to its pool: %s',
    async (_role, host, address) => {
      await cluster.hosts.run(host, ['sh', '-ec', `ip address flush dev eth0; ip address add ${address}/24 dev eth0`]);
      await prints(new RegExp(`${address}:10001 .*Joined`), 'system', 'query', '--verbose');
      await prints(/disabled=0.*redundancy: normal/s, 'pool', 'query', 'tank');
      await writeFile(join(cluster.path('client1', 'mount'), host), address);
      expect(await readFile(join(cluster.path('client2', 'mount'), host), 'utf8')).toBe(address);
    },
    400_000,
  );
});
