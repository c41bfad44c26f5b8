import { uuidGenerate } from '@daos/common';

import type { Member } from '../../src/system/member.js';
import type { PoolRecord } from '../../src/system/pool_record.js';

export function makeMember(rank: number, fields: Partial<Member> = {}): Member {
  return {
    rank,
    uuid: uuidGenerate(),
    incarnation: '5',
    address: '127.0.0.1:10001',
    fabricUri: `ofi+tcp://127.0.0.1:${31416 + rank * 100}`,
    fabricContexts: 4,
    state: 'Joined',
    info: '',
    faultDomain: '/h',
    lastUpdate: '',
    ...fields,
  };
}

export function makePool(label: string): PoolRecord {
  return {
    uuid: uuidGenerate(),
    label,
    state: 'Creating',
    replicas: [],
    replicasVersion: 0,
    ranks: [0],
    tierBytes: [1, 2],
    lastUpdate: '',
  };
}
