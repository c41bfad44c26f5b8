import { systemClock } from '@daos/gurt';

import { DtxCalls } from '../src/ds/calls.js';
import { DtxCommitter } from '../src/ds/committer.js';
import { DtxStanding, type DtxHost, type DtxShard } from '../src/ds/index.js';
import { dtxStanding } from '../src/ds/known.js';
import { DtxDecider } from '../src/ds/resync/decider.js';
import { DtxUnderWay } from '../src/ds/under_way.js';

const { UNKNOWN, UNDECIDED, PREPARED, COMMITTED } = DtxStanding;
const TRY = { id: { uuid: 'client', hlc: 5n }, epoch: 5n };
const targetOf = (rank: number) => ({ rank, target: 0, shard: 0 });

interface Case {
  readonly participants: number[];
  /** By rank; the others are silent. */
  readonly says: Record<number, DtxStanding>;
  readonly isCopy?: boolean;
  readonly isUnclean?: boolean;
  readonly wasRefilled?: boolean;
  /** Of the pool map, once the leader has said whether the container is unclean. */
  readonly laterVersion?: number;
}

/** What rank 0 does with a wide transaction. Ranks 0 to 2 are in service. */
async function decide({ participants, says, isCopy = true, isUnclean = true, wasRefilled = false, laterVersion = 5 }: Case) {
  let version = 5;
  let outcome = 'waits';
  const dtx = {
    ...TRY,
    participants: participants.map(targetOf),
    version: 3,
    isCopy,
    isWide: true,
    isReindexed: false,
    isCommitted: false,
  };
  const shard: DtxShard = {
    newestForgotten: 0n,
    dtxOpen: () => [dtx],
    dtxCheck: () => ({ state: 'prepared', epoch: TRY.epoch, version: 3, isCopy }),
    dtxCommit: async () => ((outcome = 'commits'), 1),
    dtxAbort: async () => void (outcome = 'aborts'),
    dtxMarkCommittable: () => undefined,
    flush: async () => undefined,
  };
  const host: DtxHost = {
    clock: systemClock,
    peers: { commit: async () => undefined, abort: async () => undefined, check: async ({ rank }) => [says[rank] ?? UNDECIDED] },
    now: () => 9n,
    mapVersion: () => version,
    isHere: ({ rank }) => rank === 0,
    isUnclean: async () => ((version = laterVersion), isUnclean),
    inService: async (_, targets) => targets.filter(({ rank }) => rank <= 2),
    members: async () => [0, 1, 2].map((rank) => ({ ...targetOf(rank), since: wasRefilled ? 4 : 1 })),
    withShard: async (_, work) => work(shard),
  };
  const calls = new DtxCalls(host);
  const decider = new DtxDecider(host, calls, new DtxUnderWay(), new DtxCommitter(host, calls));
  const inDoubt = await decider.decide({ pool: 'pool', container: 'container' }, [dtx]);
  return { outcome, isInDoubt: inDoubt.length > 0, vote: dtxStanding(shard, TRY, false) };
}

describe('a copy of a transaction in doubt', () => {
  it.each<[string, string, Case]>([
    ['waits', 'a participant holds it', { participants: [9, 1], says: { 1: PREPARED, 2: UNKNOWN }, isUnclean: false }],
    ['waits', 'its target is the first participant', { participants: [0, 1], says: { 1: PREPARED, 2: UNKNOWN } }],
    ['commits', 'any participant has committed', { participants: [1, 2], says: { 1: UNKNOWN, 2: COMMITTED } }],
    ['commits', 'only another copy knows of the commit', { participants: [9, 1], says: { 1: UNKNOWN, 2: COMMITTED } }],
    ['waits', 'a target in service is silent', { participants: [9, 1], says: { 1: UNKNOWN } }],
    ['aborts', 'no target knows it', { participants: [9, 1], says: { 1: UNKNOWN, 2: UNKNOWN } }],
    ['waits', 'all participants are excluded', { participants: [8, 9], says: { 1: UNKNOWN, 2: UNKNOWN } }],
    ['aborts', 'all participants are given up', { participants: [8, 9], says: { 1: UNKNOWN, 2: UNKNOWN }, isUnclean: false }],
  ])('%s if %s, and has no vote', async (outcome, _, facts) => {
    expect(await decide(facts)).toMatchObject({ outcome, vote: UNKNOWN });
  });
});

describe('a transaction with a lost participant', () => {
  const lost = { participants: [9, 0, 1], isCopy: false };

  it('is in doubt only in an unclean container', async () => {
    expect(await decide({ ...lost, says: { 1: PREPARED } })).toEqual({ outcome: 'waits', isInDoubt: true, vote: PREPARED });
    expect(await decide({ ...lost, says: {}, isUnclean: false })).toMatchObject({ outcome: 'waits', isInDoubt: false });
  });

  it('asks a participant whose return has made the container healthy meanwhile', async () => {
    const healthy = { participants: [9, 0], says: { 9: UNKNOWN }, isCopy: false, isUnclean: false };
    expect(await decide(healthy)).toMatchObject({ outcome: 'commits' });
    expect(await decide({ ...healthy, laterVersion: 7 })).toMatchObject({ outcome: 'aborts' });
  });

  it('aborts if another participant does not know it, unless that was refilled since', async () => {
    expect(await decide({ ...lost, says: { 1: UNKNOWN } })).toMatchObject({ outcome: 'aborts' });
    expect(await decide({ ...lost, says: { 1: UNKNOWN }, wasRefilled: true })).toMatchObject({ outcome: 'waits' });
  });
});
