import { planVoterChange, type Voter, type VoterFacts } from '../../src/replica/voter_plan.js';

const SILENT = { responds: false, isOverdue: true };

function voter(replica: string, fields: Partial<Voter> = {}): Voter {
  return { replica, standing: 'serving', faultDomain: replica, responds: true, isOverdue: false, ...fields };
}

function plan(voters: Voter[], candidates: string[], serverCount: number, fields: Partial<VoterFacts> = {}) {
  const offered = candidates.map((replica) => ({ replica, faultDomain: replica[0] ?? '' }));
  return planVoterChange({ target: { count: 3, mirrors: false }, leader: 'a', voters, candidates: offered, serverCount, ...fields });
}

describe('voters that follow the members', () => {
  const [a, b, c] = [voter('a'), voter('b'), voter('c')];
  const mirrors = { target: { count: 3, mirrors: true } };

  it('are an odd number, or two in a mirror', () => {
    expect(plan([a], ['b'], 2)).toBeUndefined();
    expect(plan([a], ['b'], 2, mirrors)).toEqual({ add: 'b' });
    expect(plan([a], ['b', 'c'], 3)).toEqual({ add: 'b' });
    expect(plan([a, b, c], ['d'], 4)).toBeUndefined();
  });

  it('prefer another fault domain', () => {
    expect(plan([a, b], ['a2', 'c'], 4)).toEqual({ add: 'c' });
  });

  it.each([SILENT, { standing: 'excluded' } as const])('replace a voter with %j once there is a successor', (fields) => {
    const unfit = voter('c', fields);
    expect(plan([a, b, unfit], [], 3)).toBeUndefined();
    expect(plan([a, b, unfit], ['d'], 4)).toEqual({ add: 'd' });
    expect(plan([a, b, unfit, voter('d')], [], 4)).toEqual({ remove: 'c' });
  });

  it('keep a voter that has only just fallen silent', () => {
    expect(plan([a, b, voter('c', { responds: false })], ['d'], 4)).toBeUndefined();
  });

  it('drop a server without members, also the leader, after its successor has a vote', () => {
    const retired = voter('a', { standing: 'none' });
    expect(plan([retired, b], ['c'], 2, mirrors)).toEqual({ add: 'c' });
    expect(plan([retired, b, c], [], 2, mirrors)).toEqual({ remove: 'a' });
  });

  it('never remove a voter that the quorum needs, nor the founder before its engine has joined', () => {
    expect(plan([voter('a', { standing: 'none' }), b, voter('c', SILENT)], [], 2, mirrors)).toEqual({ remove: 'c' });
    expect(plan([voter('a', { standing: 'new' })], ['b'], 1)).toBeUndefined();
  });
});
