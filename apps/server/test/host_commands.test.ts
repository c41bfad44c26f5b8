import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { Sysfs, formatTopology, planServerConfig, readTopology, yamlText } from '@daos/control';
import { runCli, type VerbContext } from '@daos/control/cli';

import { loadServerConfig } from '../src/config/server_config.js';
import { devicePathOf } from '../src/host/nvme.js';
import { networkScan } from '../src/ctl/network_scan.js';
import { freeDevices } from '../src/host/free_devices.js';
import { runNvmeScan, runScmScan } from '../src/host/scans.js';
import { PROGRAM } from '../src/program.js';

const dir = mkdtempSync(join(tmpdir(), 'daos-host-'));
afterAll(() => rmSync(dir, { recursive: true }));

async function run(line: string): Promise<{ code: number; out: string; err: string }> {
  const result = { code: 0, out: '', err: '' };
  const streams = { stdout: { write: (text: string) => (result.out += text) }, stderr: { write: (text: string) => (result.err += text) } };
  result.code = await runCli(PROGRAM, line.split(' '), streams);
  return result;
}

describe('daos_server without a running server', () => {
  async function generated(options: string): Promise<string> {
    const path = join(dir, 'generated.yml');
    writeFileSync(path, (await run(`config generate -i ${options}`)).out);
    return path;
  }

  it('generates a configuration that it can load', async () => {
    const { engines, replicas } = loadServerConfig(await generated('-e 2 -r node[1-3] -f 2000,3000'));
    expect([engines.length, replicas]).toEqual([2, ['node1:10001', 'node2:10001', 'node3:10001']]);
    expect(await run('config generate -p ofi+verbs')).toMatchObject({
      code: 1,
      err: expect.stringContaining('no suitable network interface'),
    });
  });

  it('overrides helper threads and the storage directory of a single engine', async () => {
    const [engine] = loadServerConfig(await generated('-e 1'), { helpers: 2, scmMount: join(dir, 'scm') }).engines;
    expect(engine).toMatchObject({ helpers: 2, scm: { mount: join(dir, 'scm') } });
    const two = await generated('-e 2');
    expect(() => loadServerConfig(two, { scmMount: dir })).toThrow('there are 2 engines');
  });

  it('names the subject and the remedy of an error', async () => {
    expect((await run('scm reset --ignore-config --socket 999')).err).toMatch(/no (region of )?persistent memory/);
  });

  it('scans the network and dumps the topology', async () => {
    expect((await run('network scan --ignore-config')).out).toMatch(/^-+\nlocalhost\n[^]*NUMA Socket \d[^]*ofi\+tcp +\w/);
    expect((await run('network scan -p bogus')).err).toMatch(/^ERROR: get local fabric interfaces: DER_HG/);
    expect((await run(`network scan -o ${dir}/nosuch.yml`)).err).toContain('nosuch.yml');
    expect(await run(`dump-topology -o ${dir}/topology`)).toEqual({ code: 0, out: '', err: '' });
    expect(readFileSync(join(dir, 'topology'), 'utf8')).toMatch(/^NUMA Node \d+\n {2}CPU cores: \d/);
  });

  it('collects facts about the host with --ignore-config, which commands that need the file refuse', async () => {
    expect(await run(`support collect-log --ignore-config -t ${dir}/logs`)).toMatchObject({ code: 0, err: '' });
    expect(readdirSync(join(dir, 'logs', hostname().split('.')[0] ?? '')).sort()).toEqual(['DmgNodeLogs', 'GenSystemInfo']);
    for (const verb of ['start', 'ms status']) expect((await run(`${verb} --ignore-config`)).err).toContain('only the configuration names');
    expect((await run('network scan --ignore-config -o x.yml')).err).toContain('cannot be used together');
  });
});

