import { DaosError } from '@daos/common';

import { ShardClosings } from '../src/ds/shard_closings.js';

describe('a request that fails', () => {
  it.each(['NO_HDL', 'SHUTDOWN'] as const)('with DER_%s is to be resent if a shard was closed since it began', (der) => {
    const closings = new ShardClosings();
    const { count } = closings;
    closings.began();
    expect(closings.errorFor(new DaosError(der, 'refused'), count)).toMatchObject({ der: 'INPROGRESS', cause: { der } });
  });

  it('keeps DER_NO_HDL if the shard was closed before it began', () => {
    const closings = new ShardClosings();
    closings.began();
    expect(closings.errorFor(new DaosError('NO_HDL', 'refused'), closings.count)).toMatchObject({ der: 'NO_HDL' });
  });

  it('keeps an error that the closing cannot have caused', () => {
    const closings = new ShardClosings();
    const { count } = closings;
    closings.began();
    expect(closings.errorFor(new DaosError('EXIST', 'refused'), count)).toMatchObject({ der: 'EXIST' });
  });
});
