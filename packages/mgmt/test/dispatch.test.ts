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
  ['AGAIN', 0],
  ['NOSPACE', 1],
] as const)('a call that ends with DER_%s logs %i errors', async (der, count) => {
  const logged = jest.spyOn(getLogger('mgmt'), 'error').mockImplementation(() => undefined);
  await drpcMethod('PING', PingRankReq, DaosResp, () => Promise.reject(new DaosError(der)))(new Uint8Array(0));
  expect(logged).toHaveBeenCalledTimes(count);
  logged.mockRestore();
});
