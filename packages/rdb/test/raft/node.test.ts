import { FAST, RaftGroup, bytes, type GroupMember } from './group.js';

const ALL = ['a', 'b', 'c'];

describe('RaftNode', () => {
  let group: RaftGroup;

  beforeEach(() => {
    group = new RaftGroup();
  });
  afterEach(() => group.close());

  const add = ({ node }: GroupMember, text: string): Promise<number | Error> => node.propose(node.term, bytes(text));
  const startAll = async (): Promise<GroupMember> => {
    for (const id of ALL) await group.start(id, ALL);
    return group.leader();
  };

  it('leads a group of one at once and answers what an entry gave', async () => {
    const alone = await group.start('a', ['a']);
    await group.leader();
    expect(await add(alone, 'one')).toBe(1);
    expect(await add(alone, 'two')).toBe(2);
    await expect(add(alone, 'refuse')).rejects.toThrow('refused');
    expect(alone.list.texts).toEqual(['one', 'two']);
  });

  it('elects one leader of three, and all apply what it commits', async () => {
    const leader = await startAll();
    await Promise.all(Array.from({ length: 100 }, (_, i) => add(leader, `text ${i}`)));
    const all = [...group.members.values()];
    await group.until(() => all.every(({ list }) => list.texts.length === 100) || undefined);
    for (const { list } of all) expect(list.texts).toEqual(leader.list.texts);
    expect(all.filter(({ node }) => node.isLeader)).toHaveLength(1);
  });

  it('refuses proposals where it does not lead, and in another term', async () => {
    const leader = await startAll();
    const follower = [...group.members.values()].find((one) => one !== leader)!;
    await expect(add(follower, 'x')).rejects.toMatchObject({ der: 'NOTLEADER' });
    await expect(leader.node.propose(leader.node.term - 1, bytes('x'))).rejects.toMatchObject({ der: 'NOTLEADER' });
  });

  it('goes on without its leader, and the leader catches up when it is back', async () => {
    const first = await startAll();
    await add(first, 'before');
    await group.stop(first.node.id);
    const second = await group.leader();
    expect(second.node.term).toBeGreaterThan(first.node.term);
    await add(second, 'after');
    const back = await group.start(first.node.id, 'stored');
    await group.until(() => back.list.texts.length === 2 || undefined);
    expect(back.list.texts).toEqual(['before', 'after']);
  });

  it('keeps everything over a restart of all', async () => {
    const leader = await startAll();
    for (let i = 0; i < 40; i++) await add(leader, `text ${i}`);
    const { texts } = leader.list;
    for (const id of ALL) await group.stop(id);
    for (const id of ALL) await group.start(id, 'stored');
    const next = await group.leader();
    expect(next.list.texts).toEqual(texts);
  });

  it('sends its state to a member that was away while the log was cut', async () => {
    // Nobody has to be elected again here, and a slow disk must not cost the leader its lease.
    await group.close();
    group = new RaftGroup({ ...FAST, electionTimeoutMs: 10_000 });
    const leader = await startAll();
    const away = ALL.find((id) => id !== leader.node.id)!;
    await group.stop(away);
    const texts = Array.from({ length: 5000 }, (_, i) => `text ${i}`);
    await Promise.all(texts.map((text) => add(leader, text)));
    await add(leader, 'last');
    expect(leader.node.position().base).toBeGreaterThan(100);
    const back = await group.start(away, 'stored');
    await group.until(() => back.list.texts.length === 5001 || undefined);
    expect(back.list.texts).toEqual(leader.list.texts);
  });

  it('takes in a new member, and lets one go, the leader too', async () => {
    const leader = await startAll();
    await add(leader, 'one');
    const joined = await group.start('d', []);
    await leader.node.changeMembers({ add: 'd' });
    expect(leader.node.members()).toEqual(['a', 'b', 'c', 'd']);
    await group.until(() => joined.list.texts.length === 1 || undefined);
    await leader.node.changeMembers({ remove: leader.node.id });
    const rest = ['a', 'b', 'c', 'd'].filter((id) => id !== leader.node.id);
    const next = await group.leader(rest);
    expect(next.node.members()).toEqual(rest);
    expect(await add(next, 'two')).toBe(2);
  });

  it('hands leadership over, and gives it up', async () => {
    const first = await startAll();
    const to = ALL.find((id) => id !== first.node.id)!;
    first.node.transferLeadership(to);
    const second = await group.leader([to]);
    second.node.resign(second.node.term);
    const third = await group.leader(ALL.filter((id) => id !== to));
    expect(await add(third, 'x')).toBe(1);
  });

  it('confirms a leader in one round trip when it has no lease', async () => {
    await group.close();
    group = new RaftGroup({ ...FAST, electionTimeoutMs: 10_000, heartbeatMs: 3000, usesLeases: false });
    const { node } = await startAll();
    let turns = 0;
    let isConfirmed = false;
    const confirmed = (async () => {
      for (let i = 0; i < 3; i++) await node.confirmLeadership(node.term);
      isConfirmed = true;
    })();
    // A message takes one turn of the event loop. Waiting for a heartbeat would take thousands.
    for (; !isConfirmed; turns++) await new Promise((resolve) => setTimeout(resolve, 1));
    await confirmed;
    expect(turns).toBeLessThan(1000);
  });

  it('confirms a leader only while a majority follows it', async () => {
    const leader = await startAll();
    await leader.node.confirmLeadership(leader.node.term);
    group.passes = (from, to) => from !== leader.node.id && to !== leader.node.id;
    const next = await group.leader(ALL.filter((id) => id !== leader.node.id));
    await expect(leader.node.confirmLeadership(leader.node.term)).rejects.toMatchObject({ der: 'NOTLEADER' });
    await next.node.confirmLeadership(next.node.term);
  });
});
