import { PoolNotFoundError } from '@daos/control';
import { ListPoolsResp, PoolQueryResp, PoolQueryTargetResp } from '@daos/proto/mgmt/pool';

import { dmg, setUp, tearDown } from './harness.js';

beforeAll(setUp);
afterAll(tearDown);

const UUID = '91e793d7-d454-4ac0-b367-f083460e7648';
const SCM = { total: 2_000_003_072n, free: 1_370_258_112n, min: 1_370_258_112n, max: 1_370_258_112n, mean: 1_370_258_112n, mediaType: 0 };
const NVME = { total: 0n, free: 0n, min: 0n, max: 0n, mean: 0n, mediaType: 1 };

function pool(changes: object = {}): PoolQueryResp {
  return PoolQueryResp.fromPartial({
    uuid: UUID,
    totalTargets: 1,
    activeTargets: 1,
    totalEngines: 1,
    version: 1,
    state: 1,
    svcReps: [0],
    rebuild: { state: 1, derivedState: 1 },
    tierStats: [SCM, NVME],
    poolLayoutVer: 4,
    upgradeLayoutVer: 4,
    memFileBytes: 2_000_003_072n,
    selfHealPolicy: 'exclude;rebuild',
    sysSelfHealPolicy: 'exclude;pool_exclude;pool_rebuild',
    ...changes,
  });
}

describe('dmg pool query', () => {
  it('shows state, health and space', async () => {
    expect((await dmg({ PoolQuery: pool() }, 'pool', 'query', 'p1')).out).toBe(
      `Pool ${UUID}, ntarget=1, disabled=0, leader=0, version=1, state=Ready\n` +
        'Pool health info:\n- Rebuild idle, 0 objs, 0 recs\n- Data redundancy: normal\n' +
        'Pool space info:\n- Target count:1\n' +
        '- Storage tier 0 (SCM):\n  Total size: 2.0 GB\n  Free: 1.4 GB, min:1.4 GB, max:1.4 GB, mean:1.4 GB\n' +
        '- Storage tier 1 (NVME):\n  Total size: 0 B\n  Free: 0 B, min:0 B, max:0 B, mean:0 B\n',
    );
  });

  it('shows a degraded pool, and health alone', async () => {
    const degraded = pool({ totalTargets: 2, disabledTargets: 1, state: 3, disabledRanks: '1', rebuild: { state: 0, degraded: true } });
    expect((await dmg({ PoolQuery: degraded }, 'pool', 'query', '-t', 'p1')).out).toBe(
      `Pool ${UUID}, ntarget=2, disabled=1, leader=0, version=1, state=TargetsExcluded\n` +
        'Pool health info:\n- Disabled ranks: 1\n- Rebuild busy, 0 objs, 0 recs\n- Data redundancy: degraded\n',
    );
  });

  it('names ranks whose file systems are full, if they hold a part of the pool', async () => {
    const member = (rank: number, info: string) => ({ rank, info, state: 'joined' });
    const why = 'engine is rejecting updates: /scm: the file system is full';
    const answers = {
      PoolQuery: ({ queryMask }: { queryMask: bigint }) => pool({ queryMask, enabledRanks: '0-1' }),
      SystemQuery: { members: [member(0, ''), member(1, why), member(2, why)] },
    };
    const { out } = await dmg(answers, 'pool', 'query', 'p1');
    expect(out.split('\n').filter((line) => line.includes('full'))).toEqual([`- Rank 1 ${why}`]);
  });

  it('prints JSON in DAOS order', async () => {
    const { out } = await dmg({ PoolQuery: pool() }, '-j', 'pool', 'query', 'p1');
    const { response } = JSON.parse(out) as { response: Record<string, unknown> };
    expect(Object.keys(response)).toEqual([
      'query_mask',
      'state',
      'uuid',
      'total_targets',
      'active_targets',
      'total_engines',
      'disabled_targets',
      'version',
      'svc_ldr',
      'svc_reps',
      'rebuild',
      'tier_stats',
      'disabled_ranks',
      'pool_layout_ver',
      'upgrade_layout_ver',
      'mem_file_bytes',
      'md_on_ssd_active',
      'self_heal_policy',
      'usage',
    ]);
    expect(response).toMatchObject({
      query_mask: 'disabled_engines,rebuild,self_heal_policy,space',
      rebuild: { status: 0, state: 'idle', derived_state: 'idle', objects: 0, records: 0, total_objects: 0, degraded: false },
      disabled_ranks: [],
      usage: [{ tier_name: 'SCM', size: 2000003072, free: 1370258112, imbalance: 0 }, { tier_name: 'NVME' }],
    });
  });

  it('names a pool that does not exist', async () => {
    const missing = { PoolQuery: new PoolNotFoundError({ label: 'nosuch' }) };
    expect((await dmg(missing, 'pool', 'query', 'nosuch')).err).toBe(
      'ERROR: dmg: pool query failed: unable to find pool service with label "nosuch"\n',
    );
    expect(JSON.parse((await dmg(missing, '-j', 'pool', 'query', 'nosuch')).out)).toMatchObject({
      error: 'unable to find pool service with label "nosuch"',
    });
    expect((await dmg({}, 'pool', 'query', 'bad label')).err).toBe('ERROR: dmg: invalid label "bad label"\n');
  });

  it('shows targets', async () => {
    const targets = PoolQueryTargetResp.fromPartial({
      infos: [{ state: 4, space: [{ total: 2_000_003_072n, free: 1_370_258_112n, mediaType: 0 }] }],
    });
    expect((await dmg({ PoolQuery: pool(), PoolQueryTarget: targets }, 'pool', 'query-targets', '--rank', '0', 'p1')).out).toBe(
      'Target: state up_in\n- Storage tier 0 (SCM):\n  Total size: 2.0 GB\n  Free: 1.4 GB\n',
    );
  });
});

