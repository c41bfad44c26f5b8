import { PrimaryGroup, type GroupOp, type PrimaryModify, type RankEvent } from '../../src/index.js';

const uri = (rank: number): string => `ofi+tcp://127.0.0.1:${10_000 + rank}`;

function change(op: GroupOp, version: number, ...ranks: number[]): PrimaryModify {
  return { op, version, ranks, uris: ranks.map(uri), incarnations: ranks.map((rank) => BigInt(100 + rank)) };
}

/** A server's group of ranks 0 to 3, version 5, and what it reported since then. */
function groupOfFour(): { group: PrimaryGroup; events: RankEvent[] } {
  const group = new PrimaryGroup();
  group.setSelf(0, 3);
  group.modify(change('add', 5, 0, 1, 2, 3));
  const events: RankEvent[] = [];
  group.onEvent((event) => events.push(event));
  return { group, events };
}

describe('primary group modify', () => {
  it('adds ranks, with an ALIVE event for each', () => {
    const { group, events } = groupOfFour();
    expect(group.modify(change('add', 6, 9, 4, 1))).toEqual({ added: [4, 9], removed: [], renewed: [], moved: [] });
    expect(group.ranks()).toEqual([0, 1, 2, 3, 4, 9]);
    expect(group.version).toBe(6);
    expect(events).toEqual([
      { type: 'ALIVE', source: 'GRPMOD', rank: 4, incarnation: 104n },
      { type: 'ALIVE', source: 'GRPMOD', rank: 9, incarnation: 109n },
    ]);
  });

  it('removes ranks without needing URIs, with a DEAD event for each that was a member', () => {
    const { group, events } = groupOfFour();
    expect(group.modify({ op: 'remove', version: 6, ranks: [3, 8, 1] }).removed).toEqual([1, 3]);
    expect(group.ranks()).toEqual([0, 2]);
    expect(events).toEqual([
      { type: 'DEAD', source: 'GRPMOD', rank: 1, incarnation: 101n },
      { type: 'DEAD', source: 'GRPMOD', rank: 3, incarnation: 103n },
    ]);
  });

  it('replaces the members by exactly the given ranks', () => {
    const { group, events } = groupOfFour();
    expect(group.modify(change('replace', 7, 2, 0, 5))).toEqual({ added: [5], removed: [1, 3], renewed: [], moved: [] });
    expect(group.list()).toEqual([
      { rank: 0, uri: uri(0) },
      { rank: 2, uri: uri(2) },
      { rank: 5, uri: uri(5) },
    ]);
    expect(events.map(({ type, rank }) => `${type} ${rank}`)).toEqual(['ALIVE 5', 'DEAD 1', 'DEAD 3']);
  });

  it('renews a member that stays when its incarnation is newer, and keeps the newer one otherwise', () => {
    const { group, events } = groupOfFour();
    const { renewed } = group.modify({ op: 'add', version: 6, ranks: [1, 2], uris: [uri(1), uri(2)], incarnations: [500n, 7n] });
    expect(renewed).toEqual([1]);
    expect([group.incarnationOf(1), group.incarnationOf(2)]).toEqual([500n, 102n]);
    expect(events).toEqual([]);
  });

  it('takes note of a member that listens elsewhere now', () => {
    const { group } = groupOfFour();
    const moved = group.modify({ op: 'add', version: 6, ranks: [1], uris: [uri(77)], incarnations: [101n] });
    expect(moved.moved).toEqual([1]);
    expect(group.uriOf(1)).toBe(uri(77));
  });

  it.each<[string, PrimaryModify]>([
    ['an unknown operation', { ...change('add', 6, 7), op: 'append' as GroupOp }],
    ['no ranks', change('add', 6)],
    ['missing URIs', { op: 'add', version: 6, ranks: [7], incarnations: [1n] }],
    ['fewer URIs than ranks', { ...change('replace', 6, 7, 8), uris: [uri(7)] }],
    ['missing incarnations', { op: 'add', version: 6, ranks: [7], uris: [uri(7)] }],
    ['a rank twice', change('add', 6, 7, 7)],
    ['a rank that is none', change('add', 6, 0xffff_ffff)],
    ['a URI that is none', { ...change('add', 6, 7, 8), uris: [uri(7), 'nowhere'] }],
    ['a URI that is too long', { ...change('add', 6, 7), uris: [`ofi+tcp://${'h'.repeat(120)}:31416`] }],
    ['a version that is none', change('add', 2 ** 32, 7)],
  ])('throws DER_INVAL for %s and changes nothing', (_, wrong) => {
    const { group, events } = groupOfFour();
    expect(() => group.modify(wrong)).toThrow(expect.objectContaining({ der: 'INVAL' }));
    expect([group.version, group.ranks(), events]).toEqual([5, [0, 1, 2, 3], []]);
  });

  it('throws DER_GRPVER for a stale version, below the minimum version, and before that is set', () => {
    const group = new PrimaryGroup();
    expect(() => group.modify(change('add', 5, 0))).toThrow(/DER_GRPVER.*minimum version is not set/);
    group.setSelf(0);
    expect(() => group.modify(change('add', 5, 0))).toThrow(/DER_GRPVER.*minimum version is not set/);
    group.setSelf(0, 5);
    expect(() => group.modify(change('add', 4, 0))).toThrow(/DER_GRPVER.*below the minimum version 5/);
    group.modify(change('add', 5, 0));
    expect(() => group.modify(change('add', 5, 1))).toThrow(/DER_GRPVER.*is already at version 5/);
    expect(() => group.modify(change('add', 4, 1))).toThrow(expect.objectContaining({ der: 'GRPVER' }));
    expect(group.ranks()).toEqual([0]);
  });

  it('goes on when a callback throws, and stops calling one that was taken back', () => {
    const { group, events } = groupOfFour();
    const seen: number[] = [];
    group.onEvent(() => {
      throw new Error('a bug');
    });
    const stop = group.onEvent(({ rank }) => seen.push(rank));
    group.modify(change('add', 6, 7));
    stop();
    group.modify(change('add', 7, 8));
    expect(seen).toEqual([7]);
    expect(events.map(({ rank }) => rank)).toEqual([7, 8]);
  });
});

describe('a view of a group', () => {
  it('gains and loses single ranks without a new version', () => {
    const view = new PrimaryGroup('daos_server');
    view.rankAdd(3, uri(3));
    view.rankAdd(1, uri(1));
    expect(view.ranks()).toEqual([1, 3]);
    expect(() => view.rankAdd(3, uri(4))).toThrow(expect.objectContaining({ der: 'EXIST' }));
    view.rankRemove(3);
    expect(() => view.rankRemove(3)).toThrow(expect.objectContaining({ der: 'OOG' }));
    expect(() => view.incarnationOf(3)).toThrow(expect.objectContaining({ der: 'OOG' }));
    expect([view.ranks(), view.version, view.selfRank]).toEqual([[1], 0, undefined]);
  });

  it.each(['', 'a'.repeat(64), 'with "quotes"', "with 'quotes'", 'back\\slash', 'semi;colon', 'ünïcode', 'tab\t'])(
    'throws DER_INVAL for the id %j',
    (id) => {
      expect(() => new PrimaryGroup(id)).toThrow(expect.objectContaining({ der: 'INVAL' }));
    },
  );

  it('takes any other printable id of up to 63 characters', () => {
    for (const id of ['a'.repeat(63), 'daos_server', 'x y[z]{}~!#$%&()*+,-./:<=>?@^_`|']) expect(new PrimaryGroup(id).id).toBe(id);
  });
});
