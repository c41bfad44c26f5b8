import type { RpcRequest } from '@daos/cart';
import { DaosError, type DerName } from '@daos/common';

import { ShardClosings } from '../src/ds/shard_closings.js';

const REQUEST = {} as RpcRequest<unknown>;

function failing(closings: ShardClosings, der: DerName) {
  return closings.retryable(() => Promise.reject(new DaosError(der, 'refused')))(REQUEST);
}

describe('a request that fails', () => {
  it.each(['NO_HDL', 'SHUTDOWN'] as const)('with DER_%s is to be resent if a shard was closed since it began', async (der) => {
    const closings = new ShardClosings();
    const reply = failing(closings, der);
    closings.began();
    await expect(reply).rejects.toMatchObject({ der: 'INPROGRESS', cause: { der } });
  });

  it('keeps DER_NO_HDL if the shard was closed before it began', async () => {
    const closings = new ShardClosings();
    closings.began();
    await expect(failing(closings, 'NO_HDL')).rejects.toMatchObject({ der: 'NO_HDL' });
  });

  it('keeps an error that the closing cannot have caused', async () => {
    const closings = new ShardClosings();
    const reply = failing(closings, 'EXIST');
    closings.began();
    await expect(reply).rejects.toMatchObject({ der: 'EXIST' });
  });
});
