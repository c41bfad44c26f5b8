import { RAFT_PARAMS } from '../../src/raft/params.js';
import { Raft } from '../../src/raft/raft.js';
import type { Append, AppendReply, RaftEntry, RaftMessage, RaftWrite, VoteReply, VoteRequest } from '../../src/raft/types.js';

const { electionTimeoutMs } = RAFT_PARAMS;
/** Long after any promise to a leader has ended. */
const LATER_MS = 10 * electionTimeoutMs;
const ALL = ['a', 'b', 'c'];

/** Entries with these terms, from 1 on. */
const logOf = (...terms: number[]): RaftEntry[] => terms.map((term, i) => ({ index: i + 1, term, kind: 'data', data: Buffer.of(i) }));

/** Replica a of a group, with what it has on stable storage; the others are played by the tests. */
class Replica {
  readonly raft: Raft;
  readonly writes: RaftWrite[] = [];
  readonly applied: number[] = [];
  nowMs = LATER_MS;

  constructor(
    stored: {
      readonly term?: number;
      readonly vote?: string;
      readonly entries?: readonly RaftEntry[];
      readonly members?: readonly string[];
    } = {},
  ) {
    const { term = 0, vote, entries = [], members = ALL } = stored;
    this.raft = new Raft({
      id: 'a',
      params: RAFT_PARAMS,
      random: { next: () => 0.5, below: () => 0, bytes: (length) => Buffer.alloc(length) },
      nowMs: 0,
      stored: { hardState: { term, vote }, base: { index: 0, term: 0, members }, entries, applied: 0 },
    });
  }

  /** Makes something happen; all that the replica then sends, in order. */
  after(happen: (raft: Raft) => void): RaftMessage[] {
    happen(this.raft);
    const sent: RaftMessage[] = [];
    for (;;) {
      const output = this.raft.take(this.nowMs);
      sent.push(...output.messages);
      if (output.write) this.writes.push(output.write);
      this.raft.written(output);
      this.applied.push(...output.apply.map(({ index }) => index));
      const last = output.apply.at(-1);
      if (last) this.raft.applied(last.index);
      sent.push(...output.replies);
      if (!output.write && !last) return sent;
    }
  }

  hears(message: RaftMessage): RaftMessage[] {
    return this.after((raft) => raft.step(message, this.nowMs));
  }

  /** Becomes leader with the votes of all. */
  wins(): RaftMessage[] {
    this.after((raft) => raft.campaign(this.nowMs));
    this.hears(vote('b', this.raft.term + 1, true));
    return this.hears(vote('b', this.raft.term));
  }

  entries(): string {
    const found = this.raft.log.slice(1, Infinity, Infinity);
    return found.map(({ index, term }) => `${index}@${term}`).join(' ');
  }
}

const asks = (from: string, term: number, lastIndex: number, lastTerm: number): VoteRequest => ({
  kind: 'vote',
  from,
  to: 'a',
  term,
  isPre: false,
  isTransfer: false,
  lastIndex,
  lastTerm,
});
const vote = (from: string, term: number, isPre = false): VoteReply => ({ kind: 'voteReply', from, to: 'a', term, isPre, isGranted: true });
const append = (term: number, prevIndex: number, prevTerm: number, entries: readonly RaftEntry[] = [], commit = 0): Append => ({
  kind: 'append',
  from: 'b',
  to: 'a',
  term,
  prevIndex,
  prevTerm,
  entries,
  commit,
  stampMs: 0,
});
const has = (from: string, term: number, index: number, stampMs = 0): AppendReply => ({
  kind: 'appendReply',
  from,
  to: 'a',
  term,
  isAccepted: true,
  index,
  hintIndex: 0,
  hintTerm: 0,
  stampMs,
});
const isGranted = (messages: readonly RaftMessage[]): boolean => messages.some((one) => one.kind === 'voteReply' && one.isGranted);
const appendReplyOf = (messages: readonly RaftMessage[]) => messages.find((one) => one.kind === 'appendReply');

