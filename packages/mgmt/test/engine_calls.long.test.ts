import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { cartClient, type CartContext } from '@daos/cart';
import { PoolProp, uuidGenerate } from '@daos/common';
import { DrpcModule, MgmtMethod, SrvMethod } from '@daos/drpc';
import { startEngine, type RunningEngine } from '@daos/engine';
import { FailId, FailMode, faults } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import { encodeMessage, type MessageType } from '@daos/proto';
import {
  BioHealthReq,
  BioHealthResp,
  DevManageResp,
  DevReplaceReq,
  LedAction,
  LedManageReq,
  LedState,
  NvmeDevState,
  SetFaultyReq,
  SmdDevReq,
  SmdDevResp,
  SmdPoolReq,
  SmdPoolResp,
} from '@daos/proto/ctl/smd';
import { ACLResp, DeleteACLReq, GetACLReq, ModifyACLReq } from '@daos/proto/mgmt/acl';
import {
  ListContReq,
  ListContResp,
  PoolCreateReq,
  PoolCreateResp,
  PoolDestroyReq,
  PoolDestroyResp,
  PoolDrainReq,
  PoolEvictReq,
  PoolEvictResp,
  PoolExcludeReq,
  PoolExtendReq,
  PoolGetPropReq,
  PoolGetPropResp,
  PoolQueryReq,
  PoolQueryResp,
  PoolQueryTargetInfo_TargetState,
  PoolQueryTargetReq,
  PoolQueryTargetResp,
  PoolRebuildStartReq,
  PoolRebuildStopReq,
  PoolReintReq,
  PoolResizeReq,
  PoolResizeResp,
  PoolSelfHealEvalReq,
  PoolSetPropReq,
  PoolSetPropResp,
  PoolUpgradeReq,
} from '@daos/proto/mgmt/pool';
import { DaosResp, GroupUpdateReq, GroupUpdateResp, PingRankReq } from '@daos/proto/mgmt/svc';
import { GetPoolSvcReq, GetPoolSvcResp, ListPoolsResp, PoolFindByLabelReq, PoolFindByLabelResp } from '@daos/proto/srv/srv';

import { dcMgmtPoolFind, dcMgmtPoolGetSvcRanks, dcMgmtPoolList } from '../src/dc/index.js';

const MIB = 1024n * 1024n;
const TARGETS = 2;
const MODULES = [
  { url: import.meta.resolve('@daos/mgmt/ds'), exportName: 'mgmtModule' },
  { url: import.meta.resolve('@daos/pool/ds'), exportName: 'poolModule' },
  { url: import.meta.resolve('@daos/container/ds'), exportName: 'contModule' },
];
const dir = mkdtempSync(join(tmpdir(), 'daos-mgmt-'));
const engines: RunningEngine[] = [];
const known = { uuid: uuidGenerate(), label: 'tank', svcreps: [1] };

/** daos_server's part: it knows one pool. */
async function server(module: number, method: number, body: Uint8Array): Promise<Uint8Array> {
  const reply = <T>(type: MessageType<T>, fields: object) => encodeMessage(type, type.fromPartial(fields));
  if (module !== DrpcModule.SRV) throw new Error(`unexpected module ${module}`);
  switch (method) {
    case SrvMethod.POOL_FIND_BYLABEL:
      return reply(PoolFindByLabelResp, PoolFindByLabelReq.decode(body).label === known.label ? known : { status: -1005 });
    case SrvMethod.GET_POOL_SVC:
      return reply(GetPoolSvcResp, GetPoolSvcReq.decode(body).uuid === known.uuid ? known : { status: -1005 });
    case SrvMethod.LIST_POOLS:
      return reply(ListPoolsResp, { pools: [known] });
    default:
      return new Uint8Array(0);
  }
}

function start(rank: number): Promise<RunningEngine> {
  return startEngine({
    modules: MODULES,
    targetCount: TARGETS,
    storageDir: join(dir, `scm${rank}`),
    dataDir: join(dir, `data${rank}`),
    socketDir: join(dir, `run${rank}`),
    standalone: { rank, server },
  });
}

async function call<Req, Resp>(
  method: number,
  requestType: MessageType<Req>,
  fields: object,
  responseType: MessageType<Resp>,
  rank = 0,
): Promise<Resp> {
  const body = encodeMessage(requestType, requestType.fromPartial(fields));
  return responseType.decode(await dispatch(rank, method, body));
}

