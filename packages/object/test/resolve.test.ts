import { IodType, isDaosError, iodChecksums, ChecksumType, type Iod } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { forSeeds, seedsOf } from '@daos/gurt/testing';

import { DcTx, dcObjFetch, dcObjUpdate } from '../src/dc/index.js';
import { reducedContent } from '../src/ds/tx/reduced_content.js';
import { resolve, type Remainder, type Resolvable } from '../src/ds/tx/resolve.js';
import type { ObjContent } from '../src/ds/verify_values.js';
import { EcSystem } from './ec/ec_system.js';

const SIZE = 2;
const key = (name: string | number): Buffer => Buffer.from(String(name));
const unit = (lo: number, shard: number) => ({ oid: { hi: 0n, lo: BigInt(lo) }, shard, layoutVersion: 1 });
const array = (size: number, ...runs: [number, number][]): Iod => ({
  akey: key('array'),
  type: IodType.ARRAY,
  size,
  recxs: runs.map(([idx, nr]) => ({ idx: BigInt(idx), nr: BigInt(nr) })),
});

interface Step extends Resolvable<Step> {
  readonly content?: ObjContent;
}

function updateOf(oid: ReturnType<typeof unit>, dkey: Buffer, content: ObjContent): Step {
  return {
    update: { oid, dkey, iods: content.iods },
    content,
    reducedTo: (remainders: readonly Remainder[]) => updateOf(oid, dkey, reducedContent(content, remainders)),
  };
}

function contentOf(iods: Iod[], values: Uint8Array[]): ObjContent {
  return { iods, values, checksums: iods.map((iod, i) => iodChecksums(ChecksumType.CRC32, 6, iod, values[i]!)) };
}

function randomStep(random: Random): Step {
  const [oid, dkey, kind] = [unit(random.below(2), random.below(2)), key(random.below(2)), random.below(16)];
  if (kind < 3)
    return {
      punch: { oid, dkey: kind === 0 ? undefined : dkey, akeys: kind === 2 ? [key(['array', 'single'][random.below(2)]!)] : undefined },
    };
  const runs: [number, number][] = [
    [12 + random.below(6), random.below(8)],
    [random.below(6), 1 + random.below(6)],
  ];
  const iods = [array(kind < 6 ? 0 : SIZE, ...runs), { akey: key('single'), type: IodType.SINGLE, size: 1, recxs: [] }].filter(
    (_, i) => kind % 3 !== i,
  );
  const values = iods.map(({ size, recxs }) => random.bytes(size * (recxs.reduce((sum, { nr }) => sum + Number(nr), 0) || 1)));
  return updateOf(oid, dkey, contentOf(iods, values));
}

/** Applies the steps in their order. Returns each record by its path, and how many were overwritten or punched. */
function apply(steps: readonly Step[]): { records: Map<string, string>; lost: number } {
  const records = new Map<string, string>();
  let lost = 0;
  for (const { update, punch, content } of steps) {
    const { oid, dkey } = (update ?? punch)!;
    const path = `${oid.oid.lo}.${oid.shard}/${dkey ? `${String(dkey)}/` : ''}`;
    for (const prefix of punch ? (punch.akeys?.map((akey) => `${path}${String(akey)}/`) ?? [path]) : []) {
      for (const name of records.keys()) if (name.startsWith(prefix)) lost += Number(records.delete(name));
    }
    content?.iods.forEach((iod, i) => {
      const value = content.values[i]!;
      expect(content.checksums?.[i]).toEqual(iodChecksums(ChecksumType.CRC32, 6, iod, value));
      const indices = iod.recxs.flatMap(({ idx, nr }) => Array.from({ length: Number(nr) }, (_, n) => Number(idx) + n));
      for (const [n, index] of (iod.type === IodType.SINGLE ? [0] : indices).entries()) {
        const name = `${path}${String(iod.akey)}/${index}`;
        lost += Number(records.has(name));
        records.set(name, value.subarray(n * iod.size, (n + 1) * iod.size).join());
      }
    });
  }
  return { records, lost };
}

describe('the resolution of a transaction', () => {
  it('leaves the same records, and writes none that it overwrites or punches', () =>
    forSeeds(seedsOf('resolve', 300), (seed) => {
      const random = seededRandom(seed);
      const steps = Array.from({ length: 2 + random.below(24) }, () => randomStep(random));
      const resolved = resolve(steps);
      expect(apply(resolved)).toEqual({ records: apply(steps).records, lost: 0 });
      expect(resolved.filter(({ punch }) => punch)).toEqual(steps.filter(({ punch }) => punch));
    }));

  it('fails with DER_CSUM instead of giving damaged bytes new checksums', () => {
    const first = contentOf([array(1, [0, 8])], [Buffer.alloc(8, 1)]);
    first.values[0]![1] = 2;
    const steps = [first, contentOf([array(1, [4, 8])], [Buffer.alloc(8, 3)])].map((content) => updateOf(unit(1, 0), key('d'), content));
    expect(() => resolve(steps)).toThrow(expect.objectContaining({ der: 'CSUM' }));
  });

  describe('on a target', () => {
    let system: EcSystem;
    beforeAll(async () => void (system = await EcSystem.start(2)));
    afterAll(() => system.stop());

    it('keeps the part of the epoch of a stamped value that no later write covers', async () => {
      const obj = system.open('RP_2G1', 0);
      const tx = new DcTx(obj.cont);
      await dcObjUpdate(obj, key('d'), [array(1, [0, 12])], [Buffer.alloc(12, 1)], { tx, epochAt: 2 });
      await dcObjUpdate(obj, key('d'), [array(1, [0, 4])], [Buffer.alloc(4, 7)], { tx });
      await tx.commit();
      const wanted = Buffer.alloc(12, 1);
      wanted.writeBigUInt64LE(tx.epoch, 2);
      const [found] = await dcObjFetch(obj, key('d'), [array(1, [0, 12])], [Buffer.alloc(12)]);
      expect(Buffer.from(found!.data)).toEqual(wanted.fill(7, 0, 4));
    });

    it('still refuses two types of value in one akey', async () => {
      const obj = system.open('RP_2G1', 0);
      const tx = new DcTx(obj.cont);
      await dcObjUpdate(obj, key('d'), [array(1, [0, 1])], [Buffer.alloc(1)], { tx });
      await dcObjUpdate(obj, key('d'), [{ ...array(1), type: IodType.SINGLE }], [Buffer.alloc(1)], { tx });
      expect(await tx.commit().catch((error: unknown) => isDaosError(error, 'NO_PERM'))).toBe(true);
    });
  });
});