describe('Raft, section by section (Ongaro and Ousterhout, 2014)', () => {
  describe('5.1 terms', () => {
    it('a server that hears of a newer term takes it over and follows', () => {
      const leader = new Replica();
      leader.wins();
      leader.hears(append(5, 0, 0));
      expect([leader.raft.role, leader.raft.term, leader.raft.leader]).toEqual(['follower', 5, 'b']);
    });

    it('a request of an older term is refused, and its sender hears of the newer one', () => {
      const replica = new Replica({ term: 5 });
      expect(appendReplyOf(replica.hears(append(4, 0, 0)))).toMatchObject({ isAccepted: false, term: 5 });
      expect(replica.hears(asks('b', 4, 9, 4))).toEqual([expect.objectContaining({ kind: 'voteReply', isGranted: false, term: 5 })]);
    });
  });

  describe('5.2 leader election', () => {
    it('a follower that hears of nobody for an election timeout becomes a candidate', () => {
      const replica = new Replica({ term: 1 });
      const asked = replica.after((raft) => raft.tick(replica.nowMs));
      expect(asked).toEqual(['b', 'c'].map((to) => expect.objectContaining({ kind: 'vote', to, isPre: true, term: 2 })));
      const votes = replica.hears(vote('b', 2, true));
      expect(replica.raft.role).toBe('candidate');
      expect(votes).toEqual(['b', 'c'].map((to) => expect.objectContaining({ kind: 'vote', to, isPre: false, term: 2 })));
    });

    it('a server votes for one candidate per term, first come, first served, and the vote is stored before it is told', () => {
      const replica = new Replica({ term: 1 });
      expect(isGranted(replica.hears(asks('b', 2, 0, 0)))).toBe(true);
      expect(replica.writes.at(-1)?.hardState).toEqual({ term: 2, vote: 'b' });
      expect(isGranted(replica.hears(asks('c', 2, 0, 0)))).toBe(false);
      expect(isGranted(replica.hears(asks('b', 2, 0, 0)))).toBe(true);
      const restarted = new Replica({ term: 2, vote: 'b' });
      expect(isGranted(restarted.hears(asks('c', 2, 0, 0)))).toBe(false);
    });

    it('a candidate leads with votes of a majority, and not before', () => {
      const replica = new Replica({ members: ['a', 'b', 'c', 'd', 'e'] });
      replica.after((raft) => raft.campaign(replica.nowMs));
      for (const id of ['b', 'c']) replica.hears(vote(id, 1, true));
      replica.hears(vote('b', 1));
      replica.hears(vote('b', 1));
      expect(replica.raft.role).toBe('candidate');
      replica.hears(vote('c', 1));
      expect(replica.raft.role).toBe('leader');
    });

    it('a candidate that hears of a leader of its term follows it', () => {
      const replica = new Replica();
      replica.after((raft) => raft.campaign(replica.nowMs));
      replica.hears(vote('b', 1, true));
      replica.hears(append(1, 0, 0));
      expect([replica.raft.role, replica.raft.leader]).toEqual(['follower', 'b']);
    });
  });

  describe('5.3 log replication', () => {
    it('a leader commits an entry when a majority has stored it, and tells the others', () => {
      const leader = new Replica();
      leader.wins();
      leader.after((raft) => void raft.propose(1, Buffer.of(1)));
      expect(leader.applied).toEqual([]);
      const told = leader.hears(has('b', 1, 2));
      expect(leader.applied).toEqual([1, 2]);
      expect(told).toContainEqual(expect.objectContaining({ kind: 'append', to: 'b', commit: 2 }));
    });

    it('a follower takes entries only behind one that matches, and says from where on its log may do', () => {
      const replica = new Replica({ term: 2, entries: logOf(1, 1) });
      expect(appendReplyOf(replica.hears(append(2, 5, 2, [])))).toMatchObject({ isAccepted: false, hintIndex: 2, hintTerm: 1 });
      const [, , third] = logOf(1, 1, 2);
      expect(appendReplyOf(replica.hears(append(2, 2, 1, [third!], 2)))).toMatchObject({ isAccepted: true, index: 3 });
      expect(replica.applied).toEqual([1, 2]);
    });

    it('entries that contradict those of the leader are removed, with all that follow, and no others', () => {
      const replica = new Replica({ term: 3, entries: logOf(1, 1, 2, 2) });
      replica.hears(append(3, 1, 1, logOf(1, 1).slice(1)));
      expect(replica.entries()).toBe('1@1 2@1 3@2 4@2');
      replica.hears(append(3, 2, 1, logOf(1, 1, 3).slice(2)));
      expect(replica.entries()).toBe('1@1 2@1 3@3');
    });
  });

  describe('5.4 safety', () => {
    it('5.4.1: a vote goes only to a candidate whose log is as complete as the own one', () => {
      const last = (index: number, term: number): boolean =>
        isGranted(new Replica({ term: 3, entries: logOf(1, 2, 2) }).hears(asks('b', 4, index, term)));
      expect([last(9, 1), last(2, 2), last(3, 2), last(1, 3)]).toEqual([false, false, true, true]);
    });

    it('5.4.2: entries of earlier terms are committed by one of the present term only', () => {
      const leader = new Replica({ term: 2, entries: logOf(1, 2) });
      leader.wins();
      leader.hears(has('b', 3, 2));
      expect(leader.applied).toEqual([]);
      leader.hears(has('b', 3, 3));
      expect(leader.applied).toEqual([1, 2, 3]);
    });
  });

  it('5.5 follower crashes: a request that comes twice changes nothing the second time', () => {
    const replica = new Replica({ term: 1 });
    const request = append(1, 0, 0, logOf(1, 1), 1);
    const first = appendReplyOf(replica.hears(request));
    const { length } = replica.writes;
    expect(appendReplyOf(replica.hears(request))).toEqual(first);
    expect(replica.writes).toHaveLength(length);
  });

  it('5.6 timing: a server that hears of its leader gives nobody else a vote, and no newer term', () => {
    const replica = new Replica({ term: 1 });
    replica.hears(append(1, 0, 0));
    expect(isGranted(replica.hears(asks('c', 2, 9, 1)))).toBe(false);
    expect(replica.raft.term).toBe(1);
  });

  describe('6 changes of the group, one server at a time (thesis, 4.1)', () => {
    it('the new group counts as soon as it is in the log, and the next change waits until it is committed', () => {
      const leader = new Replica();
      leader.wins();
      leader.hears(has('b', 1, 1));
      leader.after((raft) => raft.changeMembers({ remove: 'c' }, leader.nowMs));
      expect(leader.raft.members).toEqual(['a', 'b']);
      const again = () => leader.after((raft) => raft.changeMembers({ remove: 'b' }, leader.nowMs));
      expect(again).toThrow(expect.objectContaining({ der: 'BUSY' }));
      leader.hears(has('b', 1, 2));
      expect(again).not.toThrow();
    });

    it('a leader that removes itself does not count itself, and steps down when the change is committed', () => {
      const leader = new Replica();
      leader.wins();
      leader.hears(has('b', 1, 1));
      leader.after((raft) => raft.changeMembers({ remove: 'a' }, leader.nowMs));
      leader.hears(has('b', 1, 2));
      expect(leader.raft.role).toBe('leader');
      expect(leader.hears(has('c', 1, 2))).toContainEqual(expect.objectContaining({ kind: 'timeoutNow' }));
      expect(leader.raft.role).toBe('follower');
    });
  });

  it('a follower that has lost entries which it had accepted gets them again; a late refusal changes nothing', () => {
    const leader = new Replica({ term: 1, entries: logOf(1, 1, 1) });
    leader.wins();
    const refusal = (): AppendReply => ({ ...has('b', 2, 4, leader.nowMs), isAccepted: false, hintIndex: 1, hintTerm: 1 });
    const late = refusal();
    leader.hears(has('b', 2, 4, leader.nowMs));
    const resent = (messages: readonly RaftMessage[]) =>
      messages.filter((one) => one.kind === 'append' && one.to === 'b' && one.prevIndex < 4);
    leader.nowMs += 1;
    expect(resent(leader.hears(late))).toEqual([]);
    expect(resent(leader.hears(refusal()))).toEqual([expect.objectContaining({ prevIndex: 1 })]);
  });

  it('7 log compaction: a follower whose next entry is gone gets the state', () => {
    const leader = new Replica({ term: 1, entries: logOf(...Array.from({ length: 600 }, () => 1)) });
    leader.wins();
    leader.hears(has('b', 2, 601, leader.nowMs));
    leader.after((raft) => void raft.propose(2, Buffer.of(1)));
    expect(leader.raft.log.base.index).toBeGreaterThan(0);
    leader.nowMs += RAFT_PARAMS.heartbeatMs;
    const refusal: AppendReply = { ...has('c', 2, 601), isAccepted: false };
    expect(leader.hears(refusal)).toContainEqual(expect.objectContaining({ kind: 'snapshot', to: 'c', part: 0 }));
  });

  describe('8 client interaction', () => {
    it('a new leader is not ready before it has committed an entry of its term', () => {
      const leader = new Replica();
      leader.wins();
      expect(leader.raft.isReady).toBe(false);
      leader.hears(has('b', 1, 1));
      expect(leader.raft.isReady).toBe(true);
    });

    it('a leader answers reads only while a majority follows it', () => {
      const leader = new Replica();
      leader.wins();
      leader.hears(has('b', 1, 1, leader.nowMs));
      expect(leader.raft.hasLease(leader.nowMs)).toBe(true);
      expect(leader.raft.hasLease(leader.nowMs + electionTimeoutMs)).toBe(false);
    });

    it('a leader that a majority has not answered for an election timeout, and a grace, steps down (thesis, 6.2)', () => {
      const leader = new Replica();
      leader.wins();
      leader.hears(has('b', 1, 1, leader.nowMs));
      leader.nowMs += electionTimeoutMs + RAFT_PARAMS.leaseGraceMs - 1;
      leader.after((raft) => raft.tick(leader.nowMs));
      expect(leader.raft.role).toBe('leader');
      leader.nowMs++;
      leader.after((raft) => raft.tick(leader.nowMs));
      expect(leader.raft.role).toBe('follower');
    });

    it('a leader that receives nothing hands over as it steps down, because its heartbeats may have kept the others from an election', () => {
      const leader = new Replica();
      leader.wins();
      leader.hears(has('b', 1, 1, leader.nowMs));
      leader.nowMs += electionTimeoutMs + RAFT_PARAMS.leaseGraceMs;
      expect(leader.after((raft) => raft.tick(leader.nowMs))).toMatchObject([{ kind: 'timeoutNow', to: 'b' }]);
    });

    it('a follower refuses what only a leader may do', () => {
      const propose = () => new Replica().raft.propose(0, Buffer.of(1));
      expect(propose).toThrow(expect.objectContaining({ der: 'NOTLEADER' }));
    });
  });
});
