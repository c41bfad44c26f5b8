import type { RpcTransport } from '@daos/control';

import { HostCaller } from '../../src/system/host_caller.js';
import { makeMember } from './records.js';

it('a rank whose server has no superblock fails to start, and needs no stop', async () => {
  const member = makeMember(1);
  const hosts = new HostCaller(member.address, async () => ({ results: [] }), {} as RpcTransport);
  expect(await hosts.onMembers('StartRanks', [member], false)).toMatchObject([
    { rank: 1, errored: true, msg: expect.stringContaining('mount it') },
  ]);
  expect(await hosts.onMembers('StopRanks', [member], false)).toEqual([]);
});
