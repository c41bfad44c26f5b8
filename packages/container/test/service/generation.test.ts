import { uuidGenerate } from '@daos/common';
import { ContOpenFlag } from '@daos/container/rpc';
import { rdbStringKey } from '@daos/rdb';

import { contPath } from '../../src/ds/layout.js';
import { contOpen } from '../../src/ds/ops/open.js';
import { contBeginRewrite, contEndRewrite } from '../../src/ds/snapshot/rewrite.js';
import { OtherWriters } from '../../src/types.js';
import { ALICE, ContFixture } from '../service_fixture.js';

describe('the generation of a container', () => {
  let fixture: ContFixture, poolHandle: string, container: string;

  const open = async (handle = uuidGenerate()) =>
    (
      await contOpen(fixture.service, fixture.op(), {
        poolHandle,
        container,
        handle,
        flags: ContOpenFlag.RW | ContOpenFlag.NEW_LAYOUT,
        reconnecting: {},
      })
    ).generation;

  beforeEach(async () => {
    fixture = new ContFixture();
    await fixture.create();
    poolHandle = await fixture.connect(ALICE);
    container = await fixture.makeContainer(poolHandle, 'home');
  });
  afterEach(() => fixture.remove());

  it('changes at the end of a rewrite, but not for an open that is repeated', async () => {
    const { under } = await fixture.open(poolHandle, container, ContOpenFlag.RW);
    await contBeginRewrite(fixture.service, under, { name: 'stable', writers: OtherWriters.keep });
    const early = uuidGenerate();
    await open(early);
    await contEndRewrite(fixture.service, fixture.op(), under, 'result');
    const { id, restoredAt } = await open();
    expect([id > 0n, restoredAt, (await open(early)).id]).toEqual([true, 0n, 0n]);
  });

  it('changes with an accepted rollback of the system', async () => {
    await fixture.service.restored([]);
    const { id, restoredAt } = await open();
    expect([id > 0n, restoredAt]).toEqual([true, id]);
  });

  it('keeps its stored form', async () => {
    await fixture.poolService.change(async (tx) => {
      tx.update(contPath(container), rdbStringKey('generation_v1'), Buffer.from('0700000000000000', 'hex'));
      tx.update(contPath(container), rdbStringKey('restored_v1'), Buffer.from('0500000000000000', 'hex'));
    });
    expect(await open()).toEqual({ id: 7n, restoredAt: 5n });
  });
});