describe('a host with two NUMA nodes, an SSD and persistent memory', () => {
  const root = join(dir, 'sys');
  const [nic, ssd] = ['devices/pci0000:00/0000:00:03.0', 'devices/pci0000:80/0000:80:01.0/0000:81:00.0'];
  const files = {
    'devices/system/node/node0/cpulist': '0-3',
    'devices/system/node/node1/cpulist': '4-7',
    'devices/virtual/net/lo/type': '772',
    'class/net/bonding_masters': '',
    [`${nic}/numa_node`]: '-1',
    [`${nic}/net/eth0/type`]: '1',
    [`${ssd}/numa_node`]: '1',
    [`${ssd}/class`]: '0x010802',
    [`${ssd}/uevent`]: 'DRIVER=nvme',
    [`${ssd}/nvme/nvme0/numa_node`]: '1',
    [`${ssd}/nvme/nvme0/model`]: 'Fast SSD   ',
    [`${ssd}/nvme/nvme0/firmware_rev`]: '1.0',
    [`${ssd}/nvme/nvme0/nvme0n1/size`]: '3906250000',
    'block/loop0/size': '0',
    'block/pmem0/size': '976562500',
    'block/pmem0/device/numa_node': '1',
  };
  const links = {
    'class/net/lo': 'devices/virtual/net/lo',
    'class/net/eth0': `${nic}/net/eth0`,
    'class/nvme/nvme0': `${ssd}/nvme/nvme0`,
    'block/nvme0n1': `${ssd}/nvme/nvme0/nvme0n1`,
    'bus/pci/devices/0000:00:03.0': nic,
    'bus/pci/devices/0000:81:00.0': ssd,
  };
  beforeAll(() => {
    for (const path of Object.keys({ ...files, ...links })) mkdirSync(dirname(join(root, path)), { recursive: true });
    for (const [path, text] of Object.entries(files)) writeFileSync(join(root, path), `${text}\n`);
    for (const [path, target] of Object.entries(links)) symlinkSync(join(root, target), join(root, path));
  });

  function lastLine(scan: typeof runNvmeScan, options: object, sys = new Sysfs(root)): string {
    let out = '';
    scan({ options, io: { print: (text: string) => (out += text) } } as unknown as VerbContext, sys);
    return out.trim().split('\n').at(-1)?.replaceAll(/ +/g, ' ') ?? '';
  }

  it('offers to a configuration only the devices that are free', () => {
    const free = (...paths: string[]) => freeDevices(new Sysfs(root), (path) => paths.includes(path));
    expect(free('/dev/nvme0n1')).toMatchObject({ ssds: [{ pciAddr: '0000:81:00.0', socketId: 1, model: 'Fast SSD' }], namespaces: [] });
    expect(free('/dev/pmem0')).toMatchObject({ ssds: [], namespaces: [{ blockdev: 'pmem0', numaNode: 1 }] });
  });

  it.each([
    [{ tmpfs: false }, { scm: { volume: { kind: 'dax', device: '/dev/pmem0' } }, data: { addresses: { length: 6 } } }],
    [
      { tmpfs: true, controlMetadataPath: '/var/daos' },
      { scm: { volume: { device: '0000:80:00.0' } }, data: { addresses: { length: 5 } } },
    ],
  ])('loads the configuration that is generated with %j, which uses every SSD', (wishes, engine) => {
    const ssds = [0, 1, 2, 3, 4, 5].map((slot) => ({ pciAddr: `0000:8${slot}:00.0`, socketId: 0 }));
    const devices = { ssds, namespaces: [{ blockdev: 'pmem0', numaNode: 0 }] };
    const offer = { ...networkScan({ provider: 'ofi+tcp', excludeinterfaces: '' }), memoryBytes: 0n, devices };
    const path = join(dir, 'hardware.yml');
    writeFileSync(
      path,
      yamlText(planServerConfig(offer, { ...wishes, replicas: ['localhost'], engines: 1, scmOnly: false, insecure: true })),
    );
    expect(loadServerConfig(path).engines).toMatchObject([engine]);
  });

  it('has each device under its node and bus', () => {
    expect(formatTopology(readTopology(new Sysfs(root)))).toBe(`NUMA Node 0
  CPU cores: 0-3
  PCI buses:
    0000:00
      0000:00:03.0
        0000:00:03.0 eth0 (network interface)
NUMA Node 1
  CPU cores: 4-7
  PCI buses:
    0000:81
      0000:81:00.0
        0000:81:00.0 nvme0n1 (2.0 TB block device)
Virtual Devices
  lo (network interface)
`);
  });

  it('names an SSD that vfio-pci has, with the command that returns it, and finds a namespace behind multipath', () => {
    const other = join(dir, 'other');
    const tree = {
      '0000:82:00.0/class': '0x010802',
      '0000:82:00.0/uevent': 'DRIVER=vfio-pci\nPCI_CLASS=10802',
      '0000:83:00.0/class': '0x010802',
      '0000:83:00.0/nvme/nvme4/nvme2c4n1/nsid': '7',
      '0000:83:00.0/nvme/nvme4/nvme2c4n2/nsid': '3',
    };
    for (const [path, text] of Object.entries(tree)) {
      mkdirSync(dirname(join(other, 'bus/pci/devices', path)), { recursive: true });
      writeFileSync(join(other, 'bus/pci/devices', path), text);
    }
    const sys = new Sysfs(other);
    expect(() => devicePathOf('0000:82:00.0', sys)).toThrow(/is bound to vfio-pci: .*"sudo daos_server nvme reset 0000:82:00.0"/);
    expect(devicePathOf('0000:83:00.0', sys)).toBe('/dev/nvme2n2');
    expect(() => devicePathOf('0000:84:00.0', sys)).toThrow('there is no NVMe SSD at 0000:84:00.0');
  });

  it('lists them in scans, and says so when there are none', () => {
    expect(lastLine(runNvmeScan, {})).toBe('0000:81:00.0 Fast SSD 1.0 1 2.0 TB');
    expect(lastLine(runScmScan, {})).toBe('pmem0 1 500 GB');
    expect(lastLine(runScmScan, { socket: 0 })).toBe('No SCM namespaces found');
    expect(lastLine(runNvmeScan, {}, new Sysfs(join(dir, 'nosuch')))).toBe('No NVMe devices found');
  });
});