/** As daos_server's calls arrive: a standalone engine has no socket for them. */
function dispatch(rank: number, method: number, body: Uint8Array): Promise<Uint8Array> {
  const xs = engines[rank]?.xs as unknown as {
    dispatchDrpc(module: number, method: number, body: Uint8Array): Promise<Uint8Array>;
  };
  return xs.dispatchDrpc(DrpcModule.MGMT, method, body);
}

const members = () => engines.map((engine, rank) => ({ rank, uri: engine.uri, incarnation: 1n }));
const update = (mapVersion: number) => call(MgmtMethod.GROUP_UPDATE, GroupUpdateReq, { mapVersion, engines: members() }, GroupUpdateResp);

async function createPool(fields: object = {}) {
  const uuid = uuidGenerate();
  const response = await call(
    MgmtMethod.POOL_CREATE,
    PoolCreateReq,
    {
      uuid,
      user: 'alice@',
      userGroup: 'team@',
      ranks: [0, 1],
      tierBytes: [64n * MIB, 64n * MIB],
      faultDomains: [0, 2, 0, 1, 1, 1, 2, 0, 1],
      properties: [{ number: 1, value: { $case: 'strval', value: 'tank' } }],
      ...fields,
    },
    PoolCreateResp,
  );
  return { uuid, response };
}

beforeAll(async () => {
  const { mkdirSync } = await import('node:fs');
  for (const rank of [0, 1]) {
    mkdirSync(join(dir, `run${rank}`));
    engines.push(await start(rank));
  }
});
afterAll(async () => {
  for (const engine of engines) await engine.stop();
  rmSync(dir, { recursive: true, force: true });
});

describe('group map', () => {
  it('reaches all members from the engine that gets it; an older one is refused', async () => {
    expect((await update(10)).status).toBe(0);
    await until(() => engines[1]?.xs.groupVersion() === 10);
    expect(engines.map((engine) => [engine.xs.groupVersion(), engine.xs.groupRanks().map((member) => member.rank)])).toEqual([
      [10, [0, 1]],
      [10, [0, 1]],
    ]);
    expect((await update(10)).status).toBe(0);
    expect((await update(9)).status).toBe(-1036);
  });

  it('is asked for by rank', async () => {
    expect((await call(MgmtMethod.PING_RANK, PingRankReq, { rank: 0 }, DaosResp)).status).toBe(0);
    expect((await call(MgmtMethod.PING_RANK, PingRankReq, { rank: 1 }, DaosResp)).status).toBe(-1003);
  });
});

