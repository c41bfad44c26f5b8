import { ContOpenFlag } from '@daos/container/rpc';
import { rdbStringKey } from '@daos/rdb';

import { contPath } from '../../src/ds/layout.js';
import { handlesOf } from '../../src/ds/records.js';
import { ALICE, ContFixture } from '../service_fixture.js';

describe('the time until which a container had a writer', () => {
  const fixture = new ContFixture();
  let pool: string;
  let container: string;

  const closedAt = () => fixture.poolService.read((tx) => fixture.service.containerStates(tx)[0]?.writerClosedAt);
  const open = async (flags: number) => (await fixture.open(pool, container, flags)).under;

  beforeAll(async () => {
    await fixture.create();
    pool = await fixture.connect(ALICE);
    container = await fixture.makeContainer(pool);
  });
  afterAll(() => fixture.remove());

  it.each(['close', 'eviction'])('advances with the %s of a writer, and not with that of a reader', async (how) => {
    const [writer, before] = [await open(ContOpenFlag.RW), fixture.poolService.host.hlc.get()];
    await fixture.close(await open(ContOpenFlag.RO));
    expect(await closedAt()).toBeLessThan(before);
    if (how === 'close') await fixture.close(writer);
    else await fixture.poolService.change((tx) => fixture.service.closeHandles(tx, handlesOf(tx, container)));
    expect(await closedAt()).toBeGreaterThan(before);
  });

  it('is read as version 0.7.0 stores it', async () => {
    const frozen = Buffer.from('0807060504030201', 'hex');
    await fixture.poolService.change(async (tx) => tx.update(contPath(container), rdbStringKey('writer_closed_v1'), frozen));
    expect(await closedAt()).toBe(0x0102030405060708n);
  });
});
