// Checks a history of transactions on lists, after Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
// Observations" (VLDB 2020). A transaction appends its ID to some of the lists that it has read, so each list shows the order of its versions.

/** One attempt that may have committed, or a read. */
export interface ListTransaction {
  readonly id: number;
  readonly reads: ReadonlyMap<string, readonly number[]>;
  readonly appends: readonly string[];
  readonly startMs: number;
  /** Infinity if its outcome is unknown. */
  readonly endMs: number;
}

/** Why no strictly serializable execution explains the history and the lists as they are in the end; undefined if one does. */
export function serializabilityViolation(
  history: readonly ListTransaction[],
  final: ReadonlyMap<string, readonly number[]>,
): string | undefined {
  const written = new Set([...final.values()].flat());
  const committed = history.filter(({ id, endMs }) => endMs < Infinity || written.has(id));
  const byId = new Map(committed.map((one) => [one.id, one]));
  for (const [key, list] of final) {
    const stray = list.find((id) => !byId.get(id)?.appends.includes(key));
    if (stray !== undefined) return `${key} holds ${stray}, which has aborted or did not write it`;
  }
  const successors = new Map(committed.map((one) => [one.id, committed.filter(({ startMs }) => startMs > one.endMs).map(({ id }) => id)]));
  for (const one of committed) {
    for (const [key, seen] of one.reads) {
      const list = final.get(key) ?? [];
      const [previous, next] = [seen.at(-1), list[seen.length]];
      if (seen.some((id, at) => list[at] !== id)) return `${describe(one)} has read ${key} as [${seen}], but it is [${list}]`;
      if (one.appends.includes(key) && next !== one.id)
        return `${describe(one)} has appended to ${key} after ${previous}, but it is [${list}]`;
      if (previous !== undefined) successors.get(previous)?.push(one.id);
      if (next !== undefined && next !== one.id) successors.get(one.id)?.push(next);
    }
  }
  const cycle = shortCycle(successors)?.map((id) => describe(byId.get(id) as ListTransaction));
  return cycle && `each of these has to precede the next, and the last the first: ${cycle.join(', ')}`;
}

function describe({ id, reads, appends, startMs, endMs }: ListTransaction): string {
  const keys = [...reads].map(([key, seen]) => `${key}=${seen.at(-1) ?? '-'}${appends.includes(key) ? '+' : ''}`);
  return `${id} (${startMs.toFixed(1)} to ${endMs.toFixed(1)} ms: ${keys.join(' ')})`;
}

/** Depth-first search. The first edge back to the path closes a cycle, from which the detours are then removed. */
function shortCycle(successors: ReadonlyMap<number, readonly number[]>): number[] | undefined {
  const [path, done] = [new Set<number>(), new Set<number>()];
  const visit = (id: number): number[] | undefined => {
    if (path.has(id)) return [...path].slice([...path].indexOf(id));
    if (done.has(id)) return undefined;
    path.add(id);
    for (const next of successors.get(id) ?? []) {
      const cycle = visit(next);
      if (cycle) return cycle;
    }
    path.delete(id);
    return void done.add(id);
  };
  for (const id of successors.keys()) {
    const cycle = visit(id);
    if (!cycle) continue;
    for (const [at, one] of cycle.entries()) {
      const last = cycle.findLastIndex((other) => successors.get(one)?.includes(other));
      cycle.splice(at + 1, Math.max(0, last - at - 1));
    }
    return cycle;
  }
  return undefined;
}