describe('pools', () => {
  it('live from creation on two ranks to destruction', async () => {
    const { uuid, response } = await createPool();
    expect(response).toMatchObject({ status: 0, tgtRanks: [0, 1], tierBytes: [64n * MIB, 64n * MIB] });
    const pool = { id: uuid, svcRanks: response.svcReps };
    expect(existsSync(join(dir, 'scm1', uuid))).toBe(true);

    const query = await call(MgmtMethod.POOL_QUERY, PoolQueryReq, { ...pool, queryMask: 2n ** 64n - 1n }, PoolQueryResp, 1);
    expect(query).toMatchObject({
      status: 0,
      uuid,
      label: 'tank',
      totalTargets: 4,
      activeTargets: 4,
      totalEngines: 2,
      enabledRanks: '[0-1]',
      disabledRanks: '[]',
    });
    expect(query.tierStats.map((tier) => tier.mediaType)).toEqual([0, 1]);
    const health = await call(MgmtMethod.POOL_QUERY, PoolQueryReq, { ...pool, queryMask: 2n }, PoolQueryResp);
    expect(health).toMatchObject({
      enabledRanks: '',
      tierStats: [
        { total: 0n, mediaType: 0 },
        { total: 0n, mediaType: 1 },
      ],
    });
    const targets = await call(
      MgmtMethod.POOL_QUERY_TARGETS,
      PoolQueryTargetReq,
      {
        ...pool,
        rank: 1,
        targets: [1],
      },
      PoolQueryTargetResp,
    );
    expect(targets).toMatchObject({ status: 0, infos: [{ state: 4 }] });
    expect((await call(MgmtMethod.POOL_QUERY_TARGETS, PoolQueryTargetReq, { ...pool, rank: 7 }, PoolQueryTargetResp)).status).toBe(-1005);

    const set = await call(
      MgmtMethod.POOL_SET_PROP,
      PoolSetPropReq,
      {
        ...pool,
        properties: [{ number: 1, value: { $case: 'strval', value: 'lake' } }],
      },
      PoolSetPropResp,
    );
    expect(set.status).toBe(0);
    const get = await call(MgmtMethod.POOL_GET_PROP, PoolGetPropReq, { ...pool, properties: [{ number: 1 }] }, PoolGetPropResp);
    expect(get.properties).toMatchObject([{ number: 1, value: { $case: 'strval', value: 'lake' } }]);
    const service = await call(
      MgmtMethod.POOL_GET_PROP,
      PoolGetPropReq,
      { ...pool, properties: [{ number: PoolProp.SVC_LIST }] },
      PoolGetPropResp,
    );
    expect(service.properties).toMatchObject([
      { number: PoolProp.SVC_LIST, value: { $case: 'strval', value: `[${response.svcReps.join(',')}]` } },
    ]);
    for (const number of [PoolProp.SVC_REDUN_FAC, PoolProp.SVC_OPS_ENTRY_AGE, PoolProp.GLOBAL_VERSION, PoolProp.UPGRADE_STATUS]) {
      const properties = [{ number, value: { $case: 'numval', value: 1n } }];
      expect((await call(MgmtMethod.POOL_SET_PROP, PoolSetPropReq, { ...pool, properties }, PoolSetPropResp)).status).toBe(-1001);
    }
    expect((await call(MgmtMethod.POOL_SET_PROP, PoolSetPropReq, { ...pool, properties: [{ number: 1 }] }, PoolSetPropResp)).status).toBe(
      -1003,
    );

    const entries = ['A::OWNER@:rw', 'A::bob@:r', 'A:G:GROUP@:rw'];
    const acl = await call(MgmtMethod.POOL_UPDATE_ACL, ModifyACLReq, { ...pool, entries: ['A::bob@:r'] }, ACLResp);
    expect(acl.acl).toMatchObject({ entries, ownerUser: 'alice@', ownerGroup: 'team@' });
    const removed = await call(MgmtMethod.POOL_DELETE_ACL, DeleteACLReq, { ...pool, principal: 'u:bob@' }, ACLResp);
    expect(removed.acl?.entries).toEqual(['A::OWNER@:rw', 'A:G:GROUP@:rw']);
    expect((await call(MgmtMethod.POOL_GET_ACL, GetACLReq, pool, ACLResp)).acl?.entries).toHaveLength(2);

    expect(await call(MgmtMethod.LIST_CONTAINERS, ListContReq, pool, ListContResp)).toEqual({
      status: 0,
      containers: [],
    });
    expect(await call(MgmtMethod.POOL_EVICT, PoolEvictReq, pool, PoolEvictResp)).toEqual({
      status: 0,
      count: 0,
    });
    expect(await call(MgmtMethod.POOL_EVICT, PoolEvictReq, { ...pool, destroy: true }, PoolEvictResp)).toMatchObject({ status: 0 });
    expect(await call(MgmtMethod.POOL_DESTROY, PoolDestroyReq, { id: uuid, svcRanks: [0, 1] }, PoolDestroyResp)).toEqual({ status: 0 });
    expect([existsSync(join(dir, 'scm0', uuid)), existsSync(join(dir, 'scm1', uuid))]).toEqual([false, false]);
    expect(await call(MgmtMethod.POOL_DESTROY, PoolDestroyReq, { id: uuid, svcRanks: [0, 1] }, PoolDestroyResp)).toEqual({ status: 0 });
  });

  it('are refused with the reason, leaving nothing behind', async () => {
    expect((await createPool({ uuid: 'garbage' })).response.status).toBe(-1003);
    expect((await createPool({ ranks: [0, 5] })).response.status).toBe(-1019);
    expect((await createPool({ ranks: [] })).response.status).toBe(-1003);
    expect((await createPool({ tierBytes: [] })).response.status).toBe(-1003);
    const { uuid, response } = await createPool({ acl: ['garbage'] });
    expect(response.status).toBeLessThan(0);
    expect([existsSync(join(dir, 'scm0', uuid)), existsSync(join(dir, 'scm1', uuid))]).toEqual([false, false]);
    expect((await call(MgmtMethod.POOL_QUERY, PoolQueryReq, { id: uuidGenerate(), svcRanks: [] }, PoolQueryResp)).status).toBe(-1003);
  });

  it('answers bodies that cannot be decoded and unknown methods', async () => {
    const garbage = await dispatch(0, MgmtMethod.POOL_QUERY, Buffer.from('ffff', 'hex'));
    expect(PoolQueryResp.decode(garbage).status).toBe(-1014);
    await expect(dispatch(0, 299, new Uint8Array(0))).rejects.toMatchObject({ der: 'NOSYS' });
  });
});

