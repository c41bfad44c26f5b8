import { seededRandom } from '@daos/gurt';

import { Explorer, subsetsOf, type Event } from './explorer.js';
import { Op } from './operations.js';
import { ALL_OPERATIONS, CLASSES, REPLACE } from './schedules.js';

const SEEDS = Array.from({ length: 12 }, (_, seed) => seed + 1);
const HISTORIES = 128;
/** These leave one data shard empty, and the other not. */
const OPERATIONS = [...ALL_OPERATIONS, Op.put, Op.tail, Op.tail, Op.punchSingle, Op.punchArray, Op.punchDkey];
const CHANCES: readonly [number, readonly Event[]][] = [
  [0.1, ['destroy']],
  [0.3, ['snapshot']],
  [0.2, ['encode']],
  [0.2, ['aggregate']],
  [0.2, ['aggregateFirst']],
  [0.2, [...REPLACE, 'finish']],
];

// Faults that need more steps than an exhaustive search can take.
describe.each(CLASSES)('random histories of %s', (className) => {
  it.each(SEEDS)(
    'read like the model through snapshots, aggregation and rebuilds (seed %i)',
    async (seed) => {
      const random = seededRandom(seed);
      const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
      const explorer = new Explorer(className);
      const length = 4 + random.below(4);
      const events = (): Event[] => CHANCES.flatMap(([chance, some]) => (random.next() < chance ? some : []));
      const schedule = [[], ...Array.from({ length }, events)] as Event[][];
      schedule[1 + random.below(2)]!.unshift('snapshot');
      const away = 1 + random.below(length - 1);
      schedule[away]!.push('leave');
      schedule[away + 1]!.unshift('begin', 'finish');
      schedule[length]!.push(pick(['aggregate', 'aggregateFirst'] as const), ...REPLACE, 'finish');
      const losses = subsetsOf(explorer.width, explorer.width - explorer.subsets[0]!.length);
      const transaction = () => Array.from({ length: random.next() < 0.25 ? 2 : 1 }, () => pick(OPERATIONS));
      const cases = Array.from({ length: HISTORIES }, () => ({ history: Array.from({ length }, transaction), lost: pick(losses) }));
      await explorer.run(cases, schedule);
      expect([explorer.failures, explorer.counts.copiedValues > 0]).toEqual([[], true]);
    },
    120_000,
  );
});
