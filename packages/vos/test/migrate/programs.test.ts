import { seededRandom } from '@daos/gurt';
import { byTier, forSeeds, seedsOf } from '@daos/gurt/testing';

import { vosShardExport, vosShardImport, type VosContainer } from '../../src/index.js';
import { MIB, TestPool, unitOid } from '../fixture.js';
import { EPOCH_NEWEST, OBJECTS, type World } from '../metamorphic/context.js';
import { Program } from '../metamorphic/program.js';
import { observeValues } from '../metamorphic/reads.js';
import { VOS_VARIABLES } from '../seed_variables.js';

const SEEDS = seedsOf('migrate/programs', byTier({ quick: 2, long: 8 }), VOS_VARIABLES);
const STEPS = 120;
const PART_BYTES_MAX = 3000;
const EPOCHS_MAX = 12;

class OneWorld implements World {
  readonly crashes = false;
  readonly isFaulty = false;
  readonly isDataLost = false;
  readonly isIndexDown = false;
  readonly lateBytes = 0;

  constructor(public container: VosContainer) {}
}

/** A random program fills a container; its objects are copied to another shard, and read there at some epochs. */
async function copyOf(seed: number, from: TestPool, to: TestPool): Promise<void> {
  const random = seededRandom(seed);
  const world = new OneWorld(await from.newContainer());
  const program = new Program(seed, world);
  const { context } = program;
  for (let step = 0; step < STEPS; step++) await program.step(step);
  await context.settle();
  for (const { id, epoch } of context.open) {
    if (random.below(2) === 0) await world.container.dtxCommit([id]);
    else await world.container.dtxAbort(id, epoch);
  }
  const epochs = [EPOCH_NEWEST, ...Array.from({ length: EPOCHS_MAX }, () => context.readEpoch())];
  const wanted = await observeValues(context, epochs);
  const source = world.container;
  const copy = (world.container = await to.newContainer());
  for (let id = 0; id < OBJECTS; id++) await copyObject(source, copy, id, context, random);
  expect(await observeValues(context, epochs)).toEqual(wanted);
  const [before, after] = [source, copy].map((container) => container.query().objectCount);
  expect(after).toBe(before);
  source.close();
  copy.close();
}

/** In parts of any size, some of them twice. */
async function copyObject(
  source: VosContainer,
  copy: VosContainer,
  id: number,
  { flavours }: Program['context'],
  random: ReturnType<typeof seededRandom>,
): Promise<void> {
  let anchor: Uint8Array | undefined;
  do {
    const request = { oid: unitOid(id), flavours, epr: { lo: 0n, hi: EPOCH_NEWEST - 1n }, bytesMax: 1 + random.below(PART_BYTES_MAX) };
    const part = await vosShardExport(source, anchor ? { ...request, anchor } : request);
    await vosShardImport(copy, unitOid(id), part);
    if (random.below(3) === 0) expect(await vosShardImport(copy, unitOid(id), part)).toEqual({ records: 0, bytes: 0, changes: 0 });
    anchor = part.next;
  } while (anchor);
}

describe('copies of random histories', () => {
  it(
    `read the same, ${SEEDS.length} times`,
    async () => {
      const sizes = { scmBytes: 64 * MIB, nvmeBytes: 64 * MIB };
      const [from, to] = [await TestPool.create(sizes), await TestPool.create(sizes)];
      try {
        await forSeeds(SEEDS, (seed) => copyOf(seed, from, to));
      } finally {
        await from.destroy();
        await to.destroy();
      }
    },
    180_000 + SEEDS.length * 1000,
  );
});
