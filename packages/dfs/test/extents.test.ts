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

it('extents that are added from other lists hold the last write of every byte, and leave those lists unchanged', () =>
  forSeeds(seedsOf('extents', 100), (seed) => {
    const random = seededRandom(seed);
    const extents = new Extents(10);
    const model = Array<number | undefined>(FILE_BYTES).fill(undefined);
    const steps = Array.from({ length: 20 }, () => {
      const [offset, data, own] = [random.below(250), random.bytes(1 + random.below(random.below(2) ? 9 : 50)), new Extents()];
      model.splice(offset, data.length, ...data);
      own.write(BigInt(offset), data);
      extents.add(own);
      return { own, data };
    });
    const listed = extents.list().flatMap(({ offset, data }) => [...data].map((byte, i) => [Number(offset) + i, byte]));
    expect(listed).toEqual([...model.entries()].filter(([, byte]) => byte !== undefined));
    for (const { own, data } of steps) expect([...own.list()[0]!.data]).toEqual([...data]);
  }));

it('large extents are added without a copy', () => {
  const [own, extents] = [new Extents(), new Extents()];
  own.write(0n, Buffer.alloc(1 << 20));
  extents.add(own);
  expect(extents.list()[0]?.data.buffer).toBe(own.list()[0]?.data.buffer);
});