describe('ranks of pools', () => {
  interface Pool {
    id: string;
    svcRanks: number[];
  }
  const change = async (method: number, type: MessageType<unknown>, pool: Pool, fields: object) =>
    (await call(method, type, { ...pool, ...fields }, DaosResp)).status;
  const stateOf = async (pool: Pool, rank: number) =>
    (await call(MgmtMethod.POOL_QUERY_TARGETS, PoolQueryTargetReq, { ...pool, rank }, PoolQueryTargetResp)).infos.map(({ state }) => state);
  const health = (pool: Pool) => call(MgmtMethod.POOL_QUERY, PoolQueryReq, { ...pool, queryMask: 2n ** 64n - 1n }, PoolQueryResp);
  const { DOWN, UP, UP_IN, DRAIN } = PoolQueryTargetInfo_TargetState;

  it('are excluded, taken back and drained; engines without the module for rebuild move no data, and say so', async () => {
    const { uuid, response } = await createPool();
    const pool = { id: uuid, svcRanks: response.svcReps };
    expect(await change(MgmtMethod.POOL_EXCLUDE, PoolExcludeReq, pool, { rank: 7 })).toBe(-1005);
    expect(await change(MgmtMethod.POOL_EXCLUDE, PoolExcludeReq, pool, { rank: 1, targetIdx: [1] })).toBe(0);
    expect(await stateOf(pool, 1)).toEqual([UP_IN, DOWN]);
    expect(await change(MgmtMethod.POOL_REINT, PoolReintReq, pool, { rank: 1, tierBytes: [64n * MIB, 64n * MIB] })).toBe(0);
    expect(await stateOf(pool, 1)).toEqual([UP_IN, UP]);
    expect(await health(pool)).toMatchObject({ disabledTargets: 0, rebuild: { degraded: true }, selfHealPolicy: 'exclude;rebuild' });
    expect(await change(MgmtMethod.POOL_DRAIN, PoolDrainReq, pool, { rank: 0, targetIdx: [0] })).toBe(0);
    expect(await stateOf(pool, 0)).toEqual([DRAIN, UP_IN]);
    expect(await change(MgmtMethod.POOL_UPGRADE, PoolUpgradeReq, pool, {})).toBe(0);
    expect(await change(MgmtMethod.POOL_REBUILD_START, PoolRebuildStartReq, pool, {})).toBe(-1010);
    expect(await change(MgmtMethod.POOL_REBUILD_STOP, PoolRebuildStopReq, pool, {})).toBe(-1010);
    expect(await change(MgmtMethod.POOL_SELF_HEAL_EVAL, PoolSelfHealEvalReq, pool, { sysPropVal: 'exclude' })).toBe(0);
  });

  it('are added, with storage of their own', async () => {
    const { uuid, response } = await createPool({ ranks: [0], faultDomains: [0, 2, 0, 1, 1, 1, 1, 0] });
    const pool = { id: uuid, svcRanks: response.svcReps };
    const fields = { ranks: [1], tierBytes: [64n * MIB, 64n * MIB], faultDomains: [0, 2, 0, 1, 1, 1, 1, 1] };
    expect(await change(MgmtMethod.POOL_EXTEND, PoolExtendReq, pool, fields)).toBe(0);
    expect(existsSync(join(dir, 'scm1', uuid))).toBe(true);
    expect(await stateOf(pool, 1)).toEqual([UP, UP]);
    expect(await health(pool)).toMatchObject({ rebuild: { degraded: false } });
    expect(await change(MgmtMethod.POOL_EXTEND, PoolExtendReq, pool, { ...fields, ranks: [0], faultDomains: [] })).toBe(-1008);
  });
});

