import { EPOCH_MAX, IodType, type Epoch } from '@daos/common';

import { LostPunches } from '../../src/ds/ec/restore/lost_punches.js';
import type { Events, SettledDkey } from '../../src/ds/ec/restore/settled.js';

const eventsAt = (epochs: readonly Epoch[], isPunched: boolean): Events =>
  new Map(epochs.map((epoch) => [epoch, { isPunched, isMade: !isPunched }]));

/** Of a shard that has written the akey `a` at some epochs, and has ended its own dkey at others. */
function history(writes: readonly Epoch[], ends: readonly Epoch[]): SettledDkey {
  const akey = { key: Buffer.from('a'), type: IodType.ARRAY, events: eventsAt(writes, false), layers: new Map() };
  return { object: new Map(), dkey: eventsAt(ends, true), akeys: new Map([['a', akey]]) };
}

describe('a lost punch', () => {
  it('lies after the last write and snapshot, unless a shard that knows of its time has kept older data', () => {
    const lost = new LostPunches(new Set());
    lost.add(0, history([10n, 40n], [20n, 50n]));
    lost.add(1, history([35n], []));
    expect(lost.of('a', [30n, 15n, 20n])).toEqual([{ epoch: 16n, view: 20n }]);
    expect(lost.of('a', [], (shard) => shard === 0)).toEqual([
      { epoch: 11n, view: EPOCH_MAX - 1n },
      { epoch: 41n, view: EPOCH_MAX - 1n },
    ]);
  });

  it('is found among 100,000 with one pass over the snapshots', () => {
    const writes = Array.from({ length: 100_000 }, (_, i) => 10n * BigInt(i + 1));
    const ends = writes.map((epoch) => epoch + 5n);
    const lost = new LostPunches(new Set());
    lost.add(0, history(writes, ends));
    let reads = 0;
    const snapshots = new Proxy([12n, 17n], {
      get(...args) {
        if (args[1] === '0' && ++reads > 1) throw new Error('the snapshots are read again');
        return Reflect.get(...args) as unknown;
      },
    });
    const found = lost.of('a', snapshots);
    expect([found.length, found[0], found[1]]).toEqual([writes.length, { epoch: 13n, view: 17n }, { epoch: 21n, view: EPOCH_MAX - 1n }]);
  });
});
