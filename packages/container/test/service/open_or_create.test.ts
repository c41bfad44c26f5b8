import { DaosError, uuidGenerate } from '@daos/common';
import type { VosContainer } from '@daos/vos';

import { openOrCreate } from '../../src/ds/open_or_create.js';

const UUID = uuidGenerate();
const OPEN = {} as VosContainer;

/** A shard without containers; `create` says what comes of making one, `isMade` whether it is there at once. */
function shard(isMade: boolean, create: () => Promise<void>) {
  let isThere = false;
  return {
    containerCreate: () => {
      isThere = isMade;
      return create();
    },
    containerOpen: () => {
      if (!isThere) throw new DaosError('NONEXIST');
      return OPEN;
    },
  };
}

describe('a container that is new on a target', () => {
  it('is open before it is durable', async () => {
    expect(
      await openOrCreate(
        shard(true, () => new Promise(() => undefined)),
        UUID,
      ),
    ).toBe(OPEN);
  });

  it('is not open when it is refused, for the reason that is told', async () => {
    const full = shard(false, () => Promise.reject(new DaosError('NOSPACE')));
    await expect(openOrCreate(full, UUID)).rejects.toMatchObject({ der: 'NOSPACE' });
  });
});
