import { DaosError } from '@daos/common';

import { fullPool } from '../../src/thrash/operations/faults/full_pool.js';

/** One shard is away for longer than the filler's short deadline, and a write with the usual one gets `answer`. */
function fill(answer: DaosError): Promise<unknown> {
  const put = (_key: string, _value: Buffer, options?: object) => Promise.reject(options ? new DaosError('NVME_IO', 'away') : answer);
  const filler = { kvCreate: () => ({ put }), [Symbol.asyncDispose]: async () => undefined };
  const none = () => undefined;
  const pool = { contCreate: none, contOpen: () => filler };
  const world = { pool, configuration: {}, conditions: { begin: none }, nextStamp: () => 1, log: none, eventually: none };
  return fullPool.run(world as never, { linger: none } as never);
}

it('the filler waits for a failed device like any client, and still reports damage', async () => {
  await expect(fill(new DaosError('NOSPACE', 'full'))).resolves.toBeUndefined();
  await expect(fill(new DaosError('IO', 'lost'))).rejects.toMatchObject({ der: 'IO' });
});
