import type { Container } from '@daos/client';

export const KIB = 1024;
export const REDUNDANT = { rd_fac: '1', rd_lvl: '1' };

/** Replicated and erasure-coded arrays, and what they should hold. */
export async function arraysIn(cont: Container) {
  const create = async (_: unknown, i: number) => ({
    array: await cont.arrayCreate({ class: i % 3 === 0 ? 'EC_2P1G1' : 'RP_2G1', cellSize: 1, chunkSize: 256 * KIB }),
    expected: Buffer.alloc(0),
  });
  const all = await Promise.all(Array.from({ length: 24 }, create));
  let writes = 0;
  return {
    async write(offset: number, length: number) {
      for (const one of all) {
        const data = Buffer.alloc(length, `write ${writes++} `);
        await one.array.write({ idx: BigInt(offset), nr: BigInt(length) }, data);
        one.expected = Buffer.concat([one.expected], Math.max(one.expected.length, offset + length));
        one.expected.set(data, offset);
      }
    },
    async truncate(size: number) {
      for (const one of all) {
        await one.array.setSize(BigInt(size));
        one.expected = one.expected.subarray(0, size);
      }
    },
    /** The errors of reads, and `wrong` for those that return other bytes. */
    async failures() {
      const read = async ({ array, expected }: (typeof all)[number]) => {
        const found = Buffer.alloc(expected.length);
        await array.read({ idx: 0n, nr: BigInt(found.length) }, found);
        const at = found.findIndex((byte, i) => byte !== expected[i]);
        return at < 0 ? [] : [`wrong: ${cont.label} ${array.oid.hi}.${array.oid.lo} has ${found.toString('hex', at, at + 8)} at ${at}`];
      };
      return (await Promise.all(all.map((one) => read(one).catch((error) => [error.der])))).flat();
    },
    async verify() {
      for (const { array, expected } of all) {
        expect(Number(await array.getSize())).toBe(expected.length);
        const found = Buffer.alloc(expected.length);
        await array.read({ idx: 0n, nr: BigInt(found.length) }, found);
        expect(found.equals(expected)).toBe(true);
      }
    },
  };
}
