/** The times are of the machine's monotonic clock. A write with an error may or may not have taken effect. */
export interface Operation {
  readonly kind: 'write' | 'read' | 'sum' | 'names';
  readonly client: string;
  readonly key: string;
  readonly value: number;
  readonly startMs: number;
  readonly endMs: number;
  readonly error?: string;
}

/**
 * The operations that no linearizable system can explain, each with those that contradict it. Each register has one writer, whose values
 * rise. So a read must return a value that was being written by its end, and none below what any operation had established before its
 * start: that also catches a failed write that takes effect after a later one.
 */
export function violations(history: readonly Operation[]): Operation[][] {
  const byKey = new Map<string, Operation[]>();
  for (const { key } of history) byKey.set(key, []);
  for (const operation of history) byKey.get(operation.key)?.push(operation);
  return history.flatMap((operation) => {
    const { kind, key, value, startMs, endMs, error } = operation;
    if (error !== undefined || kind === 'write') return [];
    if (kind !== 'read') return value === (kind === 'sum' ? 0 : 1) ? [] : [[operation]];
    const others = byKey.get(key) ?? [];
    const write = others.find((other) => other.kind === 'write' && other.value === value && other.startMs < endMs);
    if (!write && value !== 0) return [[operation]];
    const newer = others.find((other) => establishes(other) && other.endMs < startMs && other.value > value);
    return newer ? [[operation, ...others.filter((other) => other.value === newer.value && other.startMs < endMs)]] : [];
  });
}

/** The kernel shows a write to the readers of its own mount before the write returns. So what they read need not be stored yet. */
function establishes({ kind, key, client, error }: Operation): boolean {
  return error === undefined && !(kind === 'read' && key.startsWith(`file ${client}.`));
}
