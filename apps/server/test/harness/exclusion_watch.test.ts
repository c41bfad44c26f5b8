import { SystemMember } from '@daos/proto/mgmt/system';

import { ExclusionWatch } from '../../src/harness/exclusion_watch.js';

it('an engine is ended when the system has excluded this very incarnation', async () => {
  const aborted: number[] = [];
  const states = ['excluded', 'excluded', 'joined', 'excluded'];
  const instances = states.map((_, rank) => ({
    rank,
    state: 'Ready' as const,
    isCheckMode: rank === 3,
    incarnation: rank === 1 ? '8' : '7',
    abort: () => void aborted.push(rank),
  }));
  const members = states.map((state, rank) => SystemMember.fromPartial({ rank, state, incarnation: 7n }));
  await new ExclusionWatch(instances, async () => members, { debug: () => undefined }).look();
  expect(aborted).toEqual([0]);
});
