import { DaosError } from '@daos/common';
import { RpcStatusError } from '@daos/control';
import { NetworkScanResp } from '@daos/proto/ctl/network';
import { NvmeDevState, SmdManageResp, SmdQueryResp } from '@daos/proto/ctl/smd';

import { dmg, setUp, tearDown } from './harness.js';

beforeAll(setUp);
afterAll(tearDown);

const UUID = '11111111-2222-3333-4444-555555555555';
const BANNER = '---------\n127.0.0.1\n---------\n';
const device = (fields: object = {}): object => ({
  uuid: UUID,
  tgtIds: [0, 1],
  rank: 0,
  roleBits: 1,
  ctrlrNamespaceId: 1,
  ctrlr: { pciAddr: '/data/0', devState: NvmeDevState.NORMAL, healthStats: { bioReadErrs: 3 }, ...fields },
});

describe('dmg storage query', () => {
  it('lists devices with targets and state', async () => {
    const SmdQuery = SmdQueryResp.fromPartial({ ranks: [{ rank: 0, devices: [device()] }] });
    expect((await dmg({ SmdQuery }, 'storage', 'query', 'list-devices')).out).toBe(
      `${BANNER}  Devices\n    UUID:${UUID} [TrAddr:/data/0 NSID:1]\n      Roles:data Targets:[0 1] Rank:0 State:NORMAL LED:NA\n`,
    );
    expect((await dmg({ SmdQuery }, 'storage', 'query', 'list-devices', '-b')).out).toMatch(/Health Stats:\n {8}Read Errors:3\n/);
    expect((await dmg({ SmdQuery }, '-j', 'storage', 'query', 'list-devices', '-b')).out).toMatch(/"meta_size": 0,[^]*"bio_read_errs": 3,/);
    expect((await dmg({ SmdQuery }, 'storage', 'query', 'list-devices', '-e')).out).toBe(`${BANNER}  No devices found\n`);
  });

  it('shows the SMART log of an SSD in the format of DAOS', async () => {
    const smart = { temperature: 313, warnTempTime: 90, percentageUsed: 7, availSpare: 5, availSpareThreshold: 10, availSpareWarn: true };
    const healthStats = { ...smart, timestamp: 1n, powerOnHours: 30n, powerCycles: 4n, mediaErrs: 2n, bioReadErrs: 3 };
    const SmdQuery = SmdQueryResp.fromPartial({ ranks: [{ rank: 0, devices: [device({ healthStats, problem: 'it is worn' })] }] });
    const { out } = await dmg({ SmdQuery }, 'storage', 'query', 'list-devices', '-b');
    expect(out.slice(out.indexOf('Health')).replaceAll('\n      ', '\n')).toBe(`Health Stats:
  Timestamp:1970-01-01T00:00:01.000+00:00
  Temperature:313K(39.85C)
  Temperature Warning Duration:1h30m0s
  Percentage Used:7%
  Spare Capacity:5% (threshold 10%)
  Controller Busy Time:0s
  Power Cycles:4
  Power On Duration:30h0m0s
  Unsafe Shutdowns:0
  Media Errors:2
  Read Errors:3
  Write Errors:0
  Unmap Errors:0
  Checksum Errors:0
  Error Log Entries:0
Critical Warnings:
  Temperature: OK
  Available Spare: WARNING
  Device Reliability: OK
  Read Only: OK
  Volatile Memory Backup: OK
Problem: it is worn

`);
    const json = (await dmg({ SmdQuery }, '-j', 'storage', 'query', 'list-devices', '-b')).out;
    expect(json).toMatch(/"percentage_used": 7,[^]*"avail_spare_warn": true,[^]*"problem": "it is worn"/);
  });

  it('tells in JSON what DAOS tells', async () => {
    const json = JSON.parse((await dmg({ SmdQuery: SmdQueryResp.fromPartial({}) }, '-j', 'storage', 'query', 'list-devices')).out) as {
      response: { host_storage_map: Record<string, object> };
    };
    expect(Object.values(json.response.host_storage_map)).toMatchObject([
      { storage: { nvme_devices: null, smd_info: { devices: null, pools: {} }, reboot_required: false }, hosts: '127.0.0.1:10001' },
    ]);
  });

  it('lists pools by rank, and asks for what was named', async () => {
    const requests: object[] = [];
    const answer = (request: object): object => {
      requests.push(request);
      return SmdQueryResp.fromPartial({
        ranks: [0, 1].map((rank) => ({ rank, pools: [{ uuid: UUID, tgtIds: [0, 1], blobs: [5n, 6n] }] })),
      });
    };
    expect((await dmg({ SmdQuery: answer }, 'storage', 'query', 'list-pools', '-r', '1', '-u', UUID)).out).toBe(
      `${BANNER}  Pools\n    UUID:${UUID}\n      Rank:0 Targets:[0 1]\n      Rank:1 Targets:[0 1]\n\n`,
    );
    expect((await dmg({ SmdQuery: answer }, 'storage', 'query', 'list-pools', '-v')).out).toMatch(/Blobs:\[5 6\]/);
    expect(requests).toMatchObject([{ rank: 1, uuid: UUID, omitDevices: true, omitPools: false }, { rank: 0xffff_ffff }]);
    expect((await dmg({ SmdQuery: SmdQueryResp.fromPartial({}) }, 'storage', 'query', 'list-pools')).out).toBe(
      `${BANNER}  No pools with NVMe found\n`,
    );
  });
});

