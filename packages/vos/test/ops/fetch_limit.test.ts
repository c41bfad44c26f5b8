import { BioFile } from '@daos/bio';
import { ChecksumType, iodChecksums, type Iod } from '@daos/common';

import type { VosContainer, VosFetchedIod } from '../../src/index.js';
import { HASHED, MIB, TestPool, array, bytes, single, unitOid } from '../fixture.js';

const D = bytes('d');
const VALUE = Buffer.alloc(MIB, 'v');
/** In the data file, 1 MiB each, with one checksum. */
const ARRAY = array(bytes('array'), 1, [0, MIB]);
const SINGLE = single(bytes('single'), MIB);

let test: TestPool;
let container: VosContainer;
let reads = 0;

beforeAll(async () => {
  test = await TestPool.create(
    {},
    {
      openData: async (path, device) => {
        const file = await BioFile.open(path, { device });
        const readNow = file.readNow.bind(file);
        file.readNow = (...range) => {
          reads++;
          return readNow(...range);
        };
        return file;
      },
    },
  );
  container = await test.newContainer();
  const iods = [ARRAY, SINGLE];
  const checksums = iods.map((iod) => iodChecksums(ChecksumType.CRC32, MIB, iod, VALUE));
  await container.update({ oid: unitOid(1), flavours: HASHED, epoch: 1n, flags: 0, dkey: D, iods, values: [VALUE, VALUE], checksums });
});
beforeEach(() => {
  reads = 0;
});
afterAll(() => test.destroy());

async function fetch(iods: Iod[], bytesMax: number, sizeOnly = false): Promise<VosFetchedIod[]> {
  return container.fetch({ oid: unitOid(1), flavours: HASHED, epoch: 1n, flags: 0, dkey: D, iods, bytesMax, sizeOnly });
}

const times = <T>(count: number, item: T): T[] => Array.from({ length: count }, () => item);

describe('a fetch with a limit', () => {
  it('takes as much as the limit', async () => {
    const [extents, value] = await fetch([{ ...ARRAY, recxs: times(3, { idx: 0n, nr: BigInt(MIB) }) }, SINGLE], 4 * MIB);
    expect(extents?.pieces.map(({ data }) => data.length)).toEqual([MIB, MIB, MIB]);
    expect(value?.pieces[0]?.data.length).toBe(MIB);
  });

  it.each([
    ['an extent', [{ ...ARRAY, recxs: times(10_000, { idx: 0n, nr: BigInt(MIB) }) }]],
    ['an akey', times(8000, SINGLE)],
  ])('is refused with DER_OVERFLOW, before anything is read, when it names %s very often', async (_, iods) => {
    await expect(fetch(iods, 64 * MIB)).rejects.toThrow(/DER_OVERFLOW.* 68157440 bytes.* 67108864/);
    expect(reads).toBe(0);
  });

  it('is refused when little of many chunks is asked for, which are read as a whole', async () => {
    const bits = { ...ARRAY, recxs: Array.from({ length: 17 }, (_, i) => ({ idx: BigInt(2 * i), nr: 1n })) };
    await expect(fetch([bits], 4 * MIB)).rejects.toThrow('DER_OVERFLOW');
    expect(reads).toBe(0);
    expect(await fetch([{ ...bits, recxs: bits.recxs.slice(0, 15) }], 4 * MIB)).toHaveLength(1);
  });

  it('is refused when the list of what is there would be too long, also without data', async () => {
    const often = { ...ARRAY, recxs: times(100_000, { idx: 0n, nr: 1n }) };
    await expect(fetch([often], MIB, true)).rejects.toThrow('DER_OVERFLOW');
    expect(await fetch([{ ...often, recxs: often.recxs.slice(0, 1000) }], MIB, true)).toHaveLength(1);
  });
});
