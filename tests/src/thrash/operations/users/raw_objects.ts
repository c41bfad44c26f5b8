import { hasRawObjects } from '../../access/raw_access.js';
import type { Operation } from '../operation.js';

const WRITERS = 4;
const OPERATIONS_PER_WRITER = 6;
const THINK_MS_MAX = 100;
const RUNS_PER_SNAPSHOT = 12;

/** Transactions on raw objects. A third of the objects rests in each round, so that their stripes are encoded and aggregated. */
export const rawObjects: Operation = {
  name: 'rawObjects',
  role: 'user',
  isInEveryRound: true,
  applies: hasRawObjects,
  async run(world, step) {
    await step.think(THINK_MS_MAX);
    await world.raw.use(async (raw, container) => {
      const active = raw.objects.filter((_, i) => (i + step.planned.seed) % 3 > 0);
      const write = async (): Promise<void> => {
        for (let i = 0; i < OPERATIONS_PER_WRITER; i++) {
          const object = step.pick(active);
          if (step.oneIn(3)) await raw.checkOne(container, object, false);
          await object.modify(container);
          await step.think(THINK_MS_MAX);
        }
      };
      const calls = [
        ...Array.from({ length: WRITERS }, () => write),
        ...(step.oneIn(RUNS_PER_SNAPSHOT) ? [() => raw.snapshot(container)] : []),
      ];
      await Promise.all(calls.map((call) => world.request('rawObjects', call)));
    });
  },
};