describe('dmg storage set, replace and led', () => {
  const missing = new RpcStatusError(2, `mapping device identifiers to engine: ids requested but not found: [${UUID}]`);

  it('sets a device faulty', async () => {
    const args = ['storage', 'set', 'nvme-faulty', '-l', '127.0.0.1', '-f', '-u'];
    expect(await dmg({ SmdManage: SmdManageResp.fromPartial({}) }, ...args, UUID)).toMatchObject({
      code: 0,
      out: 'set-faulty operation performed successfully on the following host: 127.0.0.1:10001\n',
      err: 'NOTICE: This command will permanently mark the device as unusable!\n',
    });
    expect((await dmg({ SmdManage: missing }, ...args, UUID)).err).toBe(
      'NOTICE: This command will permanently mark the device as unusable!\n' +
        `ERROR: set-faulty operation failed on 127.0.0.1:10001: rpc error: code = Unknown desc = mapping device identifiers to engine: ids requested but not found: [${UUID}]\n` +
        'ERROR: dmg: 1 host had errors\n',
    );
    expect((await dmg({}, ...args, 'bogus')).err).toMatch(
      /ERROR: dmg: packing proto manage request: bad device UUID to set-faulty: invalid UUID "bogus": invalid UUID length: 5\n$/,
    );
    expect((await dmg({}, 'storage', 'set', 'nvme-faulty')).err).toBe(
      "ERROR: dmg: the required flags `-l, --host' and `-u, --uuid' were not specified\n",
    );
    expect((await dmg({}, 'storage', 'set', 'nvme-faulty', '-l', 'a,b', '-f', '-u', UUID)).err).toMatch(/expects a single host/);
  });

  it('replaces one by another, or by itself', async () => {
    const ran = await dmg(
      { SmdManage: new DaosError('NOSYS') },
      'storage',
      'replace',
      'nvme',
      '-l',
      '127.0.0.1',
      '--old-uuid',
      UUID,
      '--new-uuid',
      UUID,
    );
    expect(ran.err).toMatch(
      /^NOTICE: Attempting to reuse a previously set FAULTY device!\nERROR: dev-replace operation failed on 127.0.0.1:10001: DER_NOSYS/,
    );
  });

  it('shows lights', async () => {
    const SmdManage = SmdManageResp.fromPartial({ ranks: [{ rank: 0, results: [{ device: device() }] }] });
    expect((await dmg({ SmdManage }, 'storage', 'led', 'check')).out).toBe(
      `${BANNER}  Devices\n    TrAddr:/data/0 NSID:1 [UUID:${UUID}] LED:NA\n`,
    );
    expect((await dmg({}, 'storage', 'led', 'identify', '--reset', '--timeout', '3', UUID)).err).toMatch(/--timeout option can not be set/);
    expect((await dmg({ SmdManage: missing }, 'storage', 'led', 'identify', UUID)).err).toMatch(/^ERROR: Errors:\n {2}Hosts +Error\n/);
  });
});

