import { jest } from '@jest/globals';

import { MapOp } from '@daos/common';
import { successionBegin } from '@daos/common/internal';

import type { FaultyDevice } from '../../src/ds/faults/faulty_devices.js';
import { poolReplace } from '../../src/ds/membership/succession.js';
import type { LeaderDuties } from '../../src/ds/service/leader_duties.js';
import { ReplaceAction } from '../../src/membership_rpc.js';
import { ServiceFixture } from '../service_fixture.js';

const DEVICE = { rank: 1, uuid: '9b7bc6e7-48c4-43f7-a607-deb01b50b9c1', targets: [0], reason: 'its data file is missing' };
const BLOCKED = {
  state: 'refused',
  detail: expect.stringMatching(/^pool tank: device .* dmg pool exclude --force --ranks=1 --target-idx=0 tank/),
};

let fixture: ServiceFixture;
afterEach(async () => {
  jest.restoreAllMocks();
  await fixture.remove();
});

it.each([
  ['blocked when its rebuild has stalled beside a faulty device in service', ['rebuild_stalled'], [DEVICE], BLOCKED],
  ['filling while its rebuild advances beside such a device', [], [DEVICE], { state: 'filling' }],
  ['filling when its rebuild has stalled for another reason', ['rebuild_stalled'], [], { state: 'filling' }],
  ['filling when the faulty device is not in service', ['rebuild_stalled'], [{ ...DEVICE, rank: 2 }], { state: 'filling' }],
])('a replacement is %s', async (_, kinds: string[], devices: FaultyDevice[], expected) => {
  fixture = new ServiceFixture();
  await fixture.create({ featureLevel: 7 });
  const { service } = fixture;
  (await service.change(async (tx) => service.replaceMap(tx, successionBegin(service.map, 1, 2), MapOp.EXTEND, undefined)))();
  const failures = { faults: kinds.map((kind) => ({ kind })), watch: { faultyDevices: async () => devices } };
  jest.spyOn(service, 'duties', 'get').mockReturnValue({ failures } as unknown as LeaderDuties);
  expect(await poolReplace(service, ReplaceAction.QUERY, { ranks: [1], successor: 2, neighbors: [], force: true })).toMatchObject(expected);
});
