import { RaftHello } from '@daos/proto/raft/transport';

import { newIdentity } from '../../src/replica/identity.js';
import { nextVoterChange, type VoterView } from '../../src/replica/voters.js';

const DATABASE = '7f8d3a52-0a53-4d0e-9a3f-0d6f7a8e1b11';
const A = '10.0.0.1:10001/aa';
const B = '10.0.0.2:10001/bb';
const C = '10.0.0.3:10001/cc';
const ALL = new Set(['10.0.0.1:10001', '10.0.0.2:10001', '10.0.0.3:10001']);

function answer(replica: string, fields: Partial<RaftHello> = {}): RaftHello {
  const address = replica.slice(0, replica.lastIndexOf('/'));
  return RaftHello.fromPartial({ sys: 's', address, replica, database: DATABASE, ...fields });
}

function next(fields: Partial<VoterView>): ReturnType<typeof nextVoterChange> {
  const self = { ...newIdentity('x:1'), replica: A, database: DATABASE };
  return nextVoterChange({ self, voters: [A], answers: [], memberAddresses: ALL, ...fields });
}

describe('the group of replicas with a vote', () => {
  it('gets a configured replica when a member at its address was added', () => {
    const answers = [answer(B, { database: '' }), undefined];
    expect(next({ answers })).toEqual({ add: B });
    expect(next({ answers, memberAddresses: new Set(['10.0.0.1:10001']) })).toBeUndefined();
  });

  it('stays as it is while a voter is silent, and when all is as configured', () => {
    expect(next({ voters: [A, B, C], answers: [answer(B), undefined] })).toBeUndefined();
    expect(next({ voters: [A, B, C], answers: [answer(B), answer(C)] })).toBeUndefined();
  });

  it('keeps a silent voter whose former address another voter has now', () => {
    expect(next({ voters: [A, B, C], answers: [answer(B, { address: '10.0.0.3:10001' }), undefined] })).toBeUndefined();
  });

  it('loses a replica that is not configured any more, once all others have answered', () => {
    expect(next({ voters: [A, B, C], answers: [answer(B)] })).toEqual({ remove: C });
  });

  it('loses the former name of a replica whose storage was formatted anew, then gets the new one', () => {
    const formatted = answer('10.0.0.3:10001/c2', { database: '' });
    expect(next({ voters: [A, B, C], answers: [undefined, formatted] })).toEqual({ remove: C });
    expect(next({ voters: [A, B], answers: [answer(B), formatted] })).toEqual({ add: formatted.replica });
  });

  it('never gets a replica with a copy of another database or generation, or without storage', () => {
    const other = answer(B, { database: '00000000-0a53-4d0e-9a3f-0d6f7a8e1b11' });
    expect(next({ answers: [other, answer(C, { generation: 1 })] })).toBeUndefined();
    expect(next({ answers: [answer(B, { replica: '', database: '' })] })).toBeUndefined();
  });
});
