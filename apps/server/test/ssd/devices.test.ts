import { NvmeDevState, SmdDevice } from '@daos/proto/ctl/smd';

import { describeDevices } from '../../src/ssd/devices.js';
import { FakeSsd } from './fake_ssd.js';

const LINK = '/run/daos_server/nvme/0/0000:81:00.0';

function described(...states: NvmeDevState[]): unknown[] {
  const devices = states.map((devState) => SmdDevice.fromPartial({ ctrlr: { pciAddr: LINK, devState } }));
  return describeDevices(devices, [{ ssd: new FakeSsd(1, LINK) }]).map(({ ctrlr }) => `${ctrlr?.pciAddr} ${ctrlr?.serial}`);
}

it('shows the PCI address of a link, and the SSD there until a faulty device has a successor', () => {
  expect(described(NvmeDevState.EVICTED)).toEqual(['0000:81:00.0 S1']);
  expect(described(NvmeDevState.EVICTED, NvmeDevState.NEW)).toEqual(['0000:81:00.0 ', '0000:81:00.0 S1']);
});
