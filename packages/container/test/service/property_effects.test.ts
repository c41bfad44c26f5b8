import { ChecksumType, ContProp, PoolProp } from '@daos/common';
import { ContOpenFlag } from '@daos/container/rpc';

import { contHistory } from '../../src/ds/ops/history.js';
import { contSetProps, contSetPropsAsAdmin } from '../../src/ds/ops/metadata.js';
import { contPlacement } from '../../src/ds/ops/placement.js';
import { PoolUser } from '../pool_user.js';
import { ALICE, BOB, ContFixture } from '../service_fixture.js';

const { RW } = ContOpenFlag;
/** With one rank each, as the control plane sends them. */
const TWO_NODES = [0, 2, 0, 2, 1, 1, 1, 1, 2, 1, 0, 1];
const POOL_PROPS = [
  { number: PoolProp.EC_CELL_SZ, value: 8192n },
  { number: PoolProp.REDUN_FAC, value: 1n },
];

describe('a container', () => {
  let fixture: ContFixture;
  let alice: PoolUser;

  beforeEach(async () => {
    fixture = new ContFixture([0, 1]);
    await fixture.create(undefined, TWO_NODES, POOL_PROPS);
    alice = await PoolUser.connect(fixture, ALICE);
  });
  afterEach(() => fixture.remove());

  it('gives clients and targets the checksum properties that it was created with', async () => {
    const container = await alice.create('home', [
      { number: ContProp.CSUM, value: BigInt(ChecksumType.SHA256) },
      { number: ContProp.CSUM_CHUNK_SIZE, value: 4096n },
      { number: ContProp.CSUM_SERVER_VERIFY, value: 1n },
    ]);
    const { under, checksum } = await alice.open(container, RW);
    expect(checksum).toEqual({ type: ChecksumType.SHA256, chunkBytes: 4096, serverVerify: true });
    expect(fixture.targets.granted.get(under.handle)).toMatchObject({ checksum });
  });

  it('takes its cell size and redundancy factor from the pool, unless it is given its own', async () => {
    expect(await alice.open(await alice.create('inherits'), RW)).toMatchObject({ cellRecords: 8192, redundancyFactor: 1 });
    const own = await alice.create('own', [
      { number: ContProp.EC_CELL_SZ, value: 4096n },
      { number: ContProp.REDUN_FAC, value: 0n },
    ]);
    expect(await alice.open(own, RW)).toMatchObject({ cellRecords: 4096, redundancyFactor: 0 });
    expect(await contPlacement(fixture.service, own)).toMatchObject({ cellRecords: 4096 });
  });

  it('is not scrubbed with scrub_disabled', async () => {
    const { under } = await alice.open(await alice.create('home'), RW);
    const scrubbedType = async () => (await contHistory(fixture.service, under.container)).checksumType;
    expect(await scrubbedType()).toBe(ChecksumType.CRC32);
    await contSetProps(fixture.service, fixture.op(), under, [{ number: ContProp.SCRUBBER_DISABLED, value: 1n }]);
    expect(await scrubbedType()).toBe(ChecksumType.OFF);
  });

  it.each([
    [ContProp.OWNER, BOB.user],
    [ContProp.OWNER_GROUP, BOB.group],
  ])('grants the entries OWNER@ and GROUP@ to whom its properties name (%#)', async (number, value) => {
    const container = await alice.create('home');
    const bob = await PoolUser.connect(fixture, BOB);
    await expect(bob.open(container, RW)).rejects.toMatchObject({ der: 'NO_PERM' });
    await contSetPropsAsAdmin(fixture.service, fixture.op(), container, [{ number, value }]);
    await expect(bob.open(container, RW)).resolves.toMatchObject({ under: { container } });
  });
});
