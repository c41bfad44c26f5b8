import { ContProp, DaosError, PoolConnectFlag, uuidGenerate } from '@daos/common';
import { poolDisconnect, poolEvict } from '@daos/pool/ds';
import { ContFilterFunc, ContFilterKey, ContOpenFlag } from '@daos/container/rpc';

import { contCreate } from '../../src/ds/ops/create.js';
import { contDestroy } from '../../src/ds/ops/destroy.js';
import { contFilter } from '../../src/ds/ops/filter.js';
import { contAllocOids, contSetAttrs, contSetProps } from '../../src/ds/ops/metadata.js';
import { contOpen } from '../../src/ds/ops/open.js';
import { contCreateSnapshot, contListSnapshots } from '../../src/ds/ops/snapshots.js';
import type { HandleRef } from '../../src/ds/ops/open_handle.js';
import { PoolUser } from '../pool_user.js';
import { ALICE, BOB, CAROL, ContFixture, acl } from '../service_fixture.js';

const { RO, RW, EX, RO_MDSTATS, EVICT_ALL, NEW_LAYOUT } = ContOpenFlag;

describe('container service', () => {
  let fixture: ContFixture;
  let alice: PoolUser;

  beforeEach(async () => {
    fixture = new ContFixture();
    await fixture.create();
    alice = await PoolUser.connect(fixture, ALICE);
  });
  afterEach(() => fixture.remove());

  it('creates, opens, queries, closes and destroys by UUID and by label', async () => {
    const byUuid = await alice.create();
    const byLabel = await alice.create('home');
    expect(await fixture.list()).toEqual(
      expect.arrayContaining([
        { uuid: byUuid, label: undefined },
        { uuid: byLabel, label: 'home' },
      ]),
    );
    const first = await alice.open(byUuid, RO);
    const second = await alice.open({ label: 'home' }, RW);
    expect(second.info.uuid).toBe(byLabel);
    expect(await fixture.query(first.under)).toMatchObject({
      uuid: byUuid,
      handleCount: 1,
      snapshotCount: 0,
      latestSnapshot: 0n,
    });
    await fixture.close(first.under);
    await fixture.close(second.under);
    await alice.destroy(byUuid);
    await alice.destroy({ label: 'home' });
    expect(await fixture.list()).toEqual([]);
    expect(fixture.targets.destroyed.get(0)).toEqual([byUuid, byLabel]);
  });

  it('gives DER_NONEXIST for unknown containers', async () => {
    await expect(alice.open(uuidGenerate(), RO)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(alice.open({ label: 'nowhere' }, RO)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(alice.destroy(uuidGenerate(), true)).rejects.toMatchObject({ der: 'NONEXIST' });
  });

  it('refuses everything under a pool handle that is not known with DER_NO_HDL', async () => {
    const container = await alice.create('home');
    await poolDisconnect(fixture.poolService, fixture.op(), alice.poolHandle);
    await expect(alice.create('more')).rejects.toMatchObject({ der: 'NO_HDL' });
    await expect(alice.open(container, RO)).rejects.toMatchObject({ der: 'NO_HDL' });
    await expect(alice.destroy(container)).rejects.toMatchObject({ der: 'NO_HDL' });
  });

  it('refuses create and destroy through a read-only pool handle with DER_NO_PERM, and opens RW through one', async () => {
    const container = await alice.create('home', acl('A::OWNER@:rw', 'A::EVERYONE@:rw'));
    const readOnly = await PoolUser.connect(fixture, ALICE, PoolConnectFlag.RO);
    await expect(readOnly.create('more')).rejects.toMatchObject({ der: 'NO_PERM' });
    await expect(readOnly.destroy(container)).rejects.toMatchObject({ der: 'NO_PERM' });
    expect((await readOnly.open(container, RW)).capas & 3).toBe(3);
  });

  it('tells which of label and UUID is taken: EXIST or INVAL', async () => {
    const container = await alice.create('home');
    await expect(alice.create('home', [], container)).rejects.toMatchObject({ der: 'EXIST' });
    await expect(alice.create('home')).rejects.toMatchObject({ der: 'EXIST' });
    await expect(alice.create('other', [], container)).rejects.toMatchObject({ der: 'INVAL' });
    await expect(alice.create(undefined, [], container)).rejects.toMatchObject({ der: 'EXIST' });
  });

  it('refuses a destroy with open handles (DER_BUSY) unless forced; the lost handle closes without error', async () => {
    const container = await alice.create('home');
    const { under } = await alice.open(container, RW);
    await expect(alice.destroy(container)).rejects.toMatchObject({ der: 'BUSY' });
    await alice.destroy(container, true);
    expect(fixture.targets.granted.size).toBe(0);
    await fixture.close(under);
    expect(await fixture.list()).toEqual([]);
  });

  it('lets either the pool or the container right destroy', async () => {
    await fixture.remove();
    fixture = new ContFixture();
    await fixture.create(['A::OWNER@:rw', 'A::bob@:rc', 'A::carol@:rd']);
    alice = await PoolUser.connect(fixture, ALICE);
    const [bob, carol] = [await PoolUser.connect(fixture, BOB), await PoolUser.connect(fixture, CAROL)];
    const closed = await alice.create('closed', acl('A::OWNER@:rw'));
    await expect(bob.destroy(closed)).rejects.toMatchObject({ der: 'NO_PERM' });
    await carol.destroy(closed);
    await bob.destroy(await alice.create('open', acl('A::OWNER@:rw', 'A::bob@:rwd')));
  });

  it('marks before it destroys: a failed one leaves CONT_DESTROYING, the next one completes', async () => {
    const container = await alice.create('home');
    fixture.targets.failure = new DaosError('NOMEM', 'rank 0');
    await expect(alice.destroy(container)).rejects.toMatchObject({ der: 'NOMEM' });
    await expect(alice.open(container, RO)).rejects.toMatchObject({ der: 'CONT_DESTROYING' });
    expect(await fixture.list()).toEqual([]);
    await alice.destroy({ label: 'home' });
    await expect(alice.open(container, RO)).rejects.toMatchObject({ der: 'NONEXIST' });
    await alice.create('home');
  });

  it('updates times: open raises otime only, RO|RO_MDSTATS nothing; close, attributes, snapshots and properties mtime', async () => {
    const { under, info } = await alice.open(await alice.create('home'), RW);
    const times = async () => {
      const { openTime, modifyTime } = await fixture.query(under);
      return [openTime, modifyTime] as const;
    };
    const [open0, modify0] = await times();
    expect(open0).toBe(info.openTime);
    const quiet = await alice.open(under.container, RO | RO_MDSTATS);
    await fixture.close(quiet.under);
    expect(await times()).toEqual([open0, modify0]);
    const plain = await alice.open(under.container, RO);
    const [open1, modify1] = await times();
    expect(open1 > open0).toBe(true);
    expect(modify1).toBe(modify0);
    await fixture.close(plain.under);
    expect((await times())[1] > modify1).toBe(true);
    const changes = [
      () => contSetAttrs(fixture.service, fixture.op(), under, [{ name: 'k', value: Buffer.of(1) }]),
      () => contCreateSnapshot(fixture.service, fixture.op(), under),
      () => contSetProps(fixture.service, fixture.op(), under, [{ number: ContProp.LABEL, value: 'house' }]),
    ];
    for (const [before, change] of changes.entries()) {
      const [, last] = await times();
      await change();
      expect([before, (await times())[1] > last]).toEqual([before, true]);
    }
    expect((await alice.open(under.container, EX | EVICT_ALL)).info.openTime > open1).toBe(true);
  });

  it('never gives an object id twice, over restarts and several containers; ALLOCED_OID starts the range', async () => {
    const first = await alice.open(await alice.create('a'), RW);
    const second = await alice.open(await alice.create('b', [{ number: ContProp.ALLOCED_OID, value: 1000n }]), RW);
    const alloc = (under: HandleRef, count: bigint) => contAllocOids(fixture.service, under, count);
    const starts = await Promise.all([alloc(first.under, 10n), alloc(first.under, 1n), alloc(first.under, 100n)]);
    expect(starts.sort((a, b) => Number(a - b))).toEqual([0n, 10n, 11n]);
    expect(await alloc(second.under, 5n)).toBe(1000n);
    await fixture.restart();
    expect(await alloc(first.under, 1n)).toBe(111n);
    expect(await fixture.prop(second.under, ContProp.ALLOCED_OID)).toBe(1005n);
    await expect(alloc(first.under, 0n)).rejects.toMatchObject({ der: 'INVAL' });
    await expect(alloc(first.under, (1n << 64n) - 1n)).rejects.toMatchObject({ der: 'OVERFLOW' });
  });

  it('gives the first result to a resent create, open, snapshot and destroy, after a change of leader too', async () => {
    const container = uuidGenerate();
    const ops = [fixture.op(), fixture.op(), fixture.op()] as const;
    const params = { poolHandle: alice.poolHandle, container, label: 'home', props: [] };
    const flags = RW | NEW_LAYOUT;
    const opening = { poolHandle: alice.poolHandle, container: { label: 'home' }, handle: uuidGenerate(), flags };
    await contCreate(fixture.service, ops[0], params);
    const opened = await contOpen(fixture.service, ops[1], opening);
    const [snapshot, under] = [fixture.op(), { container, handle: opening.handle }];
    const epoch = await contCreateSnapshot(fixture.service, snapshot, under);
    await fixture.restart();
    expect(await contCreateSnapshot(fixture.service, snapshot, under)).toBe(epoch);
    expect(await contListSnapshots(fixture.service, under)).toEqual([epoch]);
    await contCreate(fixture.service, ops[0], params);
    expect((await contOpen(fixture.service, ops[1], opening)).info).toMatchObject({ uuid: container, openTime: opened.info.openTime });
    await contDestroy(fixture.service, ops[2], {
      poolHandle: alice.poolHandle,
      container: { label: 'home' },
      force: true,
    });
    await contDestroy(fixture.service, ops[2], {
      poolHandle: alice.poolHandle,
      container: { label: 'home' },
      force: true,
    });
    const failing = fixture.op();
    await expect(contCreate(fixture.service, failing, { ...params, label: '!' })).rejects.toMatchObject({
      der: 'INVAL',
    });
    await expect(contCreate(fixture.service, failing, params)).rejects.toMatchObject({ der: 'INVAL' });
  });

  it('filters containers by handles, snapshots and times, by all conditions or any', async () => {
    const { HANDLES, SNAPSHOTS, OPEN_TIME } = ContFilterKey;
    const { EQ, GE, GT } = ContFilterFunc;
    const idle = await alice.create('idle');
    const busy = await alice.open(await alice.create('busy'), RW);
    const kept = await alice.open(await alice.create('kept'), RW);
    await contCreateSnapshot(fixture.service, fixture.op(), kept.under);
    await fixture.close(kept.under);
    const find = async (matchAny: boolean, ...parts: [key: number, func: number, value: bigint][]) => {
      const filter = { matchAny, parts: parts.map(([key, func, value]) => ({ key, func, value })) };
      return (await contFilter(fixture.service, filter)).map(({ label }) => label).sort();
    };
    expect(await find(false)).toEqual(['busy', 'idle', 'kept']);
    expect(await find(false, [HANDLES, GE, 1n])).toEqual(['busy']);
    expect(await find(false, [HANDLES, EQ, 0n], [SNAPSHOTS, EQ, 1n])).toEqual(['kept']);
    expect(await find(true, [HANDLES, EQ, 1n], [SNAPSHOTS, EQ, 1n])).toEqual(['busy', 'kept']);
    expect(await find(false, [OPEN_TIME, GT, busy.info.openTime])).toEqual(['kept']);
    expect((await contFilter(fixture.service, { matchAny: false, parts: [] })).find(({ uuid }) => uuid === idle)).toMatchObject({
      openTime: 0n,
    });
    await expect(find(false, [9, EQ, 0n])).rejects.toMatchObject({ der: 'INVAL' });
    await expect(find(false, ...Array<[number, number, bigint]>(9).fill([HANDLES, EQ, 0n]))).rejects.toMatchObject({ der: 'INVAL' });
  });

  it('refuses a pool destroy while containers exist unless recursive', async () => {
    await alice.create('home');
    await poolDisconnect(fixture.poolService, fixture.op(), alice.poolHandle);
    const evict = { handles: [], destroy: true, force: false };
    await expect(poolEvict(fixture.poolService, fixture.op(), { ...evict, recursive: false })).rejects.toMatchObject({ der: 'BUSY' });
    await poolEvict(fixture.poolService, fixture.op(), { ...evict, recursive: true });
  });
});