describe('pools whose engines are made to fail', () => {
  afterEach(() => faults.reset());

  const isStored = (uuid: string) => [0, 1].map((rank) => existsSync(join(dir, `scm${rank}`, uuid)));
  const destroy = async (uuid: string) =>
    (await call(MgmtMethod.POOL_DESTROY, PoolDestroyReq, { id: uuid, force: true, svcRanks: [0, 1] }, PoolDestroyResp)).status;

  it('leave nothing behind when they cannot be created, and are created and destroyed once at the next try', async () => {
    faults.setFailLoc(FailId.POOL_CREATE_FAIL_CORPC | FailMode.ONCE);
    const { uuid, response } = await createPool();
    expect(response.status).toBe(-1011);
    expect(isStored(uuid)).toEqual([false, false]);
    expect((await createPool({ uuid })).response.status).toBe(0);
    expect(isStored(uuid)).toEqual([true, true]);

    faults.setFailLoc(FailId.POOL_DESTROY_FAIL_CORPC | FailMode.ONCE);
    expect(await destroy(uuid)).toBe(-1011);
    expect(await destroy(uuid)).toBe(0);
    expect(isStored(uuid)).toEqual([false, false]);
  });
});

describe('finding pools', () => {
  let client: CartContext;
  beforeAll(() => {
    client = cartClient();
    client.setGroup(
      members().map(({ rank, uri }) => ({ rank, uri })),
      1,
    );
  });
  afterAll(() => client.close());

  it('asks any engine, by label or UUID; unknown ones are DER_NONEXIST, an empty name is DER_INVAL', async () => {
    expect(await dcMgmtPoolFind(client, [0, 1], 'tank')).toEqual({
      uuid: known.uuid,
      label: 'tank',
      serviceRanks: [1],
    });
    expect(await dcMgmtPoolFind(client, [0, 1], known.uuid.toUpperCase())).toEqual({
      uuid: known.uuid,
      label: undefined,
      serviceRanks: [1],
    });
    expect(await dcMgmtPoolGetSvcRanks(client, [0], known.uuid)).toEqual([1]);
    expect(await dcMgmtPoolList(client, [0, 1])).toEqual([
      {
        uuid: known.uuid,
        label: 'tank',
        serviceRanks: [1],
      },
    ]);
    await expect(dcMgmtPoolFind(client, [0, 1], 'nosuch')).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(dcMgmtPoolFind(client, [0, 1], uuidGenerate())).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(dcMgmtPoolFind(client, [0, 1], '')).rejects.toMatchObject({ der: 'INVAL' });
  });
});

describe('devices', () => {
  it('that fail leave their rank pending in a resize', async () => {
    const { uuid } = await createPool();
    await engines[1]!.xs.onTargets('pool.childSuspend', uuid);
    const request = { id: uuid, ranks: [0, 1], tierBytes: [96n * MIB, 96n * MIB] };
    expect(await call(MgmtMethod.POOL_RESIZE, PoolResizeReq, request, PoolResizeResp)).toMatchObject({ status: 0, pendingRanks: [1] });
  });

  it('are listed with pools and errors, and set faulty', async () => {
    const { uuid: pool } = await createPool({ ranks: [1], faultDomains: [] });
    const list = async () => (await call(MgmtMethod.SMD_LIST_DEVS, SmdDevReq, {}, SmdDevResp, 1)).devices;
    const [device] = await list();
    expect(device).toMatchObject({ tgtIds: [0, 1], rank: 1, ctrlr: { pciAddr: join(dir, 'data1'), devState: NvmeDevState.NORMAL } });
    const { pools } = await call(MgmtMethod.SMD_LIST_POOLS, SmdPoolReq, {}, SmdPoolResp, 1);
    expect(pools).toContainEqual({ uuid: pool, tgtIds: [0, 1], blobs: [] });
    const health = (devUuid: string) => call(MgmtMethod.BIO_HEALTH_QUERY, BioHealthReq, { devUuid }, BioHealthResp, 1);
    expect(await health(device?.uuid ?? '')).toMatchObject({ status: 0, devUuid: device?.uuid, bioReadErrs: 0 });
    expect((await health(uuidGenerate())).status).toBe(-1005);
    expect(
      await call(
        MgmtMethod.LED_MANAGE,
        LedManageReq,
        { ids: device?.uuid, ledAction: LedAction.SET, ledDurationMins: 2 },
        DevManageResp,
        1,
      ),
    ).toMatchObject({ status: 0, device: { ctrlr: { ledState: LedState.NA } } });
    expect(
      (await call(MgmtMethod.DEV_REPLACE, DevReplaceReq, { oldDevUuid: device?.uuid, newDevUuid: device?.uuid }, DevManageResp, 1)).status,
    ).toBe(-1003);
    expect((await call(MgmtMethod.DEV_SET_FAULTY, SetFaultyReq, { uuid: device?.uuid }, DevManageResp, 1)).status).toBe(0);
    expect((await list())[0]?.ctrlr?.devState).toBe(NvmeDevState.EVICTED);
  });
});
