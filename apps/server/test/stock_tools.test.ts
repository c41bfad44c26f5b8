// Requests in the form in which DAOS's own dmg sends them.
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';

import { collectLog, nvmeAddDevice, nvmeRebind, poolCreate, storageScan, systemQuery, systemStart } from '@daos/control';
import { unaryMethod } from '@daos/proto';
import {
  CheckActReq,
  CheckActResp,
  CheckDisableReq,
  CheckEnableReq,
  CheckQueryReq,
  CheckQueryResp,
  CheckStartReq,
  CheckStartResp,
} from '@daos/proto/mgmt/check';
import { PoolQueryReq, PoolQueryResp } from '@daos/proto/mgmt/pool';
import { DaosResp } from '@daos/proto/mgmt/svc';
import { SystemStopReq, SystemStopResp } from '@daos/proto/mgmt/system';

import type { ServerContext } from '../src/context.js';
import { querySystem } from '../src/mgmt/system_query.js';
import { TestSystem } from './server_harness.js';

const GIB = 1024n ** 3n;
const STOP = unaryMethod('/mgmt.MgmtSvc/SystemStop', SystemStopReq, SystemStopResp);
const QUERY = unaryMethod('/mgmt.MgmtSvc/PoolQuery', PoolQueryReq, PoolQueryResp);
const CHECK = {
  enable: unaryMethod('/mgmt.MgmtSvc/SystemCheckEnable', CheckEnableReq, DaosResp),
  disable: unaryMethod('/mgmt.MgmtSvc/SystemCheckDisable', CheckDisableReq, DaosResp),
  start: unaryMethod('/mgmt.MgmtSvc/SystemCheckStart', CheckStartReq, CheckStartResp),
  query: unaryMethod('/mgmt.MgmtSvc/SystemCheckQuery', CheckQueryReq, CheckQueryResp),
  repair: unaryMethod('/mgmt.MgmtSvc/SystemCheckRepair', CheckActReq, CheckActResp),
};

let system: TestSystem;
let folder: string;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dsrv-stock-'));
  system = await TestSystem.create();
  await system.start({ autoFormat: true });
  await system.waitJoined();
});
afterAll(async () => {
  await system.remove();
  rmSync(folder, { recursive: true, force: true });
});

const sys = () => system.client.sys;
const create = (label: string, sizes: Partial<Parameters<typeof poolCreate>[1]>) =>
  poolCreate(system.client, {
    user: 'u@',
    userGroup: 'g@',
    properties: [{ number: 1, value: { $case: 'strval', value: label } }],
    ...sizes,
  });

it("refusals to rebind or add an SSD fail the call, because DAOS's dmg ignores the state of the response", async () => {
  const address = '0000:81:00.0';
  for (const { answers, errors } of [
    await nvmeRebind(system.client, address),
    await nvmeAddDevice(system.client, address, { engine: 0, tier: undefined }),
  ]) {
    expect([answers, errors.entries()[0]?.text]).toEqual([[], expect.stringMatching(/0000:81:00.0.*: add it to .* bdev_list/)]);
  }
});

it('a system without members is one to wait for, unless ranks are named', () => {
  const db = { version: 1, state: { members: [], attributes: new Map() } };
  const context = { ms: { requireReplica: () => db }, config: { port: 10001 } } as unknown as ServerContext;
  const query = (ranks: string) => querySystem(context, { sys: sys(), ranks, hosts: '', stateMask: 0 });
  expect(() => query('')).toThrow('raft service unavailable (not started yet?)');
  expect(query('0-1')).toMatchObject({ members: [], absentranks: '0-1' });
});

it('a pool query without bits asks for space, rebuild and disabled ranks', async () => {
  await create('tank', { tierBytes: [GIB / 16n, GIB / 8n] });
  const ask = async (queryMask: bigint) => {
    await system.client.callMs('PoolQueryReq', QUERY, PoolQueryReq.fromPartial({ sys: sys(), id: 'tank', queryMask }));
    const asked = [...readFileSync(system.logFile, 'utf8').matchAll(/POOL_QUERY mask (\d+)/g)];
    return BigInt(asked.at(-1)?.[1] ?? 0) & 0x7fn;
  };
  await ask(0n);
  await system.waitFor(async () => (await ask(0n)) === 0b0101011n);
  await system.waitFor(async () => (await ask(4n)) === 4n);
});

