import { forEachLimit } from '@daos/gurt';

/** As `forEachLimit`, but the items of one key run in their order, because their transactions would conflict. */
export function forEachByKey<T>(
  items: readonly T[],
  keyOf: (item: T) => string,
  limit: number,
  run: (item: T) => Promise<void>,
): Promise<void> {
  const groups = new Map<string, T[]>();
  for (const item of items) if (!groups.get(keyOf(item))?.push(item)) groups.set(keyOf(item), [item]);
  return forEachLimit(groups.values(), limit, async (group) => {
    for (const item of group) await run(item);
  });
}
