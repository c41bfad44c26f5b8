import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';

import { DaosError } from '@daos/common';
import { NetworkScanResp } from '@daos/proto/ctl/network';
import { StorageScanResp } from '@daos/proto/ctl/storage';

import { dmg, scratch, setUp, tearDown } from './harness.js';

beforeAll(setUp);
afterAll(tearDown);

const NetworkScan = NetworkScanResp.fromPartial({
  interfaces: [
    { provider: 'ofi+tcp', device: 'eth0', numanode: 0, netdevclass: 1 },
    { provider: 'ofi+tcp', device: 'eth1', numanode: 1, netdevclass: 1 },
  ],
  numacount: 2,
  corespernuma: 8,
});
const StorageScan = StorageScanResp.fromPartial({ sysMemInfo: { memTotalKb: 64n * 1024n ** 2n } });

describe('dmg config generate', () => {
  it('has an engine for each NUMA node with an interface', async () => {
    const { out, code } = await dmg({ NetworkScan, StorageScan }, '-j', 'config', 'generate', '-r', 'node[1-3]');
    expect([code, JSON.parse(out)]).toMatchObject([
      0,
      {
        response: {
          mgmt_svc_replicas: ['node1', 'node2', 'node3'],
          port: 10001,
          provider: 'ofi+tcp',
          engines: [
            { targets: 7, fabric_iface: 'eth0', fabric_iface_port: 31416, storage: [{ class: 'file', scm_size: 4 }, { class: 'file' }] },
            { targets: 7, fabric_iface: 'eth1', fabric_iface_port: 32416 },
          ],
        },
      },
    ]);
    expect((await dmg({ NetworkScan, StorageScan }, 'config', 'gen')).out).toMatch(
      /^# Made by .*\nmgmt_svc_replicas:\n {2}- localhost\nport: 10001\n/,
    );
  });

  it('does what was asked for, or says why not', async () => {
    const generate = async (...argv: string[]) => dmg({ NetworkScan, StorageScan }, '-j', 'config', 'generate', ...argv);
    expect(JSON.parse((await generate('-e', '1', '-s', '-t', '-f', '4000')).out)).toMatchObject({
      response: { engines: [{ targets: 15, fabric_iface_port: 4000, storage: [{ class: 'ram', scm_mount: '/mnt/daos0', scm_size: 32 }] }] },
    });
    expect((await generate('-r', 'a,b')).err).toMatch(/odd number of replicas, not 2/);
    expect((await generate('-r', 'a:1,b:2,c:1')).err).toMatch(/different control ports/);
    expect((await generate('-c', 'infiniband')).err).toMatch(/no suitable network interface: the hosts have eth0 \(ofi\+tcp\), eth1/);
    expect((await generate('-c', 'token-ring')).err).toMatch(/invalid choice "token-ring"/);
    expect((await generate('-e', '2', '-f', '4000')).err).toMatch(/2 engines need one fabric port each/);
    expect((await generate('-m', '/x')).err).toMatch(/needs --use-tmpfs-scm/);
    expect((await generate('-t', '-m', 'x')).err).toMatch(/needs an absolute path/);
    expect((await generate('-t', '-s', '-m', '/x')).err).toMatch(/cannot be used with --scm-only/);
    expect((await generate('-t', '-m', '/x')).err).toMatch(/a free NVMe SSD for each engine: the hosts have 0 for 2/);
  });

  describe('on hosts with free devices', () => {
    const address = (slot: number): string => `0000:${80 + slot}:00.0`;
    const nvme = (slots: number[], ...roles: string[]): object => ({
      class: 'nvme',
      bdev_list: slots.map(address),
      ...(roles.length > 0 && { bdev_roles: roles }),
    });
    /** The arguments are the NUMA nodes of the devices. */
    const host = (ssds: number[], namespaces: number[] = []): StorageScanResp =>
      StorageScanResp.fromPartial({
        ...StorageScan,
        freeDevices: {
          ssds: ssds.map((socketId, slot) => ({ pciAddr: address(slot), socketId })),
          namespaces: namespaces.map((numaNode, i) => ({ blockdev: `pmem${i}`, numaNode })),
        },
      });

    async function generate(scan: StorageScanResp, ...argv: string[]) {
      const answer = ({ freeDevices }: { freeDevices?: boolean }): object => (freeDevices ? scan : StorageScan);
      const { out } = await dmg({ NetworkScan, StorageScan: answer }, '-j', 'config', 'generate', ...argv);
      return (JSON.parse(out) as { response: { control_metadata?: object; engines: { targets: number; storage: object[] }[] } }).response;
    }

    it('gives each engine persistent memory and equally many SSDs of its NUMA node', async () => {
      const { engines } = await generate(host([1, 0, 1, 0, 1], [1, 0]));
      expect(engines.map(({ targets, storage }) => [targets, ...storage])).toEqual([
        [4, { class: 'dcpm', scm_mount: '/mnt/daos0', scm_list: ['/dev/pmem1'] }, nvme([1, 3])],
        [4, { class: 'dcpm', scm_mount: '/mnt/daos1', scm_list: ['/dev/pmem0'] }, nvme([0, 2])],
      ]);
    });

    it('shares the SSDs of one node, and uses directories for a tier with too few devices', async () => {
      expect((await generate(host([0, 0], [0]))).engines).toMatchObject([0, 1].map((i) => ({ storage: [{ class: 'file' }, nvme([i])] })));
      expect((await generate(host([0]))).engines).toMatchObject([0, 1].map(() => ({ storage: [{ class: 'file' }, { class: 'file' }] })));
    });

    it.each([
      [1, [nvme([0], 'wal', 'meta', 'data')]],
      [5, [nvme([0], 'wal'), nvme([1, 2, 3, 4], 'meta', 'data')]],
    ])('assigns the roles of DAOS to %i SSDs', async (count, tiers) => {
      const config = await generate(host(Array<number>(count).fill(0), [0]), '-e', '1', '-t', '-m', '/var/daos');
      expect(config.control_metadata).toEqual({ path: '/var/daos' });
      expect(config.engines[0]?.storage).toEqual([{ class: 'ram', scm_mount: '/mnt/daos0' }, ...tiers]);
    });

    it('names hosts whose devices differ, and proposes directories for them', async () => {
      const scans = [host([0]), host([])];
      const { err, out } = await dmg({ NetworkScan, StorageScan: () => scans.shift()! }, 'config', 'generate', '-l', 'a,b');
      expect(err).toMatch(/free devices differ.*a: 0000:80:00.0; b: none/);
      expect(new Set(out.match(/class: \w+/g))).toEqual(new Set(['class: file']));
    });
  });
});

