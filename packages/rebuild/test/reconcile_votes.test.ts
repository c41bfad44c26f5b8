import { DtxStanding } from '@daos/dtx/ds';

import { isCommitted } from '../src/ds/reconcile/transactions.js';

const { COMMITTED, FORGOTTEN, PREPARED, UNDECIDED, UNKNOWN } = DtxStanding;
const vote = (standing: DtxStanding, moment: bigint, isComplete = true) => ({ standing, moment, isComplete });

describe('a transaction that is prepared in a restored image', () => {
  it.each([
    ['commits if only an older image does not know it', [vote(UNKNOWN, 1n)], true],
    ['commits if a newer image has prepared it than the one that does not know it', [vote(UNKNOWN, 3n), vote(PREPARED, 4n)], true],
    ['commits if any image has committed it', [vote(COMMITTED, 1n), vote(FORGOTTEN, 3n)], true],
    ['commits if the target that does not know it may have been emptied', [vote(UNKNOWN, 3n, false)], true],
    ['aborts if an image of the same moment does not know it', [vote(UNKNOWN, 2n)], false],
    ['aborts if a newer image does not know it', [vote(UNKNOWN, 3n)], false],
  ])('%s', (_, others, expected) => {
    expect(isCommitted([vote(PREPARED, 2n), ...others])).toBe(expected);
  });

  it('is not decided while a participant is preparing it', () => {
    expect(() => isCommitted([vote(PREPARED, 2n), vote(UNDECIDED, 2n)])).toThrow(/INPROGRESS/);
  });
});
