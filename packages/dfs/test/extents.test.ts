import { seededRandom } from '@daos/gurt';
import { forSeeds, seedsOf } from '@daos/gurt/testing';

import { Extents } from '../src/vfs/journal/extents.js';

const FILE_BYTES = 300;

it('buffered extents are disjoint, ascending, and hold the last write of every byte', () =>
  forSeeds(seedsOf('extents', 100), (seed) => {
    const random = seededRandom(seed);
    const extents = new Extents();
    const model = Array<number | undefined>(FILE_BYTES).fill(undefined);
    for (let step = 0; step < 20; step++) {
      const [offset, data] = [random.below(250), random.bytes(1 + random.below(random.below(2) ? 5 : 50))];
      const end = offset + data.length;
      expect(extents.overlaps(BigInt(offset), BigInt(end))).toBe(model.slice(offset, end).some((byte) => byte !== undefined));
      model.splice(offset, data.length, ...data);
      extents.write(BigInt(offset), data);
      data.fill(0);
    }
    const listed = extents.list().flatMap(({ offset, data }) => [...data].map((byte, i) => [Number(offset) + i, byte]));
    expect(listed).toEqual([...model.entries()].filter(([, byte]) => byte !== undefined));
  }));
