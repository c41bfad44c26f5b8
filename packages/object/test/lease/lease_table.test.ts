import { ManualClock } from '@daos/gurt/testing';

import { LeaseTable, type Caller, type LeaseKey, type Session } from '../../src/ds/session/lease_table.js';
import { CONTENDED_MS, LeaseLevel, SESSION_EXPIRY_MS, SESSION_VALID_MS, SessionStatus, type SessionPoll } from '../../src/rpc.js';

const { NONE, SHARED, EXCLUSIVE } = LeaseLevel;
const callerOf = (name: string, dtiHlc = 1n) => ({ handle: name, dtiClient: name, dtiHlc }) as Caller;
const keyOf = (hi: bigint, dkey?: string): LeaseKey => ({ oid: { hi, lo: 7n }, dkey: dkey ? Buffer.from(dkey) : undefined });
const [HOLDER, OTHER, KEY] = [callerOf('holder'), callerOf('other'), keyOf(1n)];

describe('the leases of a target', () => {
  let clock: ManualClock;
  let table: LeaseTable;
  let session: Session;
  const poll = (fields: Partial<SessionPoll> = {}, caller = HOLDER) =>
    table.poll(caller, 1, { instance: 1n, isClosing: false, waitMs: 0, ownLo: undefined, received: 0, completed: [], ...fields });

  beforeEach(async () => {
    let instances = 0n;
    clock = new ManualClock();
    table = new LeaseTable(clock, () => ++instances, undefined, 4);
    session = table.find(HOLDER, (await poll({ instance: 0n })).instance)!;
  });

  it.each([
    [SHARED, SHARED, false],
    [SHARED, NONE, true],
    [EXCLUSIVE, SHARED, true],
    [EXCLUSIVE, NONE, true],
  ])('at level %d, for an access that leaves level %d, are recalled: %s', async (level, keep, isRecalled) => {
    table.grant(session, KEY, level);
    expect(table.blockers(HOLDER, KEY, keep)).toBeUndefined();
    expect(table.blockers(OTHER, KEY, keep)).toEqual(isRecalled ? [session] : undefined);
    expect((await poll()).recalls).toMatchObject(isRecalled ? [{ number: 1, level: keep, oid: KEY.oid }] : []);
    await poll({ received: 1, completed: [1] });
    expect(table.blockers(OTHER, KEY, keep)).toBeUndefined();
  });

  it('answer a pending poll with a recall, and repeat it until it was received', async () => {
    table.grant(session, KEY, EXCLUSIVE);
    const pending = poll({ waitMs: 1000 });
    table.blockers(OTHER, KEY, NONE);
    const replies = [await pending, await poll(), await poll({ received: 1 })];
    expect(replies.map(({ recalls }) => recalls.length)).toEqual([1, 1, 0]);
    expect(table.blockers(OTHER, KEY, NONE)).toEqual([session]);
  });

  it('of a silent client block until it distrusts them if they are shared, and until it is fenced if they are exclusive', async () => {
    table.grant(session, keyOf(1n), SHARED);
    table.grant(session, keyOf(2n), EXCLUSIVE);
    const state = () => [...[1n, 2n].map((hi) => table.blockers(OTHER, keyOf(hi), NONE) !== undefined), table.isFenced(HOLDER, true)];
    clock.advance(SESSION_VALID_MS - 1);
    expect(state()).toEqual([true, true, false]);
    clock.advance(SESSION_EXPIRY_MS - SESSION_VALID_MS);
    expect(state()).toEqual([false, true, false]);
    clock.advance(1000);
    expect(state()).toEqual([false, false, true]);
    expect((await poll()).status).toBe(SessionStatus.EXPIRED);
    await poll({ instance: 0n }, callerOf('holder', 5n));
    expect([4n, 6n].map((begun) => table.isFenced(callerOf('holder', begun), false))).toEqual([true, false]);
  });

  it('of one dkey conflict with the whole object, not with other dkeys', () => {
    table.grant(session, keyOf(1n, 'a'), EXCLUSIVE);
    expect([keyOf(1n, 'b'), keyOf(1n, 'a'), KEY].map((key) => table.blockers(OTHER, key, NONE)?.length)).toEqual([undefined, 1, 1]);
  });

  it("cover every object of a session's own range without a request", async () => {
    await poll({ ownLo: 7n });
    expect(table.blockers(OTHER, keyOf(99n), NONE)).toEqual([session]);
    await poll({ received: 1, completed: [1] });
    expect(table.blockers(OTHER, keyOf(99n), NONE)).toBeUndefined();
  });

  it('are not granted again while an object is contended', () => {
    table.grant(session, KEY, EXCLUSIVE);
    table.blockers(OTHER, KEY, SHARED);
    expect(table.ceiling(KEY)).toBe(SHARED);
    clock.advance(CONTENDED_MS);
    expect(table.ceiling(KEY)).toBe(EXCLUSIVE);
  });

  it('are limited: the oldest are recalled, and at twice the limit none is granted', async () => {
    const granted = Array.from({ length: 9 }, (_, i) => table.grant(session, keyOf(BigInt(i)), SHARED));
    expect(granted).toEqual([...Array(8).fill(SHARED), NONE]);
    expect((await poll()).recalls.map(({ oid }) => oid.hi)).toEqual([0n, 1n, 2n, 3n]);
  });
});
