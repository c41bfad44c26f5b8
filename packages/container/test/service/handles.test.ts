import { DaosError, uuidGenerate } from '@daos/common';
import { poolDisconnect, poolEvict } from '@daos/pool/ds';
import { ContOpenFlag } from '@daos/container/rpc';

import { contOpen } from '../../src/ds/ops/open.js';
import { PoolUser } from '../pool_user.js';
import { ALICE, BOB, ContFixture, acl } from '../service_fixture.js';

const { RO, RW, EX, EVICT, EVICT_ALL } = ContOpenFlag;

describe('container service: handles', () => {
  let fixture: ContFixture;
  let alice: PoolUser;

  beforeEach(async () => {
    fixture = new ContFixture();
    await fixture.create();
    alice = await PoolUser.connect(fixture, ALICE);
  });
  afterEach(() => fixture.remove());

  it('opens by ACL: nothing, read only, read and delete, read and write', async () => {
    const bob = await PoolUser.connect(fixture, BOB);
    const cases: [string, number, boolean][] = [
      ['', RO, false],
      ['r', RO, true],
      ['r', RW, false],
      ['rd', RW, false],
      ['rw', RO, true],
      ['rw', RW, true],
      ['rw', EX, false],
    ];
    for (const [perms, flags, ok] of cases) {
      const container = await alice.create(undefined, acl('A::OWNER@:rwdtTaAo', `A::bob@:${perms}`));
      const opening = bob.open(container, flags);
      if (ok) await opening;
      else await expect(opening).rejects.toMatchObject({ der: 'NO_PERM' });
    }
  });

  it('counts handles and closes each once', async () => {
    const container = await alice.create('home');
    const first = await alice.open(container, RO);
    const second = await alice.open(container, RW);
    expect(second.info.handleCount).toBe(2);
    expect((await fixture.query(first.under)).handleCount).toBe(2);
    await fixture.close(second.under);
    await fixture.close(second.under);
    expect((await fixture.query(first.under)).handleCount).toBe(1);
    await expect(fixture.query(second.under)).rejects.toMatchObject({ der: 'NO_HDL' });
    expect(fixture.targets.granted.has(second.under.handle)).toBe(false);
  });

  it('keeps an exclusive open alone and refuses bad combinations of flags', async () => {
    const container = await alice.create('home');
    const reader = await alice.open(container, RO);
    await expect(alice.open(container, EX)).rejects.toMatchObject({ der: 'BUSY' });
    await fixture.close(reader.under);
    await alice.open(container, EX);
    await expect(alice.open(container, RO)).rejects.toMatchObject({ der: 'BUSY' });
    for (const flags of [0, RO | RW, RO | EX, RW | EX, RO | EVICT | EVICT_ALL, EX | EVICT, RO | EVICT_ALL, RW | EVICT_ALL]) {
      await expect(alice.open(container, flags)).rejects.toMatchObject({ der: 'INVAL' });
    }
  });

  it('evicts the own handles, or with EX those of everyone', async () => {
    const container = await alice.create('home', acl('A::OWNER@:rwdtTaAo', 'A::EVERYONE@:rw'));
    expect((await alice.open(container, RO | EVICT)).info.handleCount).toBe(1);
    const exclusiveless = await alice.open(container, RW);
    expect((await alice.open(container, RW | EVICT)).info.handleCount).toBe(1);
    await fixture.close(exclusiveless.under);
    const bobs = await (await PoolUser.connect(fixture, BOB)).open(container, RO);
    expect((await alice.open(container, RO | EVICT)).info.handleCount).toBe(2);
    expect((await alice.open(container, EX | EVICT_ALL)).info.handleCount).toBe(1);
    await expect(fixture.query(bobs.under)).rejects.toMatchObject({ der: 'NO_HDL' });
    expect(fixture.targets.granted.size).toBe(1);
  });

  it('surfaces a failure of a target on open; the container can be destroyed then', async () => {
    const container = await alice.create('home');
    fixture.targets.failure = new DaosError('IO', 'rank 0');
    await expect(alice.open(container, RO)).rejects.toMatchObject({ der: 'IO' });
    await alice.destroy(container);
  });

  it('closes the containers of a pool handle that is disconnected or evicted', async () => {
    const container = await alice.create('home');
    const { under } = await alice.open(container, RW);
    const other = await PoolUser.connect(fixture, ALICE);
    await other.open(container, RO);
    await other.open(container, RO);
    await poolEvict(fixture.poolService, fixture.op(), {
      handles: [other.poolHandle],
      destroy: false,
      force: false,
      recursive: false,
    });
    expect((await fixture.query(under)).handleCount).toBe(1);
    await poolDisconnect(fixture.poolService, fixture.op(), alice.poolHandle);
    expect(fixture.targets.granted.size).toBe(0);
    await expect(fixture.query(under)).rejects.toMatchObject({ der: 'NO_HDL' });
  });

  it('keeps containers and handles over a restart', async () => {
    const { under } = await alice.open(await alice.create('home'), RW);
    await fixture.restart();
    expect(await fixture.query(under)).toMatchObject({ label: 'home', handleCount: 1 });
  });

  it('refuses clients that do not know the layout of its objects (DER_NOTSUPPORTED)', async () => {
    const params = { poolHandle: alice.poolHandle, container: await alice.create(), handle: uuidGenerate(), flags: RW };
    await expect(contOpen(fixture.service, fixture.op(), params)).rejects.toMatchObject({ der: 'NOTSUPPORTED' });
  });
});
