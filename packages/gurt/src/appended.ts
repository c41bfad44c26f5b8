/**
 * Adds an item to a list that is created with its first one. For the many lists of a request that mostly stay at one or two items: V8
 * gives an array room for 16 more at the first `push`. Use the result in place of `list`.
 */
export function appended<T>(list: T[] | undefined, item: T): T[] {
  if (!list?.length) return [item];
  if (list.length === 1) return [list[0] as T, item];
  list.push(item);
  return list;
}
