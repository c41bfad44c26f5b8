import { join } from 'node:path';

import { deviceSetFaulty, hostActivity, smdQuery, storageScan, systemQuery } from '@daos/control';
import { DrpcModule, SrvMethod, drpcCall } from '@daos/drpc';
import { MsHealthResp } from '@daos/proto/srv/srv';
import { jest } from '@jest/globals';

import { EngineStorage } from '../../src/harness/storage.js';
import { CriticalWarning } from '../../src/ssd/smart_log.js';
import { newSystem, removeSystems, running } from '../server_fixture.js';
import type { TestSystem } from '../server_harness.js';
import { FakeSsd } from './fake_ssd.js';

const [data, metadata] = [new FakeSsd(1, '/dev0'), new FakeSsd(2, undefined)];
let leader: TestSystem;
/** It has the SSDs, and no replica of the system database. */
let other: TestSystem;

beforeAll(async () => {
  leader = await running();
  other = Object.assign(await newSystem(), { leaderPort: leader.port, fabricPort: 21_000 });
  jest.spyOn(EngineStorage.prototype, 'ssds').mockImplementation(function (this: EngineStorage) {
    return this.mount === other.mount() ? [data, metadata] : [];
  });
  await other.start({ autoFormat: true });
  await other.waitFor(() => other.logText().includes('all 1 engines of this server have joined'));
});
afterAll(async () => {
  await removeSystems();
  jest.restoreAllMocks();
});

const devices = async (health = true) =>
  (await smdQuery(other.client, { about: 'devices', health })).answers[0]?.response.ranks[0]?.devices;
const reason = async () => (await systemQuery(leader.client)).members.find(({ rank }) => rank === 1)?.info;

async function warningsForPools(system: TestSystem): Promise<MsHealthResp['ssdWarnings']> {
  const socket = join(system.dir, 'run', 'daos_server.sock');
  return MsHealthResp.decode(await drpcCall(socket, DrpcModule.SRV, SrvMethod.MS_HEALTH, new Uint8Array(0), { timeoutMs: 60_000 }))
    .ssdWarnings;
}

it('lists both SSDs with their identity, and their SMART logs beside the errors that the engine has counted', async () => {
  expect(await devices()).toMatchObject([
    { ctrlr: { pciAddr: '/dev0', model: 'Fast SSD', serial: 'S1', fwRev: '1.0', healthStats: { bioReadErrs: 3, temperature: 313 } } },
    { roleBits: 6, ctrlr: { pciAddr: '0000:82:00.0', healthStats: { percentageUsed: 7, availSpare: 100 } } },
  ]);
  expect((await devices(false))?.map(({ ctrlr }) => [ctrlr?.serial, ctrlr?.healthStats])).toEqual([
    ['S1', undefined],
    ['S2', undefined],
  ]);
  const { answers } = await storageScan(other.client, { health: true });
  expect(answers[0]?.response.nvme?.ctrlrs.at(-1)).toMatchObject({
    pciAddr: '0000:82:00.0',
    socketId: 1,
    healthStats: { temperature: 313 },
  });
});

it('does not set the metadata SSD faulty', async () => {
  const { errors } = await deviceSetFaulty(other.client, (await devices(false))![1]!.uuid);
  expect(errors.entries()[0]?.text).toContain('dmg system replace --rank=1');
});

it('brings a critical warning to the rank, the pools and the console, with one event, until it ends', async () => {
  data.warn(CriticalWarning.RELIABILITY);
  for (let i = 0; i < 3; i++) expect((await devices())?.[0]?.ctrlr?.healthStats?.devReliabilityWarn).toBe(true);
  await leader.waitFor(async () => (await warningsForPools(leader)).length > 0);
  const text = await reason();
  expect(text).toMatch(`--ranks=1 --target-idx=0,1 POOL; after the rebuilds, run: dmg storage set nvme-faulty --host ${other.address} `);
  for (const system of [leader, other]) {
    expect(await warningsForPools(system)).toEqual([{ rank: 1, text, command: 'dmg storage query list-devices --health --rank=1' }]);
  }
  const activity = (await hostActivity(other.client, [])).answers[0]?.response;
  expect(activity?.ssds.map(({ isFailing }) => isFailing)).toEqual([true, false]);
  expect(activity?.events.filter(({ name }) => name === 'device_health_warning')).toHaveLength(1);
  expect(other.logText().match(/RAS id: \[device_health_warning\]/g)).toHaveLength(1);
  data.warn(0);
  await devices();
  await leader.waitFor(async () => (await reason()) === '');
});
