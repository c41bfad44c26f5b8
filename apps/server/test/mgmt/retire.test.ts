import { MgmtMethod } from '@daos/drpc';
import { PoolQueryTargetInfo_TargetState as TargetState } from '@daos/proto/mgmt/pool';
import type { PoolRetireReq } from '@daos/proto/mgmt/retire';
import { JoinReq } from '@daos/proto/mgmt/svc';

import type { ServerContext } from '../../src/context.js';
import type { CallContext } from '../../src/grpc/chain.js';
import { PoolLocks } from '../../src/mgmt/pools/locks.js';
import { ranksInUse } from '../../src/mgmt/pools/ranks_in_use.js';
import { retireRanks } from '../../src/mgmt/system_retire.js';
import { planJoin } from '../../src/system/join.js';
import { RANK_NONE } from '../../src/system/member.js';
import type { PoolRecord } from '../../src/system/pool_record.js';
import { SystemDb } from '../../src/system/system_db.js';
import { makeMember } from './records.js';

const uuidOf = (digit: number): string => `${digit}1111111-1111-4111-8111-111111111111`;
const hostOf = (rank: number): string => `10.0.0.${rank + 1}:10001`;
const poolOf = (digit: number): PoolRecord => ({
  uuid: uuidOf(digit),
  label: `pool${digit}`,
  state: 'Ready',
  replicas: [1],
  replicasVersion: 0,
  ranks: [0, 1, 2],
  tierBytes: [1, 1],
  lastUpdate: '',
});
/** As version 0.3.0 stores it. */
const FROZEN = { 'mgmt.retired_rank.0': '01111111-1111-4111-8111-111111111111 10.0.0.1:10001' };

let db: SystemDb;
let context: ServerContext;
let done: string[];
let reply: (method: number, request: PoolRetireReq & { rank: number }) => object;

beforeEach(async () => {
  db = new SystemDb(async (entry) => db.apply(entry));
  for (const rank of [0, 1, 2])
    await db.addMember(makeMember(rank, { state: 'Joined', uuid: uuidOf(rank), address: hostOf(rank), faultDomain: `/host${rank}` }));
  for (const digit of [5, 6]) await db.addPool(poolOf(digit));
  done = [];
  reply = () => ({ obstacle: '' });
  const call = async (method: number, _: unknown, request: Parameters<typeof reply>[1]) => {
    if (!request.dryRun) done.push(`pool${request.id[0]}`);
    return reply(method, request);
  };
  context = {
    ms: {
      requireLeader: () => db,
      replicas: [],
      voterAddresses: [hostOf(0), hostOf(1)],
      groupUpdater: { request: () => done.push('group') },
    },
    harness: { waitReadyClient: async () => ({ call }), readyClient: async () => ({ call }) },
    hosts: { onMembers: async (operation: string) => done.push(operation) },
    config: { port: 10001 },
    log: { notice: () => undefined },
  } as unknown as ServerContext;
});

const retire = (ranks: string, hosts = '') => retireRanks(context, new PoolLocks())({ sys: '', ranks, hosts }, {} as CallContext);

describe('the retirement of a rank', () => {
  it('removes it from pools, members and tombstones, names its replica, and can be repeated', async () => {
    await db.setAttributes({ 'mgmt.destroyed_pool.a': '0', 'mgmt.destroyed_pool.b': '0,2' });
    const result = { ranks: [0], vacatedHosts: [hostOf(0)], replicaHosts: [hostOf(0)] };
    expect(await retire('0')).toEqual(result);
    expect(done).toEqual(['pool5', 'pool6', 'group', 'StopRanks']);
    expect(db.state.members.map(({ rank }) => rank)).toEqual([1, 2]);
    expect(db.state.snapshot().attributes).toEqual({ ...FROZEN, 'mgmt.destroyed_pool.b': '2' });
    expect(await retire('', '10.0.0.1')).toEqual(result);
  });

  it('changes nothing when it is refused', async () => {
    const { version } = db;
    await expect(retire('2,9')).rejects.toThrow('invalid rank(s): 9');
    await expect(retire('0-2')).rejects.toThrow('the last ranks');
    await expect(retire('0-1')).rejects.toThrow('mgmt_svc_replicas');
    reply = (_, { id }) => ({ obstacle: id === uuidOf(6) ? 'drain it' : '' });
    await expect(retire('2')).rejects.toThrow('drain it');
    reply = () => Promise.reject(new Error('no quorum'));
    await expect(retire('2')).rejects.toThrow(/pool5 cannot tell.*no quorum/);
    expect([db.version, done]).toEqual([version, []]);
  });

  it('keeps its storage out, and its number unused', async () => {
    await retire('0,2');
    const join = (uuid: string, rank: number) =>
      planJoin(db.state, JoinReq.fromPartial({ uuid, rank, uri: 'ofi+tcp://10.0.0.1:1', srvFaultDomain: '/host0' }), hostOf(0), true);
    for (const rank of [0, RANK_NONE]) expect(() => join(uuidOf(0), rank)).toThrow(/rank 0 is retired.*dmg storage format/);
    expect(join(uuidOf(9), RANK_NONE).rank).toBe(3);
  });
});

describe('the ranks that share the size of a pool', () => {
  it('are those with a target in it', async () => {
    const infos = (rank: number) => [{ state: TargetState.DOWN_OUT }, { state: rank === 1 ? TargetState.UP_IN : TargetState.DOWN }];
    reply = (method, { rank }) => (method === MgmtMethod.POOL_QUERY ? { disabledRanks: '1-2' } : { infos: infos(rank) });
    expect(await ranksInUse(context, poolOf(5))).toEqual([0, 1]);
  });
});
