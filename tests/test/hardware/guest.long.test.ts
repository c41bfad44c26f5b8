import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';

import { ARTIFACTS } from '../../src/artifacts.js';
import { Nvdimm, Ssd } from '../../src/guest/devices.js';
import { Guest, type GuestOptions } from '../../src/guest/guest.js';
import { startServer, startService } from '../../src/guest/services.js';
import { makeSystemFiles, whyNoGuest } from '../../src/guest/system_files.js';

const GIB = 1024 ** 3;
/** The emulated processor is some tens of times slower than the host's. */
const STEP_TIMEOUT_MS = 15 * 60_000;
const POLL_MS = 200;
const RELIABILITY_DEGRADED = 4;
const FILES_BEFORE_CUT = 8;
/** File `$n`. The small ones stay in the index on persistent memory, and the large ones go to the SSDs. */
const CONTENT = 'seq $n $((n + (n % 2 ? 20000 : 100)))';
const INSECURE = { transport_config: { allow_insecure: true } };
const BOTH_JOINED = /all 2 engines of this server have joined/;

interface ListedDevice {
  readonly uuid: string;
  readonly rank: number;
  readonly ctrlr: { readonly serial: string; readonly dev_state: string };
}

const obstacle = whyNoGuest();

(obstacle ? describe.skip : describe)(`an unprivileged server on emulated NVMe and persistent memory ${obstacle ?? ''}`.trim(), () => {
  let directory: string;
  let options: GuestOptions;
  let guest: Guest;
  let ssds: { first: Ssd; second: Ssd; unlisted: Ssd };
  let acknowledged: string[];
  let hasFailed = false;

  /** Each step needs those before it. */
  function step(name: string, run: () => Promise<void>): void {
    const guarded = async (): Promise<void> => {
      if (hasFailed) throw new Error('an earlier step has failed');
      hasFailed = true;
      await run().catch((error: unknown) => {
        process.stderr.write(`The guest's console:\n${guest.console}`);
        throw error;
      });
      hasFailed = false;
    };
    it(name, guarded, STEP_TIMEOUT_MS);
  }

  const mount = () => guest.run('mkdir -p /mnt/home; dfuse /mnt/home tank home');
  const setFaulty = ({ uuid }: ListedDevice) => guest.run(`dmg storage set nvme-faulty --force --host localhost --uuid ${uuid}`);
  const startAgent = () => startService(guest, 'mkdir /run/daos_agent; daos_agent', /DAOS Agent .* listening/);
  const changedFiles = () => guest.run(`for n in ${acknowledged.join(' ')}; do ${CONTENT} | cmp -s - /mnt/home/$n || echo $n; done`);
  const nodeOf = (ssd: Ssd) => `/dev/$(basename /sys/bus/pci/devices/${ssd.pciAddress}/nvme/nvme*)n1`;

  async function deviceOf({ serial }: Ssd): Promise<ListedDevice> {
    const { response } = JSON.parse(await guest.run('dmg --json storage query list-devices'));
    const hosts = Object.values<{ storage: { smd_info: { devices: ListedDevice[] } } }>(response.host_storage_map);
    const devices = hosts.flatMap(({ storage }) => storage.smd_info.devices);
    const device = devices.find(({ ctrlr }) => ctrlr.serial === serial);
    if (!device) throw new Error(`the SSD ${serial} is not listed: ${JSON.stringify(devices)}`);
    return device;
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'daos-guest-'));
    const ssd = (serial: string, slot: number) => new Ssd(directory, serial, slot, GIB);
    ssds = { first: ssd('first', 0), second: ssd('second', 1), unlisted: ssd('unlisted', 2) };
    options = {
      system: makeSystemFiles(directory, ARTIFACTS.archiveWithNode),
      console: join(directory, 'console'),
      devices: [...Object.values(ssds), new Nvdimm(directory, 'module0', GIB), new Nvdimm(directory, 'module1', GIB)],
    };
    guest = await Guest.boot(options);
    const engines = [ssds.first, ssds.second].map(({ pciAddress }, index) => ({
      targets: 1,
      fabric_iface: 'lo',
      fabric_iface_port: 31_316 + 100 * index,
      storage: [
        { class: 'dcpm', scm_list: [`/dev/pmem${index}`], scm_mount: `/mnt/daos${index}` },
        { class: 'nvme', bdev_list: [pciAddress] },
      ],
    }));
    const files = { server: { mgmt_svc_replicas: ['localhost'], provider: 'ofi+tcp', engines }, control: {}, agent: {} };
    for (const [name, keys] of Object.entries(files))
      await guest.write(`/etc/daos/daos_${name}.yml`, JSON.stringify({ ...INSECURE, ...keys }));
  }, STEP_TIMEOUT_MS);

  afterAll(async () => {
    await guest?.cutPower();
    rmSync(directory, { recursive: true, force: true });
  });

  step('creates namespaces of persistent memory', async () => {
    await guest.run('ndctl disable-region all; ndctl init-labels all; ndctl enable-region all');
    expect(await guest.run('daos_server scm prepare --force')).toMatch(/pmem0[^]*pmem1/);
  });

  step('names an SSD that SPDK has left with its driver, and returns it to the kernel', async () => {
    const { pciAddress } = ssds.first;
    await guest.run(`
      cd /sys/bus/pci
      echo uio_pci_generic > devices/${pciAddress}/driver_override
      echo ${pciAddress} > drivers/nvme/unbind
      echo ${pciAddress} > drivers/uio_pci_generic/bind`);
    await startServer(guest, /format required on instance[^]*format required on instance/);
    expect(guest.console).toContain(
      `is bound to uio_pci_generic: return it to the kernel with "sudo daos_server nvme reset ${pciAddress}"`,
    );
    expect(await guest.run(`daos_server nvme reset ${pciAddress}`)).toContain(`${pciAddress}: /dev/nvme`);
  });

  step('scans and formats the devices that it lists, through the helper', async () => {
    const scan = await guest.run('dmg storage scan --verbose');
    for (const name of ['pmem0', 'pmem1', ...Object.values(ssds).map(({ pciAddress }) => pciAddress)]) {
      expect(scan).toMatch(new RegExp(`^${name} .* 1\\.1 GB`, 'm'));
    }
    await guest.run('dmg storage format');
    await until(() => BOTH_JOINED.test(guest.console), POLL_MS);
    expect((await guest.run('cat /proc/mounts')).match(/^\/dev\/pmem(\d) \/mnt\/daos\1 ext4 .*dax=always/gm)).toHaveLength(2);
    expect(await guest.run(`stat -c %U ${Object.values(ssds).map(nodeOf).join(' ')}`)).toBe('daos_server\ndaos_server\nroot\n');
  });

  step('stores files until the power fails', async () => {
    await guest.run('dmg pool create tank --scm-size=200MB --nvme-size=500MB');
    await startAgent();
    await guest.run('daos container create tank home --type=POSIX --properties=rd_fac:1,rd_lvl:1');
    await mount();
    const write = `dd of=${nodeOf(ssds.unlisted)} bs=4096 oflag=direct conv=sync status=none`;
    await guest.run(`echo flushed | ${write} conv=fsync; echo cached | ${write} seek=1`);
    const store = `for n in $(seq 1000); do ${CONTENT} | dd of=/mnt/home/$n bs=1M iflag=fullblock conv=fsync status=none; echo stored $n.; done`;
    await startService(guest, store, new RegExp(`stored ${FILES_BEFORE_CUT + 1}\\.`));
    await guest.cutPower();
    acknowledged = guest.console.match(/(?<=stored )\d+(?=\.)/g) ?? [];
    expect(acknowledged.length).toBeGreaterThan(FILES_BEFORE_CUT);
  });

  step('has all acknowledged files after a restart, although SSDs have lost their write caches', async () => {
    guest = await Guest.boot(options);
    expect(await guest.run(`head -c 8192 ${nodeOf(ssds.unlisted)} | tr -d '\\0'`)).toBe('flushed\n');
    await startServer(guest, BOTH_JOINED);
    await startAgent();
    await mount();
    expect(await changedFiles()).toBe('');
  });

  step('advises to replace an SSD with a critical warning', async () => {
    await guest.setCriticalWarning(ssds.second, RELIABILITY_DEGRADED);
    const health = await guest.run('dmg storage query list-devices --health');
    expect(health.match(/Device Reliability: \w+/g)?.sort()).toEqual(['Device Reliability: OK', 'Device Reliability: WARNING']);
    const advice = new RegExp(`SSD ${ssds.second.pciAddress} \\(serial second\\) .* dmg storage replace nvme`);
    await until(async () => advice.test(await guest.run('dmg pool query tank')));
  });

  step('refills a new SSD in the slot of that one', async () => {
    const old = await deviceOf(ssds.second);
    await setFaulty(old);
    await guest.unplug(ssds.second);
    const replacement = new Ssd(directory, 'replacement', 1, GIB);
    await guest.plug(replacement);
    await guest.run(`until [ -b ${nodeOf(replacement)} ]; do sleep 0.5; done`);
    const next = await deviceOf(replacement);
    expect(next).toMatchObject({ rank: old.rank, ctrlr: { dev_state: 'NEW' } });
    await guest.run(`dmg storage replace nvme --host localhost --old-uuid ${old.uuid} --new-uuid ${next.uuid}`);
    await until(async () => /disabled=0[^]*Rebuild done[^]*Data redundancy: normal/.test(await guest.run('dmg pool query tank')));
    await until(async () => !(await guest.run('dmg system query --verbose')).includes('SSD'));
  });

  step('gives a running engine a further SSD, once that is blank', async () => {
    const { second, unlisted } = ssds;
    await guest.run(`sed -i 's/"${second.pciAddress}"/&,"${unlisted.pciAddress}"/' /etc/daos/daos_server.yml`);
    const add = `dmg storage nvme-add-device --host-list localhost --engine-index 1 --pci-address ${unlisted.pciAddress}`;
    await guest.run(`mkfs.ext4 -q ${nodeOf(unlisted)}`);
    expect(await guest.attempt(add)).toMatchObject({ code: 1, stderr: expect.stringContaining('give up its data with') });
    await guest.run(`wipefs --all ${nodeOf(unlisted)}; ${add}`);
    expect((await deviceOf(unlisted)).ctrlr.dev_state).toBe('NEW');
  });

  step('reads the files from the new SSD alone', async () => {
    await setFaulty(await deviceOf(ssds.first));
    await guest.run('umount /mnt/home');
    await mount();
    expect(await changedFiles()).toBe('');
  });
});