describe('dmg pool list', () => {
  const listed = ListPoolsResp.fromPartial({ pools: [{ uuid: UUID, label: 'p1', svcReps: [0], state: 'Ready' }] });

  it.each([
    ['needed', 'Yes'],
    ['running', 'Running'],
  ])('and query show an upgrade that is %s', async (shardUpgrade, cell) => {
    const replies = { ListPools: listed, PoolQuery: pool({ shardUpgrade }) };
    expect((await dmg(replies, 'pool', 'list')).out).toMatch(new RegExp(`UpgradeNeeded.* ${cell}\n`, 's'));
    expect((await dmg(replies, 'pool', 'query', 'p1')).out).toContain(`Pool upgrade ${shardUpgrade}`);
    expect((await dmg(replies, '-j', 'pool', 'list')).out).toContain(`"shard_upgrade": "${shardUpgrade}"`);
  });

  it('and query show the feature levels that an upgrade adds', async () => {
    const replies = { ListPools: listed, PoolQuery: pool({ shardUpgrade: 'needed', featureLevel: 3, upgradeFeatureLevel: 4 }) };
    const { out } = await dmg(replies, 'pool', 'query', 'p1');
    expect(out.match(/Feature level.*/g)).toEqual(['Feature level 4 adds: bounded files']);
    expect(out).toContain('rules out a downgrade');
    expect((await dmg(replies, '-j', 'pool', 'list')).out).toMatch(/"feature_level": 3,\s+"upgrade_feature_level": 4/);
  });

  it('shows size and use', async () => {
    expect((await dmg({ ListPools: listed, PoolQuery: pool() }, 'pool', 'ls')).out).toBe(
      'Pool Size   State Used Imbalance Disabled\n---- ----   ----- ---- --------- --------\np1   2.0 GB Ready 31%  0%        0/1\n',
    );
    expect((await dmg({ ListPools: listed, PoolQuery: pool() }, 'system', 'list-pools', '-v')).out).toBe(
      'Label UUID                                 State SvcReps SCM Size SCM Used SCM Imbalance NVME Size NVME Used NVME Imbalance Disabled UpgradeNeeded? Rebuild State\n' +
        '----- ----                                 ----- ------- -------- -------- ------------- --------- --------- -------------- -------- -------------- -------------\n' +
        `p1    ${UUID} Ready 0       2.0 GB   630 MB   0%            0 B       0 B       0%             0/1      None           idle\n`,
    );
    expect((await dmg({ ListPools: listed }, 'pool', 'list', '-n')).out).toBe('Pool State\n---- -----\np1   Ready\n');
    expect((await dmg({ ListPools: ListPoolsResp.fromPartial({}) }, 'pool', 'list')).out).toBe('No pools in system\n');
  });

  it('takes size and use from the data tier where there is one', async () => {
    const tierStats = [
      { ...SCM, min: 0n },
      { ...NVME, total: 22_000_000_000n },
    ];
    expect((await dmg({ ListPools: listed, PoolQuery: pool({ tierStats }) }, 'pool', 'list')).out).toMatch(/^p1 +22 GB Ready 100% 0% /m);
  });

  it('fails when a pool cannot be asked', async () => {
    const ran = await dmg({ ListPools: listed, PoolQuery: new Error('no service ranks') }, 'pool', 'list');
    const text = 'Query on pool "p1" unsuccessful, error: "no service ranks"';
    expect(ran).toMatchObject({ code: 1, out: 'No pools in system\n', err: `ERROR: ${text}\n\nERROR: dmg: list pools failed: ${text}\n` });
  });
});