it('sizes that are too small are answered with one that works', async () => {
  const least = async (sizes: Parameters<typeof create>[1]) => {
    const error: unknown = await create('small', sizes).catch((failure: unknown) => failure);
    return (error as { resolution: string }).resolution;
  };
  // 2 targets with 16 MiB each are 6 % of the whole
  expect(await least({ totalBytes: 200_000_000n, tierRatio: [0.06, 0.94] })).toBe('retry the request with a pool size of at least 560 MB');
  await create('least', { totalBytes: 560_000_000n, tierRatio: [0.06, 0.94] });
  expect(await least({ tierBytes: [1000n, 0n] })).toBe('retry the request with at least 32 MiB of SCM on each rank');
  expect(await least({ tierBytes: [GIB / 16n, 1000n] })).toBe('retry the request with at least 32 MiB of NVMe on each rank, or with none');
  const tooMuch = await create('large', { totalBytes: 100n * GIB, tierRatio: [0.06, 0.94] }).catch((failure: unknown) => String(failure));
  const fits = /a pool of (\d+) MB in total would fit/.exec(String(tooMuch))?.[1];
  await create('large', { totalBytes: BigInt(fits ?? 0) * 1_000_000n, tierRatio: [0.06, 0.94] });
});

it('folders in a scan have no PCI address', async () => {
  const { answers } = await storageScan(system.client);
  expect(answers[0]?.response.nvme?.ctrlrs).toMatchObject([{ pciAddr: '', model: 'file', serial: join(system.dir, 'engine0', 'data') }]);
});

describe('the system checker', () => {
  it('refuses requests as DAOS does while it is disabled', async () => {
    const off = {
      domain: 'checker',
      code: 1102,
      description: 'system checker is not enabled',
      resolution: 'enable the system checker and try again',
    };
    const { client } = system;
    await expect(client.callMs('', CHECK.start, CheckStartReq.fromPartial({ sys: sys() }))).rejects.toMatchObject(off);
    await expect(client.callMs('', CHECK.query, CheckQueryReq.fromPartial({ sys: sys() }))).rejects.toMatchObject(off);
    await expect(client.callMs('', CHECK.repair, CheckActReq.fromPartial({ sys: sys(), seq: 1n }))).rejects.toMatchObject(off);
    await expect(client.callMs('', CHECK.start, CheckStartReq.fromPartial({ sys: sys(), uuids: ['nosuch'] }))).rejects.toThrow(
      /label "nosuch"/,
    );
    await expect(client.callMs('', CHECK.disable, CheckDisableReq.fromPartial({ sys: sys() }))).rejects.toMatchObject({ der: 'ALREADY' });
    await expect(client.callMs('', CHECK.enable, CheckEnableReq.fromPartial({ sys: sys() }))).rejects.toMatchObject({
      code: 1101,
      description: 'members not in expected states (AdminExcluded|Stopped): 0',
    });
    await expect(client.callMs('', CHECK.query, CheckQueryReq.fromPartial({ sys: sys(), seqs: [17n] }))).rejects.toThrow(
      'finding 0x11 not found',
    );
    expect((await client.callMs('', CHECK.query, CheckQueryReq.fromPartial({ sys: sys(), shallow: true }))).reports).toEqual([]);
  });
});

it('log collection has all kinds that are asked for', async () => {
  const collect = async (what: Parameters<typeof collectLog>[1], kind: string) =>
    (await collectLog(system.client, what, { folder, kind })).errors
      .entries()
      .map(({ text }) => text)
      .join();
  for (const kind of ['EngineLog', 'ControlLog', 'HelperLog']) expect(await collect('logs', kind)).toBe('');
  for (const kind of ['daos_server version', 'daos_metrics', 'dump-topology']) expect(await collect('serverInfo', kind)).toBe('');
  expect(await collect('systemInfo', 'df -h')).toBe('');
  expect(await collect('systemInfo', 'touch /tmp/x')).toMatch(/does not run "touch/);
  const place = join(folder, hostname().split('.')[0] ?? '');
  expect(readdirSync(place).sort()).toEqual(['AdminLogs', 'ControlLogs', 'DmgNodeLogs', 'EngineLogs', 'GenSystemInfo']);
  expect(readdirSync(join(place, 'GenSystemInfo'))).toEqual(['df_h']);
  expect(readdirSync(join(place, 'DmgNodeLogs')).sort()).toEqual(['daos_metrics_S_0', 'daos_server_dump-topology', 'daos_server_version']);
  expect(readFileSync(join(place, 'DmgNodeLogs', 'daos_metrics_S_0'), 'utf8')).toMatch(/^engine_fake_targets/m);
});

it('a stop that names no steps stops the ranks', async () => {
  for (const force of [false, true]) {
    const stopped = await system.client.callMs('SystemStopReq', STOP, SystemStopReq.fromPartial({ sys: sys(), force }));
    expect(stopped.results).toMatchObject([{ rank: 0, action: 'stop', errored: false, state: 'stopped' }]);
    expect((await systemQuery(system.client)).members).toMatchObject([{ state: 'stopped' }]);
    await systemStart(system.client);
    await system.waitJoined();
  }
});
