import { uuidGenerate } from '@daos/common';
import { jest } from '@jest/globals';

import { DtxHandle } from '../../src/index.js';
import { vosChanges } from '../../src/internal.js';
import { ChangeRow } from '../../src/layout/spaces.js';
import { AKEY, DKEY, Rig } from '../aggregate/rig.js';
import { HASHED, bytes, single, unitOid } from '../fixture.js';
import { changeRowCount, changed, nameOf } from './stored_changes.js';

describe('the change log', () => {
  let rig: Rig;
  beforeEach(async () => {
    rig = await Rig.create();
  });
  afterEach(() => rig.destroy());

  const write = (epoch: number | bigint, dkey = 'dkey'): Promise<void> => rig.object.updateSingle(BigInt(epoch), bytes(dkey), AKEY, 'x');
  const rowCount = (): number => changeRowCount(rig.state.store);

  it('has a write at an aggregated epoch in the interval of that epoch', async () => {
    await write(15);
    await write(25, 'later');
    await rig.aggregate(11, 20);
    await rig.aggregate(21, 30);
    await write(12);
    await write(13, 'late');
    expect([changed(rig.container, 10n, 20n), changed(rig.container, 20n, 30n)]).toEqual([['1/dkey', '1/late'], ['1/later']]);
    await rig.aggregate(11, 20);
    expect(rig.stored()).toHaveLength(1);
  });

  it('leads to a first write beneath which an older one has arrived', async () => {
    await write(20);
    await write(10);
    await rig.aggregate(0, 15);
    await rig.aggregate(0, 25);
    expect(rig.stored()).toHaveLength(1);
  });

  it('does not grow with overwrites while a transaction stays open, and leads to its late commit', async () => {
    const id = { uuid: uuidGenerate(), hlc: 2n };
    const update = { oid: unitOid(1), flavours: HASHED, epoch: 2n, flags: 0, dkey: DKEY, iods: [single(AKEY, 1)], values: [bytes('t')] };
    await write(1);
    await rig.container.update(update, new DtxHandle({ id, epoch: 2n, modificationCount: 1 }));
    for (let epoch = 3; epoch < 200; epoch++) await write(epoch, 'hot');
    expect([await rig.aggregate(0, 200), rowCount(), rig.stored().length]).toEqual([false, 2, 2]);
    await rig.container.dtxCommit([id]);
    expect([await rig.aggregate(0, 200), rowCount(), rig.stored().length]).toEqual([true, 1, 1]);
  });

  it('forgets keys and objects that came and went after the last snapshot', async () => {
    for (const dkey of ['a', 'b', 'c']) await write(11, dkey);
    await rig.aggregate(11, 20);
    await rig.object.punch(21n, bytes('a'));
    await rig.aggregate(11, 30);
    expect(rowCount()).toBe(3);
    await rig.object.punch(31n);
    await rig.aggregate(11, 40);
    expect(rowCount()).toBe(1);
  });

  it('keeps a change pending when the index has no space to file it, and aggregation goes on', async () => {
    jest.spyOn(rig.state.changes, 'hasSpaceFor').mockReturnValue(false);
    for (const epoch of [5, 11, 12]) await write(epoch);
    await rig.aggregate(0, 10);
    expect([await rig.aggregate(11, 20), rig.stored().length, changed(rig.container, 10n)]).toEqual([true, 2, ['1/dkey']]);
    expect([await rig.aggregate(0, 20), rig.stored().length, rowCount()]).toEqual([true, 1, 1]);
  });

  it('finds a deferred rewrite in a row of 0.7.0', async () => {
    await rig.destroy();
    rig = await Rig.create({ nvmeBytes: 1 << 30 });
    await rig.object.updateArray(1n, DKEY, AKEY, 0, 'a'.repeat(1 << 18));
    await rig.object.updateArray(2n, DKEY, AKEY, 0, 'b'.repeat(4096));
    await rig.container.aggregate({ lo: 0n, hi: 3n }, { defersRewrites: true });
    const { rows } = rig.state.changes;
    const stored = [...rows.scan(rows.span(ChangeRow.FILED, { lo: 0n, hi: 0n }))];
    expect(stored.map(({ key, value }) => [Buffer.from(key).toString('hex'), value.length])).toEqual([
      ['2c0000000000010100000000000000000000000000000007000000000000000100000000000104646b6579', 0],
    ]);
    await rig.container.aggregate({ lo: 0n, hi: 3n }, { valuesOnly: { since: 0n }, compacts: { isLast: true } });
    expect([rig.stored().length, rig.state.changes.hasDeferred]).toEqual([1, false]);
  });

  it('lists everything although aggregation files and joins intervals between pages', async () => {
    const at = (n: number): bigint => BigInt(n) << 32n;
    for (let n = 1; n <= 6; n++) await write(at(n), `${n}`);
    const between = [() => rig.aggregate(2, at(2)), () => rig.aggregate(at(2) + 1n, at(6)), () => rig.aggregate(2, at(6))];
    const names = new Set<string>();
    let anchor: Uint8Array | undefined;
    do {
      const { items, next } = vosChanges(rig.container, { since: 1n, until: at(6), limit: 1, anchor });
      for (const { oid, dkey } of items) names.add(nameOf(oid, dkey));
      await between.shift()?.();
      anchor = next;
    } while (anchor);
    expect(names.size).toBe(6);
  });
});
