import { jest } from '@jest/globals';

import { DaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { encodeMessage } from '@daos/proto';
import { DaosResp, FailureDetail, PingRankReq } from '@daos/proto/mgmt/svc';

import { drpcMethod } from '../src/ds/dispatch.js';

it('a failed call answers its status, and behind it what is wrong', async () => {
  const method = drpcMethod('PING', PingRankReq, DaosResp, () => Promise.reject(new DaosError('BUSY', 'rank 3 is starting')));
  const answer = await method(encodeMessage(PingRankReq, PingRankReq.fromPartial({ rank: 3 })));
  expect(DaosResp.decode(answer).status).toBe(new DaosError('BUSY').status);
  expect(FailureDetail.decode(answer).detail).toBe('rank 3 is starting');
});

it.each([
  ['POOL_UPGRADE', 'AGAIN', 0],
  ['POOL_UPGRADE', 'NOSPACE', 1],
  ['POOL_CREATE', 'AGAIN', 1],
] as const)('%s that ends with DER_%s logs %i errors', async (name, der, count) => {
  const logged = jest.spyOn(getLogger('mgmt'), 'error').mockImplementation(() => undefined);
  await drpcMethod(name, PingRankReq, DaosResp, () => Promise.reject(new DaosError(der)))(new Uint8Array(0));
  const errors = logged.mock.calls.length;
  logged.mockRestore();
  expect(errors).toBe(count);
});
