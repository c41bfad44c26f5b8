import { CONTAINER_LABEL_NOT_SET, ContProp, PoolConnectFlag, contStatusUnpack, uuidGenerate, type PropertyEntry } from '@daos/common';
import { ContOpenFlag } from '@daos/container/rpc';

import {
  contDelAttrs,
  contDeleteAcl,
  contGetAttrs,
  contListAttrs,
  contQuery,
  contSetAttrs,
  contSetProps,
  contSetPropsAsAdmin,
  contUpdateAcl,
} from '../../src/ds/ops/metadata.js';
import { PoolUser } from '../pool_user.js';
import { ALICE, BOB, ContFixture, acl } from '../service_fixture.js';

const TRANSFORMING = [ContProp.DEDUP, ContProp.COMPRESS, ContProp.ENCRYPT];
const { RO, RW } = ContOpenFlag;

describe('container service: properties', () => {
  let fixture: ContFixture;
  let alice: PoolUser;

  beforeEach(async () => {
    fixture = new ContFixture();
    await fixture.create();
    alice = await PoolUser.connect(fixture, ALICE);
  });
  afterEach(() => fixture.remove());

  it('refuses bad labels, unknown properties, a status, a global version and a foreign owner with DER_INVAL', async () => {
    for (const label of ['has space', 'x'.repeat(128), uuidGenerate(), CONTAINER_LABEL_NOT_SET]) {
      await expect(alice.create(label)).rejects.toMatchObject({ der: 'INVAL' });
    }
    const bad: PropertyEntry[] = [
      { number: 0x2000, value: 1n },
      { number: ContProp.STATUS, value: 0n },
      { number: ContProp.GLOBAL_VERSION, value: 4n },
      { number: ContProp.OWNER, value: 'bob@' },
      { number: ContProp.EC_CELL_SZ, value: 100n },
      { number: ContProp.REDUN_FAC, value: 5n },
    ];
    for (const property of bad) await expect(alice.create('x', [property])).rejects.toMatchObject({ der: 'INVAL' });
    expect(await fixture.list()).toEqual([]);
  });

  it('refuses deduplication, compression and encryption with DER_NOSYS instead of storing data without them', async () => {
    const { under } = await alice.open(
      await alice.create(
        'plain',
        TRANSFORMING.map((number) => ({ number, value: 0n })),
      ),
      RW,
    );
    for (const number of TRANSFORMING) {
      const props = [{ number, value: 1n }];
      await expect(alice.create('other', props)).rejects.toMatchObject({
        der: 'NOSYS',
        detail: expect.stringMatching('not supported in this release'),
      });
      await expect(contSetProps(fixture.service, fixture.op(), under, props)).rejects.toMatchObject({ der: 'NOSYS' });
      expect(await fixture.prop(under, number)).toBe(0n);
    }
  });

  it('returns given properties, and defaults for the others', async () => {
    await alice.create('home', [
      { number: ContProp.CSUM, value: 0n },
      { number: ContProp.LAYOUT_TYPE, value: 1n },
      { number: ContProp.ROOTS, value: ['1.2', '3.4'] },
    ]);
    const { under, checksum } = await alice.open({ label: 'home' }, RW);
    expect(checksum).toBeUndefined();
    const props = new Map((await contQuery(fixture.service, under, [])).props.map(({ number, value }) => [number, value]));
    expect(props.get(ContProp.LABEL)).toBe('home');
    expect(props.get(ContProp.LAYOUT_TYPE)).toBe(1n);
    expect(props.get(ContProp.ROOTS)).toEqual(['1.2', '3.4']);
    expect(props.get(ContProp.OWNER)).toBe('alice@');
    expect(props.get(ContProp.OWNER_GROUP)).toBe('team@');
    expect(props.get(ContProp.ACL)).toEqual(['A::OWNER@:rwdtTaAo', 'A:G:GROUP@:rwtT']);
    expect(props.get(ContProp.EC_CELL_SZ)).toBe(131_072n);
    expect(props.get(ContProp.REDUN_FAC)).toBe(0n);
    expect(contStatusUnpack(props.get(ContProp.STATUS) as bigint)).toEqual({
      healthy: true,
      flags: 0,
      mapVersion: 1,
    });
  });

  it('has checksums on by default and hands them to every target with the handle', async () => {
    const { under, checksum } = await alice.open(await alice.create('home'), RW);
    expect(checksum).toEqual({ type: 2, chunkBytes: 32_768, serverVerify: false });
    expect(fixture.targets.granted.get(under.handle)).toMatchObject({ container: under.container, checksum });
  });

  it('moves a label: the old one is free, a taken one is DER_EXIST', async () => {
    const { under } = await alice.open(await alice.create('first'), RW);
    await alice.create('second');
    const relabel = (label: string) => contSetProps(fixture.service, fixture.op(), under, [{ number: ContProp.LABEL, value: label }]);
    await expect(relabel('second')).rejects.toMatchObject({ der: 'EXIST' });
    await relabel('third');
    await relabel('third');
    await expect(alice.open({ label: 'first' }, RO)).rejects.toMatchObject({ der: 'NONEXIST' });
    expect((await alice.open({ label: 'third' }, RO)).info.uuid).toBe(under.container);
    await alice.create('first');
  });

  it('refuses changes of fixed properties: NO_PERM or INVAL', async () => {
    const { under } = await alice.open(await alice.create('home'), RW);
    const set = (number: number, value: bigint) => contSetProps(fixture.service, fixture.op(), under, [{ number, value }]);
    await expect(set(ContProp.ALLOCED_OID, 5n)).rejects.toMatchObject({ der: 'NO_PERM' });
    await expect(set(ContProp.EC_CELL_SZ, 4096n)).rejects.toMatchObject({ der: 'NO_PERM' });
    await expect(set(ContProp.OBJ_VERSION, 1n)).rejects.toMatchObject({ der: 'INVAL' });
    await expect(set(ContProp.STATUS, 1n << 32n)).rejects.toMatchObject({ der: 'INVAL' });
    await set(ContProp.STATUS, 0n);
  });

  it('keeps the fault domain level that the objects were placed with', async () => {
    const { under } = await alice.open(await alice.create('home'), RW);
    const set = (value: bigint) => contSetProps(fixture.service, fixture.op(), under, [{ number: ContProp.REDUN_LVL, value }]);
    await expect(set(1n)).rejects.toMatchObject({ der: 'NO_PERM' });
    await set(2n);
    expect(await fixture.prop(under, ContProp.REDUN_LVL)).toBe(2n);
  });

  it('keeps the redundancy factor that the classes of the objects were chosen for', async () => {
    const { under } = await alice.open(await alice.create('home'), RW);
    const set = (value: bigint) => contSetProps(fixture.service, fixture.op(), under, [{ number: ContProp.REDUN_FAC, value }]);
    await expect(set(1n)).rejects.toMatchObject({ der: 'NO_PERM' });
    await set(0n);
    expect(await fixture.prop(under, ContProp.REDUN_FAC)).toBe(0n);
  });

  it('keeps the checksums that the data was stored with: changing them is DER_NO_PERM', async () => {
    const { under } = await alice.open(await alice.create('home'), RW);
    const changes = [
      [ContProp.CSUM, 3n],
      [ContProp.CSUM, 0n],
      [ContProp.CSUM_CHUNK_SIZE, 4096n],
      [ContProp.CSUM_SERVER_VERIFY, 1n],
    ] as const;
    for (const [number, value] of changes) {
      const setting = contSetProps(fixture.service, fixture.op(), under, [{ number, value }]);
      await expect(setting).rejects.toMatchObject({ der: 'NO_PERM' });
    }
    expect((await alice.open({ label: 'home' }, RW)).checksum).toEqual({ type: 2, chunkBytes: 32_768, serverVerify: false });
  });

  it('lets the owner without any permission read and change the ACL only', async () => {
    const container = await alice.create('home', acl('A::OWNER@:'));
    const { under } = await alice.open(container, RW);
    await expect(contQuery(fixture.service, under, [])).rejects.toMatchObject({ der: 'NO_PERM' });
    expect(await fixture.prop(under, ContProp.ACL)).toEqual(['A::OWNER@:']);
    expect((await fixture.query(under)).handleCount).toBe(1);
    await expect(contSetProps(fixture.service, fixture.op(), under, [{ number: ContProp.LABEL, value: 'x' }])).rejects.toMatchObject({
      der: 'NO_PERM',
    });
    await contUpdateAcl(fixture.service, fixture.op(), under, ['A::bob@:r']);
    await contDeleteAcl(fixture.service, fixture.op(), under, 'u:bob@');
    await expect(contDeleteAcl(fixture.service, fixture.op(), under, 'u:bob@')).rejects.toMatchObject({
      der: 'NONEXIST',
    });
  });

  it('needs get-prop for properties, get-ACL for the ACL and either for the owner', async () => {
    const bob = await PoolUser.connect(fixture, BOB);
    const opened = async (perms: string) =>
      (await bob.open(await alice.create(undefined, acl('A::OWNER@:rw', `A::bob@:${perms}`)), RO)).under;
    const props = await opened('rt');
    expect(await fixture.prop(props, ContProp.CSUM)).toBe(2n);
    expect(await fixture.prop(props, ContProp.OWNER)).toBe('alice@');
    await expect(fixture.prop(props, ContProp.ACL)).rejects.toMatchObject({ der: 'NO_PERM' });
    const list = await opened('ra');
    expect(await fixture.prop(list, ContProp.OWNER_GROUP)).toBe('team@');
    await expect(fixture.prop(list, ContProp.CSUM)).rejects.toMatchObject({ der: 'NO_PERM' });
    expect((await contQuery(fixture.service, await opened('rta'), [])).props).toHaveLength(26);
  });

  it('keeps attributes by read and write permission', async () => {
    const { under } = await alice.open(await alice.create('home'), RW);
    await contSetAttrs(fixture.service, fixture.op(), under, [{ name: 'k', value: Buffer.from('v') }]);
    expect((await contGetAttrs(fixture.service, under, ['k'])).map(String)).toEqual([String(Buffer.from('v'))]);
    expect(await contListAttrs(fixture.service, under)).toEqual(['k']);
    const reader = await alice.open({ label: 'home' }, RO);
    expect(await contListAttrs(fixture.service, reader.under)).toEqual(['k']);
    await expect(contSetAttrs(fixture.service, fixture.op(), reader.under, [{ name: 'k', value: Buffer.of(1) }])).rejects.toMatchObject({
      der: 'NO_PERM',
    });
    await contDelAttrs(fixture.service, fixture.op(), under, ['k']);
    await expect(contGetAttrs(fixture.service, under, ['k'])).rejects.toMatchObject({ der: 'NONEXIST' });
  });

  it('changes properties for the administrator without a handle, by label too', async () => {
    const container = await alice.create('home');
    const owner = [{ number: ContProp.OWNER, value: 'bob@' }];
    await contSetPropsAsAdmin(fixture.service, fixture.op(), { label: 'home' }, owner);
    await expect(contSetPropsAsAdmin(fixture.service, fixture.op(), { label: 'nowhere' }, owner)).rejects.toMatchObject({
      der: 'NONEXIST',
    });
    const bob = await PoolUser.connect(fixture, BOB, PoolConnectFlag.RO);
    expect(await fixture.prop((await bob.open(container, RO)).under, ContProp.OWNER)).toBe('bob@');
  });
});
