import { Explorer, subsetsOf, type Event, type Schedule } from './explorer.js';
import { Op, historiesOf, type History, type Operation } from './operations.js';

export const CLASSES = ['RP_2G1', 'EC_2P1G1', 'EC_2P2G1'];
export const ALL_OPERATIONS: readonly Operation[] = Object.values(Op);
/** An update, two overlapping writes, and a punch at each level. */
export const BASIC_OPERATIONS = [Op.put, Op.across, Op.stripe, Op.punchExtent, Op.punchSingle, Op.punchDkey, Op.punchObject];

export const REPLACE: Event[] = ['leave', 'wipe', 'begin'];

/** For histories of so many transactions. */
export type Schedules = (transactions: number) => readonly Schedule[];

function schedule(transactions: number, eventsAt: (point: number) => readonly Event[]): Schedule {
  return Array.from({ length: transactions + 1 }, (_, point) => eventsAt(point));
}

function afterEach(transactions: number, ...events: Event[]): Schedule {
  return schedule(transactions, (point) => (point > 0 ? events : []));
}

/** Each transaction is followed by an aggregation or an encoding, or runs during a rebuild. */
export const AT_EVERY_POINT: Schedules = (last) => [
  afterEach(last, 'aggregate'),
  afterEach(last, 'encode', 'aggregate'),
  schedule(last, (point) => [...(point > 0 ? (['snapshot', 'finish'] as const) : []), ...(point < last ? REPLACE : [])]),
];

/** A shard misses every other transaction, and gets the next one on its outdated state. The others aggregate before it returns. */
export const RETURNING: Schedules = (last) =>
  [0, 1].flatMap((phase) =>
    (['snapshot', 'aggregate'] as const).map((away) =>
      schedule(last, (point) => {
        const events: Event[] = (last - point) % 2 === phase ? ['finish', 'leave'] : [away, 'begin'];
        return point < last ? events : [...events, 'begin', 'finish'];
      }),
    ),
  );

/** Each shard aggregates what follows a snapshot on its own. Then one is rebuilt, also after that snapshot was destroyed. */
export const AFTER_SNAPSHOTS: Schedules = (last) =>
  Array.from({ length: last - 1 }, (_, before) => before + 1).flatMap((taken) =>
    ([[], ['snapshot'], ['destroy']] as const).map((event) =>
      schedule(last, (point) => (point === last ? ['aggregate', ...event, ...REPLACE, 'finish'] : point === taken ? ['snapshot'] : [])),
    ),
  );

/** Every choice of a snapshot, an encoding and an aggregation at each point. */
export const EVERY_UPKEEP: Schedules = (last) => {
  if (last === 0) return [[[]]];
  const choices: Event[][] = [[], ['snapshot'], ['encode'], ['aggregate'], ['encode', 'aggregate'], ['snapshot', 'encode', 'aggregate']];
  return EVERY_UPKEEP(last - 1).flatMap((before) => choices.map((events) => [...before, events]));
};

/** A rebuild from every point to every later one, of an empty shard and of one that has left at any earlier point. */
export const EVERY_REBUILD: Schedules = (last) =>
  subsetsOf(last + 3, 3).flatMap(([first = 0, second = 0, third = 0]) => {
    const [left, begun, finished] = [first, second - 1, third - 2];
    const at = (point: number, when: number, ...events: Event[]): Event[] => (point === when ? events : []);
    const stages = (point: number, ...leave: Event[]): Event[] => [
      ...at(point, left, ...leave),
      ...at(point, begun, 'begin'),
      ...at(point, finished, 'finish'),
    ];
    const returning = schedule(last, (point) => stages(point, 'leave'));
    return left === begun ? [returning, schedule(last, (point) => stages(point, 'encode', 'aggregate', 'leave', 'wipe'))] : [returning];
  });

export interface Exploration {
  readonly operations: readonly Operation[];
  readonly length: number;
  readonly schedules: readonly Schedules[];
  /** Each rebuild is of one cell, in every rotation. Otherwise also of as many as the class can lose. */
  readonly losesOne?: boolean;
  /** Only the sequences that begin with it. */
  readonly first?: Operation;
}

/**
 * Runs all histories of a length with a snapshot at each point. Those that leave the same in all shards are one history to everything
 * that follows, so only the first of them goes through the other schedules.
 */
export async function explore(explorer: Explorer, exploration: Exploration): Promise<void> {
  const { operations, length, schedules, losesOne = false, first } = exploration;
  const all = [...historiesOf(operations, length)].filter((history) => !first || history[0]?.[0] === first);
  const { width, subsets } = explorer;
  const counts = losesOne ? [1] : [...new Set([1, width - (subsets[0]?.length ?? 0)])];
  const losses = counts.flatMap((count) => subsetsOf(width, count));
  for (let transactions = 1; transactions <= length; transactions++) {
    const histories = all.filter((history) => history.length === transactions);
    const outcomes = await explorer.run(casesOf(histories, [[]]), afterEach(transactions, 'snapshot'));
    const kind = `${schedules.map(({ name }) => name).join()} ${losesOne}`;
    const distinct = histories.filter((_, i) => explorer.isNew(`${kind} ${outcomes[i]}`));
    for (const events of schedules.flatMap((some) => some(transactions))) {
      await explorer.run(casesOf(distinct, events.flat().includes('leave') ? losses : [[]]), events);
    }
  }
  expect(explorer.failures).toEqual([]);
}

export function casesOf(histories: readonly History[], losses: readonly number[][]): { history: History; lost: number[] }[] {
  return histories.flatMap((history) => losses.map((lost) => ({ history, lost })));
}

/** Declares the complete exploration of one class. */
export function exploreAll(className: string): void {
  const explorer = new Explorer(className);
  const everything = [AT_EVERY_POINT, RETURNING, AFTER_SNAPSHOTS, EVERY_UPKEEP, EVERY_REBUILD];
  const explorations: Exploration[] = [
    { operations: ALL_OPERATIONS, length: 1, schedules: everything },
    { operations: ALL_OPERATIONS, length: 2, schedules: everything },
    { operations: ALL_OPERATIONS, length: 3, schedules: [AT_EVERY_POINT], losesOne: true },
    { operations: BASIC_OPERATIONS, length: 3, schedules: [RETURNING] },
    { operations: BASIC_OPERATIONS, length: 4, schedules: [AT_EVERY_POINT], losesOne: true },
  ];
  const parts = explorations.flatMap((all): Exploration[] => (all.length < 2 ? [all] : all.operations.map((first) => ({ ...all, first }))));
  it.each(parts)(
    `${className} reads like the model after every sequence of $length of $operations.length operations (part $#)`,
    async (exploration) => {
      await explore(explorer, exploration);
      expect(explorer.counts.copiedValues).toBeGreaterThan(0);
    },
    15 * 60_000,
  );
}
