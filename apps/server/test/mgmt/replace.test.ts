import { PoolReplaceResp, SystemReplaceReq, SystemReplaceReq_Action as Action } from '@daos/proto/mgmt/replace';

import type { ServerContext } from '../../src/context.js';
import type { CallContext } from '../../src/grpc/chain.js';
import { PoolLocks } from '../../src/mgmt/pools/locks.js';
import { storeRecovery } from '../../src/mgmt/recover/record.js';
import { planned, replaceRank } from '../../src/mgmt/replace/command.js';
import { PoolSteps } from '../../src/mgmt/replace/pool_steps.js';
import { Replacer } from '../../src/mgmt/replace/replacer.js';
import { lastSuccession, neighborsOf, refuseSuccessor, storeSuccession } from '../../src/system/succession.js';
import { SystemDb } from '../../src/system/system_db.js';
import { SystemOp } from '../../src/system/system_state.js';
import { makeMember, makePool } from './records.js';

/** As version 0.8.0 stores it. */
const FROZEN = '{"format":1,"ranks":[0,2],"successor":3,"force":true,"overcommit":false,"result":{"losses":["pool tank"],"notes":[]}}';
const DOMAINS = ['/rack0/a', '/rack0/b', '/rack1/c', '/rack0/a'];

let db: SystemDb;

beforeEach(async () => {
  db = new SystemDb(async (entry) => db.apply(entry));
  for (const [rank, faultDomain] of DOMAINS.entries())
    await db.addMember(makeMember(rank, { state: 'Joined', uuid: `${rank}1111111-1111-4111-8111-111111111111`, faultDomain }));
});

const plan = (rank: number, successor: number, force = false) =>
  planned(db.state, SystemReplaceReq.fromPartial({ rank, successor, force }));
const begin = (rank: number, successor: number) => db.commit(() => storeSuccession(plan(rank, successor)));
const store = (text: string) => db.commit(() => ({ op: SystemOp.UPDATE_ATTRIBUTES, attributes: { 'mgmt.succession': text } }));

describe('the record of a replacement', () => {
  it('is read as 0.8.0 has stored it, and refused in a later format', async () => {
    await store(FROZEN);
    expect(lastSuccession(db.state)).toEqual({
      ranks: [0, 2],
      successor: 3,
      force: true,
      overcommit: false,
      result: { losses: ['pool tank'], notes: [] },
    });
    expect(plan(1, 3)).toEqual({ ranks: [1], successor: 3, force: false, overcommit: false });
    await store(FROZEN.replace('"format":1', '"format":2'));
    expect(() => plan(1, 3)).toThrow(/upgrade this server/);
  });

  it('changes only its options when the command is repeated, and excludes other uses of the successor', async () => {
    await begin(0, 3);
    expect(plan(0, 3, true)).toMatchObject({ ranks: [0], successor: 3, force: true });
    for (const rank of [0, 1]) expect(() => plan(rank, 2)).toThrow(/rank 3 is still replacing rank 0/);
    expect(() => refuseSuccessor(db.state, [1, 3])).toThrow(/rank 3 is replacing rank 0/);
  });

  it('takes another successor when the first has failed', async () => {
    await begin(0, 3);
    await db.commit((state) => ({ op: SystemOp.UPDATE_MEMBER, member: { ...state.memberByRank(3)!, state: 'Excluded' } }));
    expect(plan(0, 2)).toMatchObject({ ranks: [0, 3], successor: 2 });
    expect(() => plan(1, 2)).toThrow(/still replacing/);
  });

  it('knows the neighbors of a successor at each level', () => {
    expect(neighborsOf(db.state, 3)).toEqual([[0], [0, 1]]);
  });
});

it('stores no replacement that a pool refuses, as one below feature level 7 does', async () => {
  await db.addPool({ ...makePool('old'), state: 'Ready' });
  const context = { ms: { requireLeader: () => db } } as unknown as ServerContext;
  const { ask } = PoolSteps.prototype;
  PoolSteps.prototype.ask = async () => PoolReplaceResp.fromPartial({ state: 'refused', detail: 'run dmg pool upgrade old' });
  try {
    const request = SystemReplaceReq.fromPartial({ action: Action.START, rank: 0, successor: 3, overcommit: true });
    await expect(replaceRank(context, new Replacer(context))(request, {} as CallContext)).rejects.toThrow('dmg pool upgrade old');
    expect(lastSuccession(db.state)).toBeUndefined();
  } finally {
    PoolSteps.prototype.ask = ask;
  }
});

describe('a pool that does not respond', () => {
  it('refuses a replacement, with the remedy, only if a recovery has given it up', async () => {
    const pool = { ...makePool('solo'), state: 'Ready' as const };
    await db.addPool(pool);
    const context = { ms: { requireLeader: () => db, requireReplica: () => db }, harness: { waitReadyClient: async () => ({}) } };
    const steps = new PoolSteps(context as unknown as ServerContext, new PoolLocks(), plan(0, 3), {} as CallContext);
    await expect(steps.ask(pool, 'query')).rejects.toThrow(/unable to find any available service ranks/);
    await db.commit(() => storeRecovery({ givenUp: [], lostPools: [pool.uuid] }));
    expect(await steps.ask(pool, 'query')).toMatchObject({
      state: 'refused',
      detail: expect.stringContaining('dmg pool destroy --force --recursive solo'),
    });
  });
});
