import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { ControlLog, nvmeAddDevice, nvmeRebind } from '@daos/control';

import { loadServerConfig } from '../src/config/server_config.js';
import { DaosServer } from '../src/server.js';
import { TestSystem } from './server_harness.js';

const MISSING = 'ffff:ff:1f.7';

(process.getuid?.() === 0 ? describe : describe.skip)('a server whose devices are missing', () => {
  let system: TestSystem;
  const at = (name: string) => join(system.dir, name);

  beforeAll(async () => {
    system = await TestSystem.create();
    mkdirSync(at('run/nvme/0'), { recursive: true });
    symlinkSync(at('another_disk'), at(`run/nvme/0/${MISSING}`));
    const storage = [
      { class: 'dcpm', scm_mount: at('mount'), scm_list: [at('pmem')] },
      { class: 'nvme', bdev_list: [MISSING] },
    ];
    const file = {
      mgmt_svc_replicas: [system.address],
      port: system.port,
      transport_config: { allow_insecure: true },
      provider: 'ofi+tcp',
      socket_dir: at('run'),
      helper_log_file: at('helper.log'),
      engines: [{ targets: 1, fabric_iface: 'lo', fabric_iface_port: system.fabricPort, storage }],
    };
    writeFileSync(system.configPath, JSON.stringify(file));
    system.server = await DaosServer.start(
      loadServerConfig(system.configPath),
      await ControlLog.open({ file: system.logFile, mask: 'INFO' }),
    );
    await system.waitFor(() => readFileSync(system.logFile, 'utf8').includes('there is no block device'));
  });
  afterAll(() => system.remove());

  it('keeps no old link, which its other engines would follow, even if it cannot mount the metadata tier', () => {
    expect(readdirSync(at('run/nvme/0'))).toEqual([]);
  });

  it('says why it cannot bind or add an SSD', async () => {
    const hosts = [system.address];
    for (const { errors } of [
      await nvmeRebind(system.client, MISSING, { hosts }),
      await nvmeAddDevice(system.client, MISSING, { engine: 0 }, { hosts }),
    ]) {
      expect(errors.entries()[0]?.text).toContain(`there is no NVMe SSD at ${MISSING}`);
    }
  });

  it('says that it has no use for helper_log_file as root', () => {
    expect(loadServerConfig(system.configPath).noEffectNotices.join()).toContain('helper_log_file has no effect');
  });
});
