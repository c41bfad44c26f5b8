import { clientMessages } from '@daos/cart';
import { ObjectType, isDaosError, type Recx } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { byTier, forSeeds, itLong, seedsOf } from '@daos/gurt/testing';

import { daosInit, type ArrayObject, type Container, type Daos } from '../src/index.js';
import { StandaloneSystem } from './harness/standalone_system.js';

/** The behaviours that DAOS's own array tests check, on one real engine with two targets. */
describe('Array', () => {
  let system: StandaloneSystem;
  let daos: Daos;
  let cont: Container;

  beforeAll(async () => {
    system = await StandaloneSystem.start();
    daos = await daosInit({ agentDir: system.agentDir });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'arrays' });
    cont = await pool.contOpen('arrays', { mode: 'rw' });
  });
  afterAll(async () => {
    await daos.close();
    await system.remove();
  });

  const range = (idx: number, nr: number): Recx => ({ idx: BigInt(idx), nr: BigInt(nr) });
  const der = (call: Promise<unknown>): Promise<string> =>
    call.then(
      () => 'none',
      (error: unknown) => {
        if (isDaosError(error)) return error.der;
        throw error;
      },
    );
  async function newOid(type: number) {
    return cont.generateOid({ hi: 0n, lo: await cont.allocOids(1) }, type);
  }
  async function byteArray(chunkSize = 64): Promise<ArrayObject> {
    return cont.arrayOpenWithAttr(await newOid(ObjectType.ARRAY_BYTE), { cellSize: 1, chunkSize });
  }

  it('finds data and holes, chunk by chunk, as a model of the written chunks does', async () => {
    const chunk = 8;
    await forSeeds(seedsOf('api_array', byTier({ quick: 1, long: 6 })), async (seed) => {
      const random = seededRandom(seed);
      const array = await byteArray(chunk);
      const stored = new Set<number>();
      for (let runs = random.below(6), at = random.below(2) * 250; runs > 0; runs--, at += random.below(20)) {
        for (let left = 1 + random.below(40); left > 0; left--) stored.add(at++);
      }
      await Promise.all([...stored].map((one) => array.write(range(one * chunk + 3, 2), Buffer.from('ab'))));
      const size = stored.size === 0 ? 0 : Math.max(...stored) * chunk + 5;
      const model = (what: 'data' | 'hole', from: number): bigint | undefined => {
        let at = from;
        while (at < size && stored.has(Math.floor(at / chunk)) !== (what === 'data')) at++;
        return from < size ? BigInt(at) : undefined;
      };
      for (const from of [0, size, ...Array.from({ length: 20 }, () => random.below(size + 1))]) {
        const found = [await array.seek('data', BigInt(from)), await array.seek('hole', BigInt(from))];
        expect({ from, found }).toEqual({ from, found: [model('data', from), model('hole', from)] });
      }
    });
    expect(await der((await byteArray()).seek('data', -1n))).toBe('INVAL');
  });

  itLong('clears, punches and grows as a buffer does, within a chunk and over hundreds', async () => {
    await forSeeds(seedsOf('api_array', 2), async (seed) => {
      const random = seededRandom(seed);
      const array = await byteArray(4);
      // 0: a hole; 1: a stored zero
      const model = Buffer.alloc(1300);
      const sizeOf = (): number => model.findLastIndex((cell) => cell > 0) + 1;
      for (let step = 0; step < 30; step++) {
        const [kind, idx, size] = [random.below(5), random.below(600), sizeOf()];
        const nr = 1 + random.below(kind < 2 || random.below(2) === 0 ? 20 : 600);
        if (kind < 2) await array.write(range(idx, nr), model.subarray(idx, idx + nr).fill('x'));
        else if (kind === 2) {
          await array.grow(BigInt(idx));
          if (idx > size) model[idx - 1] = 1;
        } else {
          await (kind === 3 ? array.clear(range(idx, nr)) : array.punch(range(idx, nr)));
          model.fill(0, idx, idx + nr);
          if (kind === 3 && size > 0) model[size - 1] ||= 1;
        }
        const found = Buffer.alloc(model.length);
        const { bytesRead } = await array.read(range(0, found.length), found);
        expect([step, bytesRead, found]).toEqual([step, sizeOf(), model.map((cell) => (cell === 1 ? 0 : cell))]);
      }
    });
  });

  it('frees a range of 2^50 chunks in the time of those that are stored', async () => {
    const array = await byteArray();
    const far = 2 ** 50;
    for (const idx of [0, 640, far, 2 * far]) await array.write(range(idx, 2), Buffer.from('ab'));
    await array.clear(range(1, far + 63));
    expect([await array.getSize(), await array.seek('data', 64n)]).toEqual([BigInt(2 * far + 2), BigInt(2 * far)]);
    expect(await der(cont.runTx((tx) => array.punch(range(1, 2 ** 56), { tx })))).toBe('OVERFLOW');
    await array.punch(range(1, 2 ** 56));
    expect(await array.getSize()).toBe(1n);
  });

  it('grows without changing a cell that is written at the same time', async () => {
    const array = await byteArray();
    for (let at = 0; at < 200; at += 10) await Promise.all([array.grow(BigInt(at + 1)), array.write(range(at, 10), Buffer.alloc(10, 'x'))]);
    const found = Buffer.alloc(200);
    await array.read(range(0, 200), found);
    expect(found.toString()).toBe('x'.repeat(200));
  });

  it('create, attributes, open again, create twice, destroy', async () => {
    const array = await cont.arrayCreate({ cellSize: 4, chunkSize: 16 });
    expect(await der(cont.arrayCreate({ oid: array.oid, cellSize: 4, chunkSize: 16 }))).toBe('EXIST');
    const again = await cont.arrayOpen(array.oid);
    expect([again.cellSize, again.chunkSize]).toEqual([4, 16]);
    await array.destroy();
    expect(await der(cont.arrayOpen(array.oid))).toBe('NONEXIST');
  });

  it('types: hashed dkeys are INVAL, stored attributes exclude given ones', async () => {
    expect(await der(cont.arrayCreate({ oid: await newOid(ObjectType.MULTI_HASHED), cellSize: 1, chunkSize: 8 }))).toBe('INVAL');
    const stored = await newOid(ObjectType.ARRAY);
    expect(() => cont.arrayOpenWithAttr(stored, { cellSize: 1, chunkSize: 8 })).toThrow(/DER_INVAL/);
    const given = await newOid(ObjectType.ARRAY_ATTR);
    expect(await der(cont.arrayOpen(given))).toBe('INVAL');
    expect(() => cont.arrayOpenWithAttr(given, { cellSize: 0, chunkSize: 8 })).toThrow(/DER_INVAL/);
  });

  it('writes and reads contiguous and strided ranges with cells of 1 to 8 bytes', async () => {
    for (const cellSize of [1, 2, 3, 8]) {
      const array = await cont.arrayCreate({ cellSize, chunkSize: 10 });
      const ranges = [range(0, 25), range(40, 7), range(100, 1)];
      const data = Buffer.alloc(33 * cellSize);
      for (let i = 0; i < data.length; i++) data[i] = i * 7;
      await array.write(ranges, data);
      const into = Buffer.alloc(data.length);
      expect(await array.read(ranges, into)).toEqual({ bytesRead: data.length });
      expect(into.equals(data)).toBe(true);
      const part = Buffer.alloc(5 * cellSize);
      await array.read(range(8, 5), part);
      expect(part.equals(data.subarray(8 * cellSize, 13 * cellSize))).toBe(true);
      expect(await array.getSize()).toBe(101n);
    }
  });

  it('sizes that do not fit the buffer are INVAL, very many small ranges NOTSUPPORTED', async () => {
    const array = await byteArray();
    expect(await der(array.write(range(0, 4), Buffer.alloc(5)))).toBe('INVAL');
    const many = Array.from({ length: 16_385 }, (_, i) => range(i * 2, 1));
    expect(await der(array.write(many, Buffer.alloc(16_385)))).toBe('NOTSUPPORTED');
  });

  it('set size, then get size, growing and shrinking, to chunk borders too', async () => {
    const array = await cont.arrayCreate({ cellSize: 1, chunkSize: 32 });
    for (const size of [265n, 112n, 0n, 1_048_576n, 0n, 266n, 0n, 33n, 32n, 65n, 64n, 1n, 0n]) {
      await array.setSize(size);
      expect(await array.getSize()).toBe(size);
      expect(await (await cont.arrayOpen(array.oid)).getSize()).toBe(size);
    }
  });

  it('truncates a sparse array with as many RPCs at 1 PiB as at 1 MiB', async () => {
    const { requests } = clientMessages();
    const cost = async (size: bigint): Promise<number> => {
      const array = await byteArray(1024);
      await array.write(range(0, 1), Buffer.from('a'));
      const before = requests.total;
      for (const next of [size, size / 2n, 1n]) await array.setSize(next);
      const sent = requests.total - before;
      expect(await array.getSize()).toBe(1n);
      return sent;
    };
    const small = await cost(1n << 20n);
    expect(small).toBeGreaterThan(0);
    // the chunks may lie on other targets
    expect(await cost(1n << 50n)).toBeLessThan(2 * small);
  });

  it('an empty byte array reads nothing; after a write further on, holes below the end are zero', async () => {
    const array = await byteArray();
    const into = Buffer.alloc(100, 'u');
    expect(await array.read(range(0, 100), into)).toEqual({ bytesRead: 0 });
    expect(into.every((byte) => byte === 0x75)).toBe(true);
    await array.write(range(200, 10), Buffer.alloc(10, 'w'));
    expect(await array.read(range(0, 100), into)).toEqual({ bytesRead: 100 });
    expect(into.every((byte) => byte === 0)).toBe(true);
  });

  it('a read across the end is short and leaves what lies behind untouched', async () => {
    const array = await byteArray();
    await array.write(range(0, 150), Buffer.alloc(150, 'a'));
    const into = Buffer.alloc(200, 'u');
    expect(await array.read(range(100, 200), into)).toEqual({ bytesRead: 50 });
    expect(into.toString()).toBe('a'.repeat(50) + 'u'.repeat(150));
  });

  it('a write after truncation: the size follows it, the highest epoch grows, stat agrees', async () => {
    const array = await byteArray();
    let last = 0n;
    const step = async (change: Promise<void>, size: bigint) => {
      await change;
      const stat = await array.stat();
      expect(stat.size).toBe(size);
      expect(stat.maxEpoch).toBeGreaterThan(last);
      expect(await array.getSize()).toBe(size);
      last = stat.maxEpoch;
    };
    await step(array.setSize(500n), 500n);
    await step(array.setSize(0n), 0n);
    await step(array.write(range(0, 6), Buffer.from('sixsix')), 6n);
    await step(array.punch(range(5, 1)), 5n);
  });

  it('large accesses over many chunks', async () => {
    const array = cont.arrayOpenWithAttr(await newOid(ObjectType.ARRAY_BYTE), { cellSize: 1, chunkSize: 1 << 20 });
    const data = Buffer.alloc(9_000_001);
    for (let i = 0; i < data.length; i += 4093) data[i] = i;
    await array.write(range(12_345, data.length), data);
    const into = Buffer.alloc(data.length);
    await array.read(range(12_345, data.length), into);
    expect(into.equals(data)).toBe(true);
    expect(await array.getSize()).toBe(12_345n + 9_000_001n);
  });

  it('a reader of an array that grows sees what was written, never zeros in place of it', async () => {
    const array = cont.arrayOpenWithAttr(await newOid(ObjectType.ARRAY_BYTE), { cellSize: 1, chunkSize: 20_000 });
    const written = Buffer.alloc(1000, 'w');
    let count = 0;
    const writer = (async () => {
      for (; count < 150; count++) await array.write(range(count * 1000, 1000), written);
    })();
    while (count < 150) {
      const into = Buffer.alloc(150_000);
      const { bytesRead } = await array.read(range(0, 150_000), into);
      expect(into.subarray(0, bytesRead).indexOf(0)).toBe(-1);
    }
    await writer;
  });

  itLong('a reader of an array that is destroyed sees all of it or nothing, never zeros in place of a chunk', async () => {
    const content = Buffer.alloc(256, 'x');
    const seen = new Set<string>();
    for (let round = 0; round < 20; round++) {
      const array = await byteArray(4);
      await array.write(range(0, content.length), content);
      const read = async (): Promise<void> => {
        for (let bytesRead = 1; bytesRead > 0;) {
          const found = Buffer.alloc(content.length);
          // the last chunks first: those that are read later are the first to be missed
          ({ bytesRead } = await array.read([range(128, 128), range(0, 128)], found));
          seen.add(bytesRead === 0 ? 'nothing' : found.equals(content) ? 'all' : 'zeros');
        }
      };
      await Promise.all([read(), array.getSize().then(() => array.destroy())]);
    }
    expect([...seen].filter((one) => one !== 'all')).toEqual(['nothing']);
  });

  it('a negative size is INVAL and removes nothing', async () => {
    const array = await byteArray();
    await array.write(range(0, 200), Buffer.alloc(200, 'a'));
    expect(await der(array.setSize(-1n))).toBe('INVAL');
    expect(await array.getSize()).toBe(200n);
  });
});
