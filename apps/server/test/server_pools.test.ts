import { readFileSync } from 'node:fs';

import { uuidGenerate } from '@daos/common';
import { poolDestroy, poolList, poolQuery, poolSetProp, tierBytesOfShare } from '@daos/control';
import { unaryMethod } from '@daos/proto';
import { PoolCreateReq, PoolCreateResp } from '@daos/proto/mgmt/pool';

import { GIB, createPool, labelProp, removeSystems, running } from './server_fixture.js';

const CREATE = unaryMethod('/mgmt.MgmtSvc/PoolCreate', PoolCreateReq, PoolCreateResp);

afterEach(removeSystems);

describe('pools', () => {
  it('are created, listed, queried and destroyed; a repeated create answers the same pool', async () => {
    const system = await running();
    const { uuid } = await createPool(system, 'tank');
    expect(system.logText()).toMatch(/POOL_CREATE 134217728,2147483648 domains 0,2,0,1,1,1,1,0/);
    expect((await poolList(system.client, { noQuery: true })).pools).toMatchObject([{ label: 'tank', uuid }]);
    expect(await poolQuery(system.client, 'tank', [])).toMatchObject({ uuid });
    const again = await system.client.transport.call(
      system.address,
      CREATE,
      PoolCreateReq.fromPartial({ uuid, sys: system.client.sys, properties: labelProp('tank') }),
      { timeoutMs: 120_000 },
    );
    expect(again).toMatchObject({ svcReps: [0], tgtRanks: [0] });
    await poolDestroy(system.client, 'tank');
    await expect(poolQuery(system.client, 'tank', [])).rejects.toThrow(/unable to find pool service with label "tank"/);
  });

  it('refuse bad requests with the reason', async () => {
    const system = await running();
    await expect(createPool(system, '')).rejects.toMatchObject({ code: 615 });
    await expect(createPool(system, 'bad label!')).rejects.toMatchObject({ der: 'INVAL' });
    await expect(createPool(system, 'tank', { tierBytes: [0n, 0n] })).rejects.toMatchObject({ der: 'INVAL' });
    await expect(createPool(system, 'tank', { tierBytes: [1n, 0n] })).rejects.toMatchObject({ code: 604 });
    await expect(createPool(system, 'tank', { tierBytes: [GIB / 8n, 5n] })).rejects.toMatchObject({ code: 605 });
    await expect(createPool(system, 'tank', { tierBytes: [100n * GIB, 0n] })).rejects.toMatchObject({ der: 'NOSPACE' });
    await expect(createPool(system, 'tank', { ranks: [0, 9] })).rejects.toMatchObject({ code: 606 });
    await expect(createPool(system, 'tank', { rankCount: 2 })).rejects.toMatchObject({ code: 607 });
    await expect(createPool(system, 'tank', { serviceReplicas: 3 })).rejects.toMatchObject({ code: 608 });
    await expect(createPool(system, 'tank', { memRatio: 0.5 })).rejects.toMatchObject({ code: 619 });
    await expect(
      createPool(system, 'tank', {
        properties: [...labelProp('tank'), { number: 11, value: { $case: 'numval', value: 1n } }],
      }),
    ).rejects.toMatchObject({ code: 621 });
    await createPool(system, 'tank');
    await expect(createPool(system, 'tank')).rejects.toMatchObject({ code: 609 });
    // Half of the NVMe tier is taken; what is left does not hold another such pool and a half.
    await expect(createPool(system, 'lake', { tierBytes: [GIB / 8n, 3n * GIB] })).rejects.toMatchObject({
      der: 'NOSPACE',
    });
    expect((await poolList(system.client, { noQuery: true })).pools).toHaveLength(1);
  });

  it('take a share of what is free, and give it back', async () => {
    const system = await running();
    const all = await tierBytesOfShare(system.client, 1);
    expect(all[1]).toBe(4n * GIB);
    await createPool(system, 'tank');
    const left = await tierBytesOfShare(system.client, 1);
    expect([(all[0] ?? 0n) - (left[0] ?? 0n), left[1]]).toEqual([GIB / 8n, 2n * GIB]);
    await poolDestroy(system.client, 'tank');
    expect(await tierBytesOfShare(system.client, 1)).toEqual(all);
  });

  it('leave nothing behind when the engine cannot create them', async () => {
    const system = await running();
    system.tell('create_fails');
    await expect(createPool(system, 'tank')).rejects.toMatchObject({ der: 'NOSPACE' });
    expect((await poolList(system.client, { noQuery: true })).pools).toEqual([]);
    system.tell('create_fails', false);
    await createPool(system, 'tank');
  });

  it('are cleaned up when the engine dies while creating them', async () => {
    const system = await running();
    system.tell('create_crashes');
    const uuid = uuidGenerate();
    const message = PoolCreateReq.fromPartial({
      uuid,
      sys: system.client.sys,
      properties: labelProp('tank'),
      tierBytes: [GIB / 8n, 0n],
    });
    await expect(system.client.transport.call(system.address, CREATE, message, { timeoutMs: 10_000 })).rejects.toThrow(
      /DER_CANCELED.*the request may have been executed/,
    );
    system.tell('create_crashes', false);
    await system.waitJoined();
    await system.waitFor(async () => (await poolList(system.client, { noQuery: true })).pools.length === 0);
    await createPool(system, 'tank');
  });

  it('are not destroyed with containers or open handles, unless told so', async () => {
    const system = await running();
    await createPool(system, 'tank');
    system.tell('has_containers');
    await expect(poolDestroy(system.client, 'tank')).rejects.toMatchObject({ code: 618 });
    system.tell('pool_busy');
    await expect(poolDestroy(system.client, 'tank', { recursive: true })).rejects.toMatchObject({
      der: 'BUSY',
    });
    expect((await poolList(system.client, { noQuery: true })).pools[0]?.state).toBe('Ready');
    system.tell('destroy_fails');
    await expect(poolDestroy(system.client, 'tank', { recursive: true, force: true })).rejects.toMatchObject({
      der: 'IO',
    });
    expect((await poolList(system.client, { noQuery: true })).pools[0]?.state).toBe('Destroying');
    system.tell('destroy_fails', false);
    await poolDestroy(system.client, 'tank', { recursive: true, force: true });
    await expect(poolDestroy(system.client, 'tank')).rejects.toThrow(/unable to find pool/);
  });

  it('are not destroyed by a second try either when the engine died before it told of open handles', async () => {
    const system = await running();
    await createPool(system, 'tank');
    system.tell('pool_busy');
    system.tell('evict_crashes');
    await expect(poolDestroy(system.client, 'tank', { recursive: true }, { timeoutMs: 3_000 })).rejects.toThrow();
    system.tell('evict_crashes', false);
    // until the server has noticed the death, the rank counts as joined
    await system.waitFor(() => readFileSync(system.logFile, 'utf8').split('all 1 engines').length > 2);
    await system.waitJoined();
    await expect(poolDestroy(system.client, 'tank', { recursive: true })).rejects.toMatchObject({ der: 'BUSY' });
    expect((await poolList(system.client, { noQuery: true })).pools[0]?.state).toBe('Ready');
  });

  it('get a label that two are given at once only once, in their service as well', async () => {
    const system = await running();
    await createPool(system, 'tank', { tierBytes: [GIB / 8n, 0n] });
    await createPool(system, 'lake', { tierBytes: [GIB / 8n, 0n] });
    const both = await Promise.allSettled(['tank', 'lake'].map((pool) => poolSetProp(system.client, pool, labelProp('sea'))));
    expect(both.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect(both.find(({ status }) => status === 'rejected')).toMatchObject({ reason: { code: 609 } });
    await system.waitFor(() => system.logText().includes('POOL_SET_PROP'));
    expect(system.logText().match(/POOL_SET_PROP/g)).toHaveLength(1);
  });

  it('change their label once and for all', async () => {
    const system = await running();
    await createPool(system, 'tank');
    await createPool(system, 'lake', { tierBytes: [GIB / 8n, 0n] });
    await poolSetProp(system.client, 'tank', labelProp('tank'));
    await poolSetProp(system.client, 'tank', labelProp('sea'));
    await expect(poolSetProp(system.client, 'sea', labelProp('lake'))).rejects.toMatchObject({ code: 609 });
    await system.stop();
    await system.start();
    await system.waitJoined();
    expect((await poolList(system.client, { noQuery: true })).pools.map((pool) => pool.label).sort()).toEqual(['lake', 'sea']);
  });
});
