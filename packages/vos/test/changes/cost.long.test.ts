import { vosUndo } from '../../src/internal.js';
import { Rig, AKEY, DKEY } from '../aggregate/rig.js';
import { TestObject, bytes, unitOid } from '../fixture.js';
import { changed } from './stored_changes.js';

const CHANGES = 100;
/** Far enough apart not to share rows of the log. */
const [FILLED, SNAPSHOT, CHANGED, END] = [1n << 32n, 2n << 32n, 3n << 32n, 4n << 32n];

/** Rows of the index that some work looks up or scans, with cold caches. */
async function rowsRead({ state }: Rig, work: () => unknown): Promise<number> {
  const { umem, heads } = state.store;
  const [get, has, range] = [umem.get.bind(umem), umem.has.bind(umem), umem.range.bind(umem)];
  let rows = 0;
  heads.clear();
  umem.get = (key) => (rows++, get(key));
  umem.has = (key) => (rows++, has(key));
  umem.range = function* (span) {
    for (const row of range(span)) {
      rows++;
      yield row;
    }
  };
  await work();
  Object.assign(umem, { get, has, range });
  return rows;
}

describe.each(['objects', 'dkeys'])('among many %s', (kind) => {
  async function costs(keys: number): Promise<Record<string, number>> {
    const rig = await Rig.create();
    const writeOne = (epoch: bigint, n: number): Promise<void> =>
      kind === 'objects'
        ? new TestObject(rig.container, unitOid(n)).updateSingle(epoch, DKEY, AKEY, 'x')
        : rig.object.updateSingle(epoch, bytes(`key ${n}`), AKEY, 'x');
    const write = (epoch: bigint, count: number): Promise<unknown> =>
      Promise.all(Array.from({ length: count }, (_, n) => writeOne(epoch, n)));
    const list = (): void => expect(changed(rig.container, SNAPSHOT, END)).toHaveLength(CHANGES);
    const statistics = rig.test.pool.aggregateStatistics();
    try {
      await write(FILLED, keys);
      for (const epoch of [CHANGED, CHANGED + 1n]) await write(epoch, CHANGES);
      const listingPending = await rowsRead(rig, list);
      expect(await rowsRead(rig, () => rig.aggregate(0, SNAPSHOT))).toBeLessThan(keys / 10);
      expect(statistics.dkeys).toMatchObject({ scanned: 0, skipped: keys });
      const aggregation = await rowsRead(rig, () => rig.aggregate(SNAPSHOT + 1n, END));
      expect(statistics.singvs).toBe(CHANGES);
      const listingFiled = await rowsRead(rig, list);
      const destruction = await rowsRead(rig, () => rig.aggregate(0, END));
      expect(statistics.singvs).toBe(2 * CHANGES);
      await write(END + 1n, CHANGES);
      // The search for an object's last write reads all of its keys.
      const undo = kind === 'objects' ? await rowsRead(rig, () => vosUndo(rig.container, { lo: END + 1n, hi: END + 1n })) : 0;
      return { listingPending, aggregation, listingFiled, destruction, undo };
    } finally {
      await rig.destroy();
    }
  }

  it('listing, aggregating and undoing 100 changes, and destroying the snapshot before them, read as many rows at ten times the size', async () => {
    expect(await costs(5000)).toEqual(await costs(500));
  });
});
