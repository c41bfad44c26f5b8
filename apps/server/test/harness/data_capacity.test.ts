import { StorageScanReq } from '@daos/proto/ctl/storage';

import { storageScan } from '../../src/ctl/storage_scan.js';
import { faultDataPlaneNotStarted } from '../../src/faults.js';
import { rankUsage } from '../../src/system/capacity.js';

const BYTES = 1n << 30n;
const MEMBER = { rank: 0, uuid: 'engine' };

/** A server whose engine has joined with two data directories, and is in `next` after a wait. */
function server(next: string) {
  const devices = ['/a', '/b'].map((uuid, i) => ({ uuid, ctrlr: { pciAddr: uuid }, tgtIds: [i], totalBytes: BYTES, availBytes: BYTES }));
  const scmCapacity = async () => ({ totalBytes: BYTES, freeBytes: BYTES, reserveBytes: 0n });
  const instance = {
    ...MEMBER,
    state: 'Starting',
    config: { targets: 2, scm: {}, data: { storageClass: 'file', sizeBytes: BYTES } },
    storage: {
      dataFolders: ['/a', '/b'],
      dataPaths: ['/a', '/b'],
      blockDevices: [],
      ssds: () => [],
      formatNeed: () => 'none',
      scmCapacity,
    },
    requireClient: () => ({ call: async () => ({ devices }) }),
    waitState: async (states: string[]): Promise<boolean> => states.includes((instance.state = next)),
  };
  return { harness: { instances: [instance] }, ms: {}, config: {} };
}

describe.each(['this', 'another'])('the free space of a rank on %s host that is still starting', (host) => {
  const usage = (next: string) => {
    const context = server(next);
    const transport = { call: (_to: string, _method: unknown, request: StorageScanReq) => storageScan(context as never, request) };
    return rankUsage(MEMBER as never, [], (host === 'this' ? context.harness : { instances: [] }) as never, transport as never);
  };

  it('is that of its devices once it is ready', async () => {
    expect((await usage('Ready')).data?.availableBytes).toBe(2n * BYTES);
  });

  it('is not taken for zero if it starts slowly', async () => {
    await expect(usage('Starting')).rejects.toThrow(faultDataPlaneNotStarted().message);
  });
});

it('a scan without usage does not wait for an engine', async () => {
  const scan = await storageScan(server('Starting') as never, StorageScanReq.fromPartial({ scm: {}, nvme: {} }));
  expect(scan.nvme?.ctrlrs.map(({ serial }) => serial)).toEqual(['/a', '/b']);
});
