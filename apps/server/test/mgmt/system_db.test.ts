import { MEMBER_STATES, type MemberState } from '@daos/control';

import { isLegalTransition } from '../../src/system/member.js';
import { SystemDb } from '../../src/system/system_db.js';
import { SystemState } from '../../src/system/system_state.js';
import { makeMember, makePool } from './records.js';

/** A database whose log is a list; another copy can be made from it. */
function listDb(): { db: SystemDb; entries: Uint8Array[] } {
  const entries: Uint8Array[] = [];
  const db: SystemDb = new SystemDb(async (entry) => {
    await Promise.resolve();
    entries.push(entry);
    db.apply(entry);
  });
  return { db, entries };
}

describe('system database', () => {
  it('replays to the same state from its log: members, pools, attributes', async () => {
    const { db, entries } = listDb();
    await db.addMember(makeMember(0));
    await db.addMember(makeMember(1));
    const pool = makePool('tank');
    await db.addPool(pool);
    await db.addPool(makePool('gone'));
    await db.updateMember(0, () => ({ info: 'changed' }));
    await db.updatePool(pool.uuid, () => ({ state: 'Ready', label: 'lake' }));
    await db.removePool(db.findPool('gone').uuid);
    await db.commit(() => ({ op: 3, uuid: db.state.memberByRank(1)?.uuid ?? '' }));
    await db.setAttributes({ a: '1', b: '2' });
    await db.setAttributes({ a: '' });
    const copy = listDb().db;
    for (const entry of entries) copy.apply(entry);
    expect(copy.state.snapshot()).toEqual(db.state.snapshot());
    expect(copy.state.poolByLabel('tank')).toBeUndefined();
    expect(copy.findReadyPool('lake').uuid).toBe(pool.uuid);
    expect([...copy.state.attributes]).toEqual([['b', '2']]);
    expect(copy.version).toBe(10);
  });

  it('is equal after a snapshot was taken and restored', async () => {
    const { db } = listDb();
    await db.addMember(makeMember(3));
    await db.addPool(makePool('tank'));
    await db.setAttributes({ a: '1' });
    const copy = listDb().db;
    copy.restore(db.snapshot());
    expect(copy.state.snapshot()).toEqual(db.state.snapshot());
    expect(copy.state.nextRank).toBe(4);
  });

  it('makes changes one after another, each seeing the one before', async () => {
    const { db } = listDb();
    await Promise.all(
      [0, 1, 2].map(async (rank) =>
        db.commit((state) => ({
          op: 1,
          member: makeMember(state.members.length === 0 ? 0 : state.nextRank, { info: String(rank) }),
        })),
      ),
    );
    expect(db.state.members.map((member) => [member.rank, member.info])).toEqual([
      [0, '0'],
      [1, '1'],
      [2, '2'],
    ]);
  });

  it('refuses what does not fit before it is logged: no replica ever meets it', async () => {
    const { db, entries } = listDb();
    const pool = makePool('tank');
    await db.addPool(pool);
    await expect(db.addPool(makePool('tank'))).rejects.toThrow(/label tank already exists/);
    await expect(db.addPool({ ...makePool('other'), uuid: pool.uuid })).rejects.toThrow(/exists/);
    expect(entries).toHaveLength(1);
    await db.addPool(makePool('next'));
    expect(db.version).toBe(2);
  });

  it('finds pools by UUID and label, and says why not', async () => {
    const { db } = listDb();
    const pool = makePool('tank');
    await db.addPool(pool);
    expect(() => db.findPool('')).toThrow(/INVAL/);
    expect(() => db.findPool('nosuch')).toThrow(/unable to find pool service with label "nosuch"/);
    expect(() => db.findReadyPool('tank')).toThrow(/DER_AGAIN/);
    expect(db.findPool(pool.uuid.toUpperCase()).label).toBe('tank');
  });

  it('throws for entries that cannot be applied: empty, garbage, unknown', () => {
    const { db } = listDb();
    for (const text of ['', 'x', '{}', '{"change":{"op":99}}']) {
      expect(() => {
        db.apply(Buffer.from(text));
      }).toThrow();
    }
    expect(db.version).toBe(0);
  });
});

describe('system state', () => {
  it('refuses what does not fit', () => {
    const state = new SystemState();
    const member = makeMember(3);
    state.apply({ op: 1, member });
    expect(() => {
      state.apply({ op: 1, member: makeMember(3) });
    }).toThrow(/rank 3 already exists/);
    expect(() => {
      state.apply({ op: 1, member: { ...member, rank: 4 } });
    }).toThrow(/exists/);
    expect(() => {
      state.apply({ op: 99 } as never);
    }).toThrow(/unknown change/);
    expect(() => SystemState.restore({ ...state.snapshot(), schemaVersion: 1 })).toThrow(/schema version 1/);
    expect(state).toMatchObject({ version: 1, nextRank: 4, mapVersion: 1 });
    state.apply({ op: 3, uuid: 'absent' });
    state.apply({ op: 7 });
    expect(state).toMatchObject({ version: 3, mapVersion: 2 });
  });
});

describe('member states', () => {
  it('allow and forbid the transitions that reports may make', () => {
    const forbidden: [MemberState, MemberState[]][] = [
      ['AwaitFormat', ['Excluded']],
      ['Starting', ['Excluded']],
      ['Ready', ['Excluded']],
      ['Joined', ['Ready']],
      ['Errored', ['Ready', 'Joined', 'Stopping']],
      ['Unresponsive', ['Ready', 'Joined', 'Stopping']],
      ['CheckerStarted', ['Ready', 'Joined']],
      ['Excluded', ['Errored', 'Stopping', 'Stopped', 'Starting', 'Ready', 'Unresponsive']],
      ['Stopped', []],
      ['Stopping', []],
      ['Unknown', [...MEMBER_STATES]],
      ['AdminExcluded', [...MEMBER_STATES]],
    ];
    for (const [from, denied] of forbidden) {
      for (const to of MEMBER_STATES) {
        expect([from, to, isLegalTransition(from, to)]).toEqual([from, to, from !== to && !denied.includes(to)]);
      }
    }
  });
});
