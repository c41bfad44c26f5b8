import type { RpcCaller } from '@daos/cart';
import { uuidGenerate } from '@daos/common';
import { dcContClose, dcContCreate, dcContDestroy, dcContList, dcContOpen, dcContQuery } from '@daos/container/dc';
import { FailId, FailMode, faults } from '@daos/gurt';
import { dcPoolConnect } from '@daos/pool/dc';
import { dsPoolSvcCreate, dsPoolSvcDestroy, dsPoolSvcEvict, dsPoolSvcQuery, dsPoolTgtCreate, type PoolSvcTarget } from '@daos/pool/ds';

import { SystemFixture } from './system_fixture.js';

const MIB = 1024 * 1024;

/** The metadata services run in this thread, so what is set here makes them fail. */
describe('clients of services that are made to fail', () => {
  const system = new SystemFixture();

  beforeAll(async () => {
    await system.start(2);
    await system.createPool();
  });
  afterEach(() => faults.reset());
  afterAll(() => system.stop());

  /** The place fails once; `fired` tells whether it has. */
  const failOnce = (failId: number): { readonly fired: () => boolean } => {
    faults.setFailLoc(failId | FailMode.ONCE);
    return { fired: () => !faults.check(failId) };
  };
  /** A pool on one engine. */
  const createPool = async (label: string): Promise<PoolSvcTarget> => {
    const poolUuid = uuidGenerate();
    const { xs } = system.engine(0);
    await dsPoolTgtCreate(xs, { poolUuid, scmBytesPerTarget: 16 * MIB, nvmeBytesPerTarget: 0 });
    const { svcRanks } = await dsPoolSvcCreate(xs, {
      poolUuid,
      label,
      ranks: [0],
      targetsPerRank: 2,
      svcRanks: [0],
      props: [],
      owner: 'alice@',
      group: 'team@',
    });
    return { poolUuid, svcRanks, timeoutMs: 120_000 };
  };
  /** Closes all pool handles; returns how many there were. */
  const evictAll = () => dsPoolSvcEvict(system.engine(0).xs, system.svc, {});

  it('connect and disconnect once, though the first try fails', async () => {
    const connecting = failOnce(FailId.POOL_CONNECT_FAIL_CORPC);
    const pool = await system.connect();
    expect(connecting.fired()).toBe(true);
    const disconnecting = failOnce(FailId.POOL_DISCONNECT_FAIL_CORPC);
    const other = await system.connect();
    await pool.disconnect();
    expect(disconnecting.fired()).toBe(true);
    expect(await evictAll()).toBe(1);
    await expect(other.query()).rejects.toMatchObject({ der: 'NO_HDL' });
  });

  it('evict all handles, though the first try fails', async () => {
    await Promise.all([system.connect(), system.connect()]);
    const evicting = failOnce(FailId.POOL_EVICT_FAIL);
    expect(await evictAll()).toBe(2);
    expect(evicting.fired()).toBe(true);
  });

  it('query a pool and a container, though the first try fails', async () => {
    const pool = await system.connect();
    await dcContCreate(pool, { label: 'queried' });
    const cont = await dcContOpen(pool, 'queried');
    const queryingPool = failOnce(FailId.POOL_QUERY_FAIL_CORPC);
    expect((await pool.query()).tiers[0]?.totalBytes).toBeGreaterThan(0);
    expect(queryingPool.fired()).toBe(true);
    const queryingCont = failOnce(FailId.CONT_QUERY_FAIL_CORPC);
    expect((await dcContQuery(cont)).label).toBe('queried');
    expect(queryingCont.fired()).toBe(true);
    await dcContClose(cont);
    await dcContDestroy(pool, 'queried');
    await pool.disconnect();
  });

  it('refresh the pool map once for all who ask at a time, by the service when a rank does not tell it', async () => {
    const asked: string[] = [];
    const { cart, ...client } = system.system();
    const recording: RpcCaller = {
      call: (to, rpc, input, options) => {
        asked.push(rpc.name);
        return cart.call(to, rpc, input, options);
      },
    };
    const pool = await dcPoolConnect({ ...client, cart: recording }, 'tank', { mode: 'rw' });
    asked.length = 0;
    pool.noteMapVersion(pool.mapVersion + 1);
    const refreshing = failOnce(FailId.POOL_FAIL_MAP_REFRESH);
    const [one, two] = await Promise.all([pool.refreshMap(), pool.refreshMap()]);
    expect(refreshing.fired()).toBe(true);
    expect(asked).toEqual(['POOL_TGT_QUERY_MAP', 'POOL_QUERY']);
    expect(one).toBe(two);
    await pool.disconnect();
  });

  it('hear of an open that fails on a target; the container stays closed, and can be opened and destroyed', async () => {
    const pool = await system.connect();
    await dcContCreate(pool, { label: 'faulty' });
    failOnce(FailId.CONT_OPEN_FAIL);
    await expect(dcContOpen(pool, 'faulty')).rejects.toMatchObject({ der: 'IO' });
    const cont = await dcContOpen(pool, 'faulty');
    expect((await dcContQuery(cont)).handleCount).toBe(1);
    const closing = failOnce(FailId.CONT_CLOSE_FAIL_CORPC);
    await dcContClose(cont);
    expect(closing.fired()).toBe(true);
    await dcContDestroy(pool, 'faulty');
    await pool.disconnect();
  });

  it('destroy a container, though the first try fails', async () => {
    const pool = await system.connect();
    await dcContCreate(pool, { label: 'gone' });
    const destroying = failOnce(FailId.CONT_DESTROY_FAIL_CORPC);
    await dcContDestroy(pool, 'gone');
    expect(destroying.fired()).toBe(true);
    expect(await dcContList(pool)).toEqual([]);
    await pool.disconnect();
  });

  it('finish a destroy that failed behind the targets', async () => {
    const pool = await system.connect();
    const uuid = await dcContCreate(pool, { label: 'half' });
    failOnce(FailId.CONT_DESTROY_FAIL_POST);
    await expect(dcContDestroy(pool, 'half')).rejects.toMatchObject({ der: 'NOMEM' });
    await expect(dcContOpen(pool, uuid)).rejects.toMatchObject({ der: 'CONT_DESTROYING' });
    await dcContDestroy(pool, 'half');
    await expect(dcContOpen(pool, uuid)).rejects.toMatchObject({ der: 'NONEXIST' });
    await pool.disconnect();
  });

  it.each([
    ['', FailId.MD_OP_PASS_NOREPLY],
    [' and the leader steps down', FailId.MD_OP_PASS_NOREPLY_NEWLDR],
  ])('are told of what was done when the reply is lost%s', async (_, failId) => {
    const pool = await system.connect();
    const creating = failOnce(failId);
    // a second create with the label would be refused
    const uuid = await dcContCreate(pool, { label: 'once' });
    expect(creating.fired()).toBe(true);
    const opening = failOnce(failId);
    const cont = await dcContOpen(pool, 'once');
    expect(opening.fired()).toBe(true);
    expect(await dcContQuery(cont)).toMatchObject({ uuid, handleCount: 1 });
    failOnce(failId);
    await dcContClose(cont);
    failOnce(failId);
    await dcContDestroy(pool, 'once');
    failOnce(failId);
    await pool.setAttrs({ a: Buffer.from('1') });
    expect(await pool.listAttrs()).toEqual(['a']);
    await pool.delAttrs(['a']);
    const evicting = failOnce(failId);
    expect(await evictAll()).toBe(1);
    expect(evicting.fired()).toBe(true);
  });

  it.each([
    ['', FailId.MD_OP_FAIL_NOREPLY],
    [' and the leader steps down', FailId.MD_OP_FAIL_NOREPLY_NEWLDR],
  ])('are told of what failed when the reply is lost%s', async (_, failId) => {
    const pool = await system.connect();
    const creating = failOnce(failId);
    await expect(dcContCreate(pool, { label: 'never' })).rejects.toMatchObject({ der: 'MISC' });
    expect(creating.fired()).toBe(true);
    expect(await dcContList(pool)).toEqual([]);
    failOnce(failId);
    await expect(pool.setAttrs({ a: Buffer.from('1') })).rejects.toMatchObject({ der: 'MISC' });
    expect(await pool.listAttrs()).toEqual([]);
    failOnce(failId);
    await expect(evictAll()).rejects.toMatchObject({ der: 'MISC' });
    await pool.disconnect();
  });

  it('create a pool whose service fails to step up at first', async () => {
    const steppingUp = failOnce(FailId.POOL_CREATE_FAIL_STEP_UP);
    const pool = await createPool('late');
    expect(steppingUp.fired()).toBe(true);
    expect(await dsPoolSvcQuery(system.engine(0).xs, pool)).toMatchObject({ label: 'late', targetCount: 2 });
  });

  it('destroy a pool with all its handles, though evicting them fails at first', async () => {
    const pool = await createPool('doomed');
    const findPool = async () => ({ uuid: pool.poolUuid, label: 'doomed', serviceRanks: pool.svcRanks });
    const handle = await dcPoolConnect({ ...system.system(), findPool }, 'doomed', { mode: 'rw' });
    const evicting = failOnce(FailId.POOL_EVICT_FAIL);
    await dsPoolSvcDestroy(system.engine(0).xs, pool, { force: true, recursive: true });
    expect(evicting.fired()).toBe(true);
    await expect(handle.query()).rejects.toMatchObject({ der: 'NO_HDL' });
  });
});