describe('dmg support collect-log', () => {
  it('asks hosts for each part, and keeps what dmg itself is told', async () => {
    const folder = scratch('logs');
    const asked: [number, string, string][] = [];
    const answer = ({ LogFunction, LogCmd, LogStartDate }: { LogFunction: number; LogCmd: string; LogStartDate: string }): object => {
      asked.push([LogFunction, LogCmd, LogStartDate]);
      return { status: 0 };
    };
    const ran = await dmg(
      { CollectLog: answer, NetworkScan },
      'support',
      'collect-log',
      '-t',
      folder,
      '-D',
      '2026-01-02',
      '-F',
      '2026-01-03',
    );
    expect(ran).toMatchObject({ code: 0, err: '' });
    expect(asked.map(([what, kind]) => [what, kind])).toEqual([
      [0, ''],
      [1, ''],
      [4, 'daos_server version'],
      [4, 'daos_metrics'],
      [4, 'dump-topology'],
      [2, 'EngineLog'],
      [2, 'ControlLog'],
      [2, 'HelperLog'],
    ]);
    expect(new Set(asked.map(([, , from]) => from))).toEqual(new Set(['2026-01-02']));
    expect(readFileSync(`${folder}/DmgSystemLogs/dmg_network_scan`, 'utf8')).toMatch(/NUMA Socket 0/);
  });

  it('makes an archive of it', async () => {
    const folder = scratch('packed');
    expect((await dmg({ CollectLog: { status: 0 } }, 'support', 'collect-log', '-z', '-t', folder)).code).toBe(0);
    expect([existsSync(folder), existsSync(`${folder}.tar.gz`)]).toEqual([false, true]);
  });

  it('does not archive, and so remove, a folder that holds something else', async () => {
    const folder = scratch('home');
    mkdirSync(folder);
    writeFileSync(`${folder}/thesis.tex`, 'x');
    const ran = await dmg({ CollectLog: { status: 0 } }, 'support', 'collect-log', '-z', '-t', folder);
    expect(ran).toMatchObject({ code: 1, err: expect.stringMatching(/it contains "thesis.tex"/) });
    expect(readdirSync(folder)).toEqual(['DmgSystemLogs', 'thesis.tex']);
  });

  it('tells which host could not do what, and stops there when told so', async () => {
    const answers = { CollectLog: new DaosError('NO_PERM') };
    const ran = await dmg(answers, 'support', 'collect-log', '-s', '-t', scratch('failed'));
    expect(ran).toMatchObject({ code: 1, calls: ['CollectLog'] });
    expect(ran.err).toMatch(/Hosts +Command +Error\n.*\n {2}127.0.0.1 configuration +DER_NO_PERM/);
  });

  it('wants whole periods', async () => {
    const complaint = async (...argv: string[]): Promise<string> => (await dmg({}, 'support', 'collect-log', ...argv)).err;
    expect(await complaint('-D', '2026-01-02')).toMatch(/must be used together/);
    expect(await complaint('-D', '2026-01-02', '-F', '2026-01-01')).toMatch(/end of the log time range is before its start/);
    expect(await complaint('-S', '10:00:00')).toMatch(/require --start-date/);
    expect(await complaint('-D', 'yesterday')).toMatch(/not of the form YYYY-MM-DD/);
    expect(await complaint('-e', 'client')).toMatch(/invalid log type "client"/);
  });
});

it('dmg telemetry config writes a configuration for Prometheus once', async () => {
  const folder = scratch('prometheus');
  expect((await dmg({}, 'telemetry', 'config', '-i', folder)).out).toMatch(/^Wrote .*prometheus.yml/);
  expect(readFileSync(`${folder}/prometheus.yml`, 'utf8')).toMatch(/targets:\n +- 127.0.0.1:9191\n/);
  expect((await dmg({}, 'telemetry', 'config', '-i', folder)).err).toMatch(/file already exists/);
  expect(readdirSync(folder)).toEqual(['prometheus.yml']);
});
