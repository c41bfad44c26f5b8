import { DaosError, nsToHlc } from '@daos/common';
import { TierFullError } from '@daos/vos';

import { SpaceWait } from '../src/ds/space_wait.js';
import type { ObjHead } from '../src/rpc.js';

const FULL = new TierFullError('nvme', 'the data file is full');
const AGAIN = { der: 'UPDATE_AGAIN' };
const epochAt = (seconds: number): bigint => nsToHlc(BigInt(seconds) * 1_000_000_000n);

describe('a writer in a full pool', () => {
  let nowSeconds: number;
  let isReclaimable: boolean;
  let wait: SpaceWait;

  beforeEach(() => {
    nowSeconds = 100;
    isReclaimable = true;
    wait = new SpaceWait({ now: () => epochAt(nowSeconds), reclaimFor: () => isReclaimable });
  });

  const write = ({ ageSeconds = 0, leftMs = 20_000, dataLength = 1 << 20, pool = 'tank' } = {}) => ({
    input: { head: { pool, dtiHlc: epochAt(nowSeconds - ageSeconds) } as ObjHead },
    dataLength,
    timeLeftMs: () => leftMs,
  });

  it('retries only while space is reclaimable and its deadline permits', () => {
    expect(wait.reported(write(), FULL)).toMatchObject(AGAIN);
    expect(wait.reported(write({ leftMs: 3000 }), FULL)).toBe(FULL);
    isReclaimable = false;
    expect(wait.reported(write(), FULL)).toBe(FULL);
  });

  it('does not wait for a full file system', () => {
    const diskFull = new DaosError('NOSPACE', 'the disk is full');
    expect(wait.reported(write(), diskFull)).toBe(diskFull);
  });

  it('takes precedence over new bulk writes to its pool once it is overdue', async () => {
    wait.reported(write(), FULL);
    expect(wait.refusal(write())).toBeUndefined();
    wait.reported(write({ ageSeconds: 10 }), FULL);
    await expect(wait.refusal(write())).rejects.toMatchObject(AGAIN);
    for (const other of [{ ageSeconds: 10 }, { dataLength: 100 }, { pool: 'other' }, { leftMs: 3000 }]) {
      expect(wait.refusal(write(other))).toBeUndefined();
    }
    nowSeconds += 5;
    expect(wait.refusal(write())).toBeUndefined();
  });
});
