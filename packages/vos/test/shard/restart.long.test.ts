import { Cond, QueryFlag } from '@daos/common';

import type { UmemEvent } from '../../src/umem/umem_event.js';
import { Rig } from '../aggregate/rig.js';
import { MIB, TestObject, UINT64, array, number64, unitOid } from '../fixture.js';

const OBJECTS = 5;
const DKEYS = 20;
const UPDATES = 10_000;

let rig: Rig;
let events: UmemEvent[];

beforeEach(async () => {
  rig = await Rig.create({ scmBytes: 128 * MIB }, UINT64);
  events = [];
  rig.test.tuning = { checkpoint: { mode: 'disabled', frequencySeconds: 5, thresholdPercent: 50 }, onEvent: (event) => events.push(event) };
  await reopen();
});
afterEach(() => rig.destroy());

async function reopen(how: 'reopen' | 'crash' = 'reopen'): Promise<void> {
  const { uuid } = rig.container;
  await rig.test[how]();
  rig.container = rig.test.pool.containerOpen(uuid);
}

/** Small and large single values and extents, overwrites, and punches of what a query finds. */
async function fill(): Promise<void> {
  const objects = Array.from({ length: OBJECTS }, (_, i) => new TestObject(rig.container, unitOid(i), UINT64));
  const done: Promise<void>[] = [];
  for (let i = 1; i <= UPDATES; i++) {
    const object = objects[i % OBJECTS] as TestObject;
    const dkey = number64(i % DKEYS);
    const size = i % 500 === 0 ? 20_000 : 1 + (i % 60);
    if (i % 2 === 0) done.push(object.updateSingle(BigInt(i), dkey, number64(i % 6), Buffer.alloc(size, i)));
    else done.push(object.update(BigInt(i), dkey, [array(number64(7), 1, [i % 900, size])], [Buffer.alloc(size, i)]));
    if (i % 1000 === 0) await Promise.all(done.splice(0));
  }
  for (const { container, oid } of objects) {
    const { dkey = number64(0) } = container.queryKey({
      oid,
      flavours: UINT64,
      epoch: BigInt(UPDATES),
      flags: QueryFlag.MAX | QueryFlag.DKEY,
    });
    await container.punch({ oid, flavours: UINT64, epoch: BigInt(UPDATES + 1), flags: Cond.PUNCH, dkey });
  }
}

async function picture(): Promise<unknown> {
  const { containerCount, nvme, vea } = rig.test.pool.query();
  const epochs = [UPDATES / 2, UPDATES, UPDATES + 1];
  const seen: string[] = [];
  for (const epoch of epochs) seen.push(await rig.see(epoch));
  return { seen, container: rig.container.query(), containerCount, nvme, free: vea?.statistics.freePersistent };
}

describe('a pool after a restart', () => {
  it('is what it was, from its log alone and then from a checkpoint alone', async () => {
    await fill();
    const before = await picture();
    events = [];
    await reopen('crash');
    expect(events).toContainEqual(expect.objectContaining({ type: 'replayed', isCut: false }));
    expect(await picture()).toEqual(before);
    await reopen();
    events = [];
    await reopen('crash');
    expect(events.filter((event) => event.type === 'replayed' && event.records > 0)).toEqual([]);
    expect(await picture()).toEqual(before);
  });
});
