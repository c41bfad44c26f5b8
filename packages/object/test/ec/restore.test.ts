import { ChecksumType, IodType, recxChecksums, type Epoch, type Iod, type Recx } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { byTier, forSeeds, seedsOf } from '@daos/gurt/testing';
import { MINOR_WRITE } from '@daos/vos/internal';

import { erasureCodeOf } from '../../src/ec/code.js';
import { splitValues } from '../../src/ec/split.js';
import { PARITY_INDEX, Stripes } from '../../src/ec/stripes.js';
import { historyOf } from '../../src/ds/ec/restore/dkey_reader.js';
import { restoreDkey, restoreObjectMarks } from '../../src/ds/ec/restore/restore.js';
import { chunksOf } from '../../src/ds/repair/chunks.js';
import { MemoryShard } from './memory_shard.js';

const SHAPES = [
  [2, 1],
  [2, 2],
  [3, 2],
  [4, 2],
  [4, 3],
] as const;
const STRIPES = 3;
const EPOCHS = 10;
const SPLIT_BYTES_MIN = 4097;
const DKEY = Buffer.from('d');
const ARRAYS = ['a0', 'a1'];
const SINGLES = ['s0', 's1'];

/** A random history of one dkey in all shards of a group. */
class History {
  readonly shards: MemoryShard[];
  readonly stripes: Stripes;
  private readonly size: number;
  private readonly random: Random;

  constructor(seed: number) {
    this.random = seededRandom(seed);
    const [dataCells, parityCells] = SHAPES[this.below(SHAPES.length)] as (typeof SHAPES)[number];
    this.stripes = new Stripes({ dataCells, parityCells, cellRecords: 1 + this.below(4) });
    this.shards = Array.from({ length: this.stripes.cellCount }, () => new MemoryShard());
    this.size = 1 + this.below(2);
    for (let epoch = 1n; epoch <= EPOCHS; epoch++) this.transact(epoch);
  }

  below(bound: number): number {
    return this.random.below(bound);
  }

  /** Some different cells. */
  cells(count: number): number[] {
    const all = this.shards.map((_, cell) => cell);
    return Array.from({ length: count }, () => all.splice(this.below(all.length), 1)[0] as number);
  }

  private transact(epoch: Epoch): void {
    const steps = Array.from({ length: this.below(3) === 0 ? 2 + this.below(3) : 1 }, () => this.below(20));
    for (const step of steps) this.step(epoch, step, steps.length === 1);
  }

  private step(epoch: Epoch, what: number, isEncoded: boolean): void {
    const { shards, stripes } = this;
    const names = [...ARRAYS, ...SINGLES];
    if (what === 0) for (const shard of shards) shard.punchObject(epoch);
    else if (what === 1) for (const shard of shards) shard.punchDkey(epoch);
    else if (what < 5) {
      const akey = Buffer.from(names[this.below(names.length)] as string);
      for (const shard of shards) shard.punchAkey(epoch, akey);
    } else {
      const iod = what < 8 ? this.single() : this.array();
      const value = this.random.bytes(iod.size * (iod.recxs.reduce((sum, { nr }) => sum + Number(nr), 0) || 1));
      const { dataCells, parityCells } = stripes.shape;
      for (const { cells, iods, values } of splitValues(stripes, erasureCodeOf(dataCells, parityCells), [iod], [value], () => isEncoded)) {
        for (const cell of cells) shards[cell]?.update(epoch, iods, values);
      }
    }
  }

  private single(): Iod {
    // large ones are split
    const size = this.below(2) === 0 ? 1 + this.below(9) : SPLIT_BYTES_MIN + this.below(9);
    return { akey: Buffer.from(SINGLES[this.below(2)] as string), type: IodType.SINGLE, size, recxs: [] };
  }

  private array(): Iod {
    const total = Number(this.stripes.stripeRecords) * STRIPES;
    const from = this.below(total);
    const recx: Recx = { idx: BigInt(from), nr: BigInt(1 + this.below(total - from)) };
    const size = this.below(4) === 0 ? 0 : this.size;
    return { akey: Buffer.from(ARRAYS[this.below(2)] as string), type: IodType.ARRAY, size, recxs: [recx] };
  }