describe('dmg network scan', () => {
  it('shows interfaces by NUMA node', async () => {
    const interfaces = [{ provider: 'ofi+tcp', device: 'eth0', numanode: 0, priority: 0, netdevclass: 1 }];
    const NetworkScan = NetworkScanResp.fromPartial({ interfaces, numacount: 1, corespernuma: 2 });
    expect((await dmg({ NetworkScan }, 'network', 'scan')).out).toBe(
      `${BANNER}\n    -------------\n    NUMA Socket 0\n    -------------\n\n        Provider Interfaces\n        -------- ----------\n        ofi+tcp  eth0\n`,
    );
    const json = JSON.parse((await dmg({ NetworkScan }, '-j', 'network', 'scan')).out) as {
      response: { HostFabrics: Record<string, object> };
    };
    expect(Object.values(json.response.HostFabrics)).toEqual([
      {
        HostFabric: {
          Interfaces: [{ Provider: 'ofi+tcp', Device: 'eth0', NumaNode: 0, Priority: 0, NetDevClass: 1 }],
          Providers: ['ofi+tcp'],
          NumaCount: 1,
          CoresPerNuma: 2,
        },
        HostSet: '127.0.0.1:10001',
      },
    ]);
  });

  it('tells failures on stdout', async () => {
    expect(await dmg({ NetworkScan: new DaosError('HG') }, 'network', 'scan', '-p', 'bogus')).toMatchObject({
      code: 1,
      out: 'Errors:\n  Hosts     Error\n  -----     -----\n  127.0.0.1 DER_HG(-1020): Transport layer mercury error\n',
      err: 'ERROR: dmg: 1 host had errors\n',
    });
    const json = await dmg({ NetworkScan: new DaosError('HG') }, '-j', 'network', 'scan');
    expect([json.code, JSON.parse(json.out)]).toMatchObject([
      0,
      { response: { host_errors: { 'DER_HG(-1020): Transport layer mercury error': '127.0.0.1:10001' }, HostFabrics: null } },
    ]);
  });
});

describe('dmg container set-owner', () => {
  it('gives a container to a user or a group', async () => {
    const answer = (request: object): object => (
      expect(request).toMatchObject({ poolId: 'p1', contId: 'c1', ownerUser: 'bob@', ownerGroup: '' }),
      { status: 0 }
    );
    expect((await dmg({ ContSetOwner: answer }, 'cont', 'set-owner', '--user', 'bob', 'p1', 'c1')).out).toBe(
      'Container-set-owner command SUCCEEDED\n',
    );
    expect((await dmg({}, 'container', 'set-owner', 'p1', 'c1')).err).toBe(
      "ERROR: dmg: at least one of `--user' or `--group' must be supplied\n",
    );
    const text = 'container set-owner failed: DER_NONEXIST(-1005): The specified entity does not exist\n';
    expect(
      await dmg({ ContSetOwner: new DaosError('NONEXIST') }, 'container', 'set-owner', '--user', 'bob@', 'q1', 'nosuch'),
    ).toMatchObject({
      out: `Container-set-owner command FAILED: ${text}`,
      err: `ERROR: dmg: ${text}`,
    });
  });
});
