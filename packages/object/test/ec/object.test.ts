import { ChecksumType, Cond, EPOCH_MAX, IodType, dkeyToEcStart, iodChecksums, type Iod } from '@daos/common';
import { seededRandom } from '@daos/gurt';

import {
  DcTx,
  dcObjVerify,
  dcTxExpect,
  dcObjFetch,
  dcObjOpen,
  dcObjPunchDkey,
  dcObjPunchSmall,
  dcObjUpdate,
  dcTxRun,
  type DcObject,
} from '../../src/dc/index.js';
import { EcSystem } from './ec_system.js';

const DKEY = Buffer.from('dkey');
const AKEY = Buffer.from('akey');
const EMPTY = new Uint8Array(0);
const array = (idx: number, nr: number, size = 1): Iod => ({
  akey: AKEY,
  type: IodType.ARRAY,
  size,
  recxs: [{ idx: BigInt(idx), nr: BigInt(nr) }],
});
const single = (size: number): Iod => ({ akey: Buffer.from('single'), type: IodType.SINGLE, size, recxs: [] });

describe('an object with erasure code', () => {
  let system: EcSystem;
  beforeAll(async () => {
    system = await EcSystem.start(7);
  });
  beforeEach(() => {
    system.silent.clear();
  });
  afterAll(() => system.stop());

  const write = (obj: DcObject, idx: number, text: string): Promise<void> =>
    dcObjUpdate(obj, DKEY, [array(idx, text.length)], [Buffer.from(text)]);
  const read = async (obj: DcObject, idx: number, nr: number): Promise<string> => {
    const [found] = await dcObjFetch(obj, DKEY, [array(idx, nr)], [Buffer.alloc(nr, '.')]);
    return Buffer.from(found?.data ?? []).toString();
  };

  it.each(['EC_2P1G2', 'RP_2G2'])('loses a byte in any of its groups to a punch that takes it for small: %s', async (className) => {
    const dkeys = Array.from({ length: 12 }, (_, i) => Buffer.from(`dkey ${i}`));
    const groups = new Set<number>();
    for (const dkey of dkeys) {
      const obj = system.open(className, 4);
      groups.add(obj.groupOf(dkey));
      await dcObjUpdate(obj, dkey, [array(5, 1)], [Buffer.from('x')]);
      await dcTxRun(obj.cont, (tx) => dcObjPunchSmall(obj, DKEY, { tx }));
      expect(await dcObjFetch(obj, dkey, [array(5, 1)], [])).toMatchObject([{ present: [] }]);
    }
    expect(groups.size).toBe(2);
  });

  it('is read whole, and with any engines silent that are not more than its parity', async () => {
    const obj = system.open('EC_4P2G1', 4);
    await write(obj, 0, 'abcdefghijklmnopqrstuvwxyz0123456789'); // two stripes and a part of the third
    await write(obj, 5, 'FGH');
    await dcObjUpdate(obj, DKEY, [array(9, 4, 0)], [new Uint8Array(0)]);
    const wanted = 'abcdeFGHi....nopqrstuvwxyz0123456789....';
    expect(await read(obj, 0, 40)).toBe(wanted);
    for (let a = 0; a < 7; a++) {
      for (let b = a; b < 7; b++) {
        system.silent.clear();
        system.silent.add(a).add(b);
        expect(await read(obj, 0, 40)).toBe(wanted);
      }
    }
  });

  it('loses what a very wide hole hides, also in a stripe that has parity only', async () => {
    const obj = system.open('EC_2P1G1', 4);
    await write(obj, 0, 'abcdefghijklmnop');
    await dcObjUpdate(obj, DKEY, [{ ...array(3, 0, 0), recxs: [{ idx: 3n, nr: 1n << 60n }] }], [new Uint8Array(0)]);
    for (let rank = 0; rank < 7; rank++) {
      system.silent.clear();
      system.silent.add(rank);
      expect(await read(obj, 0, 16)).toBe('abc.............');
    }
  });

  it('is verified: each member is compared with what the others make of it', async () => {
    const obj = system.open('EC_2P1G1', 4);
    await write(obj, 0, 'abcdefghijklmnopqrst');
    await write(obj, 5, 'FG');
    await dcObjUpdate(obj, DKEY, [single(5)], [Buffer.from('hello')]);
    await dcObjVerify(obj);
    // one data cell is written to behind the back of its parity
    const { rank, shard } = obj.placesOf(0).find((place) => obj.erasure?.memberAt(place) === obj.erasure?.memberOf(DKEY, 0))!;
    const { container } = system.targets.at(rank);
    const epoch = system.targets.clockOf(0).get();
    const oid = { oid: obj.oid, shard, layoutVersion: system.cont.objectVersion };
    const iods = [array(0, 1)];
    const checksums = iods.map((iod) => iodChecksums(ChecksumType.CRC32, 7, iod, Buffer.from('X')));
    await container.update({ oid, flavours: obj.flavours, epoch, flags: 0, dkey: DKEY, iods, values: [Buffer.from('X')], checksums });
    await expect(dcObjVerify(obj)).rejects.toThrow('DER_MISMATCH');
  });

  it.each([0, 1, 2])('is verified without a false loss when shard %d is excluded meanwhile', async (shard) => {
    const obj = system.open('EC_2P1G1', 4);
    await write(obj, 0, 'abcdefghijklmnopqrst');
    await system.settled();
    const { rank } = obj.placesOf(0)[shard]!;
    let total = 0;
    system.onCall = () => void total++;
    await dcObjVerify(obj);
    for (let at = 0; at < total; at += 5) {
      let calls = 0;
      system.onCall = () => void (calls++ === at && system.exclude(rank));
      await expect(dcObjVerify(obj).finally(() => system.renew())).resolves.toBeUndefined();
    }
  });

  it('has single values with copies', async () => {
    const obj = system.open('EC_2P1G1', 4);
    await dcObjUpdate(obj, DKEY, [single(5)], [Buffer.from('hello')]);
    for (let rank = 0; rank < 7; rank++) {
      system.silent.clear();
      system.silent.add(rank);
      const [found] = await dcObjFetch(obj, DKEY, [single(0)]);
      expect(Buffer.from(found?.data ?? []).toString()).toBe('hello');
    }
    system.silent.clear();
    await dcObjPunchDkey(obj, DKEY);
    const [found] = await dcObjFetch(obj, DKEY, [single(0)]);
    expect(found?.size).toBe(0);
  });

  it('has the last of single values, of whatever sizes they were', async () => {
    const obj = system.open('EC_2P1G1', 4);
    for (const size of [511, 16_384, 4103, 4095, 16_384, 11, 17_408, 5750, 2290, 16_389, 12_288, 4000]) {
      const value = Buffer.alloc(size, `${size}.`);
      await dcObjUpdate(obj, DKEY, [single(size)], [value]);
      for (const rank of [-1, ...obj.placesOf(0).map((place) => place.rank)]) {
        system.silent.clear();
        system.silent.add(rank);
        for (const asked of [0, size - 1, size, size + 1]) {
          const [found] = await dcObjFetch(obj, DKEY, [single(asked)]);
          expect(value.equals(found?.data ?? EMPTY)).toBe(true);
        }
      }
      system.silent.clear();
    }
  });

  it('has on its targets what DAOS would have there after a write of a whole stripe', async () => {
    // recorded from DAOS: parity of cells of 64 bytes, of which byte j of cell i is 37 i + 11 j + 5
    const recorded = [
      'b84d6d2bb562d3ffa494ad634aa7d7dda9c6d61cc693f4c6f4171394800c6ceada2fa8debefb5ad76747df31283b1228a24f5f1415406da49660e661ab85e5e2',
      '8a99c8d08dfeb3964cf18be8b7093c3bc2125ed1164d6fc0fc1dddc9df59aa3a594a8a5924b946889c9302f064fa7eb26be7ab31742f47132f4f544088ac5fda',
      'b4f80ef7f0e590b68af04db7596d411c04bead4cc93a1ed6c2d9b985d1b9e2a73d71fd24e86cf26694050a1ed02fb2cf1cdccfac3ccf495f4b8b6a56f9db8047',
    ];
    const cells = Array.from({ length: 4 }, (_, i) => Buffer.from(Array.from({ length: 64 }, (_byte, j) => (37 * i + 11 * j + 5) % 256)));
    const obj = system.open('EC_4P3G1', 64);
    await dcObjUpdate(obj, DKEY, [array(256, 256)], [Buffer.concat(cells)]);
    await system.settled();
    const start = dkeyToEcStart(obj.type, DKEY, 7);
    for (let cell = 0; cell < 7; cell++) {
      const place = obj.placesOf(0).find(({ shard }) => shard === (start + cell) % 7);
      const { container } = system.targets.at(place?.rank ?? -1);
      const iods = [{ ...array(0, 1), recxs: [0n, 1n << 63n].map((idx) => ({ idx, nr: 1n << 62n })) }];
      const oid = { oid: obj.oid, shard: place?.shard ?? -1, layoutVersion: 2 };
      const [found] = await container.fetch({ oid, flavours: obj.flavours, epoch: EPOCH_MAX, flags: 0, dkey: DKEY, iods });
      const idx = cell < 4 ? 64n : (1n << 63n) + 64n;
      expect(found?.pieces.map(({ recx, data }) => [recx, Buffer.from(data).toString('hex')])).toEqual([
        [{ idx, nr: 64n }, cell < 4 ? cells[cell]?.toString('hex') : recorded[cell - 4]],
      ]);
    }
  });

  it('judges conditions by what any of its shards has', async () => {
    const obj = system.open('EC_2P1G1', 4);
    const update = (flags: number): Promise<void> => dcObjUpdate(obj, DKEY, [array(0, 2)], [Buffer.from('ab')], { flags });
    await expect(update(Cond.DKEY_UPDATE)).rejects.toThrow(/DER_NONEXIST/);
    await update(Cond.DKEY_INSERT);
    await expect(update(Cond.AKEY_INSERT)).rejects.toThrow(/DER_EXIST/);
    await expect(dcObjFetch(obj, DKEY, [single(0)], [], { flags: Cond.AKEY_FETCH })).rejects.toThrow(/DER_NONEXIST/);
    await expect(dcObjPunchDkey(obj, Buffer.from('other'), { flags: Cond.PUNCH })).rejects.toThrow(/DER_NONEXIST/);
    const [found] = await dcObjFetch(obj, DKEY, [array(0, 9, 0)], [], { flags: Cond.DKEY_FETCH, sizeOnly: true });
    expect(found).toMatchObject({ size: 1, present: [{ idx: 0n, nr: 2n }] });
  });

  it('takes part in transactions: what one has read of it is not changed before that commits', async () => {
    const obj = system.open('EC_2P1G1', 4);
    await write(obj, 0, 'abcdefgh');
    const tx = new DcTx(obj.cont);
    const [found] = await dcObjFetch(obj, DKEY, [array(0, 8)], [], { tx });
    await write(obj, 6, 'X');
    await dcObjUpdate(obj, Buffer.from('copy'), [array(0, 8)], [found?.data ?? Buffer.alloc(8)], { tx });
    await expect(tx.commit()).rejects.toThrow(/DER_TX_RESTART/);
  });

  it('is changed by a transaction only while it has the values that this expects', async () => {
    const obj = system.open('EC_2P1G1', 4);
    await write(obj, 0, 'abcdefghij');
    const commit = async (text: string): Promise<void> => {
      const tx = new DcTx(obj.cont);
      dcTxExpect(tx, obj, DKEY, [array(2, text.length), single(0)], [Buffer.from(text), new Uint8Array(0)]);
      await dcObjUpdate(obj, Buffer.from('other'), [single(4)], [Buffer.from('done')], { tx });
      await tx.commit();
    };
    await expect(commit('cdeX')).rejects.toThrow(/DER_TX_RESTART/);
    await commit('cdefgh');
    const [found] = await dcObjFetch(obj, Buffer.from('other'), [single(0)]);
    expect(found?.size).toBe(4);
  });

  it('is the same on all shards when many write to one dkey at a time, and nobody sees half of a write', async () => {
    const obj = system.open('EC_4P2G1', 4);
    const random = seededRandom(5);
    await Promise.all(
      Array.from({ length: 12 }, async (_, writer) => {
        for (let i = 0; i < 12; i++) {
          // whole stripes first, then anything behind
          const [from, nr] = i % 3 === 0 ? [0, 32] : [32 + random.below(24), 1 + random.below(8)];
          await write(obj, from, String.fromCharCode(65 + writer).repeat(nr));
          expect(await read(obj, 0, 32)).toMatch(/^([A-L])\1*$/);
        }
      }),
    );
    await system.settled();
    await dcObjVerify(obj);
  });

  it('is unreachable, and not lost, while more engines are silent than it has parity', async () => {
    const obj = system.open('EC_2P1G1', 4);
    await write(obj, 0, 'abcdefgh');
    for (let rank = 0; rank < 7; rank++) system.silent.add(rank);
    for (const timeoutMs of [1, 10, 40, 300]) {
      await expect(dcObjFetch(obj, DKEY, [array(0, 8)], [], { timeoutMs })).rejects.toThrow(/^DER_(TIMEDOUT|UNREACH)/);
    }
  });

  it('is refused where servers are too old to know how long its cells are', () => {
    const { cont, oid } = system.open('EC_4P2G1', 4);
    expect(() => dcObjOpen({ ...cont, cellRecords: undefined }, oid, { writable: true })).toThrow(/DER_NOSYS.*EC_4P2G1.*use RP_3GX/);
  });
});
