/**
 * Adds an item to a list that is created with its first one. For the many lists of a request that mostly stay at one item: V8 gives an
 * empty array room for 17 at the first `push`.
 */
export function appended<T>(list: T[] | undefined, item: T): T[] {
  if (!list) return [item];
  list.push(item);
  return list;
}
