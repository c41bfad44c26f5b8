import { DaosError } from '@daos/common';

import { fullPool } from '../../src/thrash/operations/faults/full_pool.js';

type Put = (key: string, value: Buffer, options?: object) => Promise<void>;

/** One shard is away for longer than the filler's short deadline, and a write with the usual one gets `answer`. */
function away(answer: DaosError): Put {
  return (_key, _value, options) => Promise.reject(options ? new DaosError('NVME_IO', 'away') : answer);
}

function fill(put: Put): Promise<unknown> {
  const filler = { kvCreate: () => ({ put }), [Symbol.asyncDispose]: async () => undefined };
  const none = () => undefined;
  const pool = { contCreate: none, contOpen: () => filler };
  const world = { pool, configuration: {}, conditions: { begin: none }, nextStamp: () => 1, log: none, eventually: none };
  return fullPool.run(world as never, { linger: none } as never);
}

it('the filler waits for a failed device like any client, and still reports damage', async () => {
  await expect(fill(away(new DaosError('NOSPACE', 'full')))).resolves.toBeUndefined();
  await expect(fill(away(new DaosError('IO', 'lost')))).rejects.toMatchObject({ der: 'IO' });
});

it('does not fill the whole pool with small values after a large one has timed out', async () => {
  let small = 0;
  await fill(async (_key, { length }) => {
    if (length === 1 << 20) throw new DaosError('TIMEDOUT', 'paused');
    if (++small === 5000) throw new DaosError('NOSPACE', 'full');
  });
  expect(small).toBe(128);
});
