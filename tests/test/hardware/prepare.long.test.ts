import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { ARTIFACTS } from '../../src/artifacts.js';
import { Nvdimm, Ssd } from '../../src/guest/devices.js';
import { Guest } from '../../src/guest/guest.js';
import { makeSystemFiles, whyNoGuest } from '../../src/guest/system_files.js';

const GIB = 1024 ** 3;
const TIMEOUT_MS = 15 * 60_000;
const IOMMU = { qemuArguments: ['-device', 'intel-iommu'] };

const obstacle = whyNoGuest();

(obstacle ? describe.skip : describe)(`the commands that prepare emulated devices ${obstacle ?? ''}`.trim(), () => {
  let directory: string;
  let guest: Guest;
  let ssd: Ssd;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'daos-guest-'));
    ssd = new Ssd(directory, 'only', 0, GIB);
    guest = await Guest.boot({
      system: makeSystemFiles(directory, ARTIFACTS.archiveWithNode),
      console: join(directory, 'console'),
      devices: [IOMMU, ssd, new Nvdimm(directory, 'module', GIB)],
    });
  }, TIMEOUT_MS);

  afterAll(async () => {
    await guest?.cutPower();
    rmSync(directory, { recursive: true, force: true });
  });

  it(
    'take an SSD from vfio-pci for a user, unless a process has it open',
    async () => {
      const { pciAddress } = ssd;
      const device = `/sys/bus/pci/devices/${pciAddress}`;
      await guest.run(`
        echo vfio-pci > ${device}/driver_override
        echo ${pciAddress} > ${device}/driver/unbind
        echo ${pciAddress} > /sys/bus/pci/drivers/vfio-pci/bind`);
      const prepare = `daos_server nvme prepare --target-user daos_server ${pciAddress}`;
      const refused = await guest.attempt(`exec 4<> /dev/vfio/$(basename $(readlink ${device}/iommu_group)); ${prepare}`);
      expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining(`a process uses NVMe SSD ${pciAddress} through vfio-pci`) });
      const node = (await guest.run(prepare)).trim().split(' ').at(-1);
      expect(await guest.run(`basename $(readlink ${device}/driver); stat -c %U ${node}`)).toBe('nvme\ndaos_server\n');
    },
    TIMEOUT_MS,
  );

  it(
    'destroy a namespace, unless it has a foreign file system',
    async () => {
      await guest.run('ndctl disable-region all; ndctl init-labels all; ndctl enable-region all; ndctl create-namespace --mode fsdax');
      await guest.run('mkfs.ext4 -q -L photos /dev/pmem0');
      const reset = 'daos_server scm reset --force';
      expect(await guest.attempt(reset)).toMatchObject({ code: 1, stderr: expect.stringContaining('nothing was destroyed') });
      expect(await guest.run(`e2label /dev/pmem0 daos_metadata; ${reset}`)).toContain('Destroyed pmem0');
      expect(await guest.run('ndctl list --namespaces')).toBe('');
    },
    TIMEOUT_MS,
  );
});