  /** The shard of a lost cell, from others. */
  restored(lost: number, from: ReadonlyMap<number, MemoryShard>): MemoryShard {
    const { stripes } = this;
    const code = erasureCodeOf(stripes.shape.dataCells, stripes.shape.parityCells);
    const histories = new Map([...from].map(([cell, shard]) => [cell, shard.history]));
    const marks = restoreObjectMarks([...histories.values()].map(({ object }) => object));
    return MemoryShard.of(historyOf([{ kind: 'object', marks }, ...restoreDkey({ stripes, code }, lost, histories, DKEY)]));
  }
}

describe('a lost shard of an erasure-coded object', () => {
  it('is made again so that it answers as before at every epoch, by any shards that are enough', async () => {
    await forSeeds(seedsOf('ec/restore', byTier({ quick: 15, long: 100 })), (seed) => {
      const history = new History(seed);
      const { dataCells, parityCells } = history.stripes.shape;
      const lost = history.cells(1 + history.below(parityCells));
      const left = new Map(history.shards.flatMap((shard, cell) => (lost.includes(cell) ? [] : [[cell, shard] as const])));
      // one after the other: those that were made again help to make the next ones
      for (const cell of lost) {
        left.set(cell, history.restored(cell, left));
        // parity is right when any data are that are made with it
        const isParity = cell >= dataCells;
        const data = isParity ? history.below(dataCells) : cell;
        const others = [...left].filter(([one]) => one !== data && one !== cell);
        const sources = [[cell, left.get(cell) as MemoryShard] as const, ...others].slice(0, dataCells);
        const made = isParity ? history.restored(data, new Map(sources)) : (left.get(cell) as MemoryShard);
        const before = history.shards[data] as MemoryShard;
        for (let epoch = 1n; epoch <= EPOCHS; epoch++) {
          for (const name of [...ARRAYS, ...SINGLES]) {
            expect([cell, epoch, name, made.seenAt(epoch, name)]).toEqual([cell, epoch, name, before.seenAt(epoch, name)]);
          }
          if (!isParity) continue;
          const [own, was] = [left.get(cell) as MemoryShard, history.shards[cell] as MemoryShard];
          expect([cell, epoch, own.hasDkeyAt(epoch), own.akeysAt(epoch)]).toEqual([cell, epoch, was.hasDkeyAt(epoch), was.akeysAt(epoch)]);
        }
      }
    });
  });
});

it('a cell that was decoded from damaged data has no sound chunk, also after a further bit has flipped', () => {
  const shape = { dataCells: 2, parityCells: 1, cellRecords: 16 };
  const cellAt = (idx: bigint, isDamaged: boolean) => {
    const [recx, data] = [{ idx, nr: 16n }, seededRandom(Number(isDamaged)).bytes(16)];
    const checksums = recxChecksums(ChecksumType.CRC32, 8, 1, recx, data)!;
    const marks = [{ epoch: 1n, updateMinor: MINOR_WRITE, punchMinor: 0 }];
    const versions = [{ epoch: 1n, minor: MINOR_WRITE, recx, size: 1, data, checksums, isDamaged }];
    return { object: marks, dkey: marks, akeys: [{ key: Buffer.from('a'), type: IodType.ARRAY, marks, versions }] };
  };
  const group = { code: erasureCodeOf(2, 1), stripes: new Stripes(shape) };
  const rows = restoreDkey(
    group,
    0,
    new Map([
      [1, cellAt(0n, true)],
      [2, cellAt(PARITY_INDEX, false)],
    ]),
    DKEY,
  );
  const [version] = rows.flatMap((row) => (row.kind === 'value' ? [row.version] : []));
  const flipped = { ...version!, data: version!.data.map((byte, at) => (at === 0 ? byte ^ 1 : byte)) };
  expect([version!, flipped].map((one) => chunksOf(one).map(({ state }) => state))).toEqual([
    ['void', 'void'],
    ['corrupt', 'void'],
  ]);
});
