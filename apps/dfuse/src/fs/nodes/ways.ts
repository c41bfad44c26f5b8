/** A name in a folder, by which the kernel comes to a node. */
export interface Way {
  readonly parent: bigint;
  readonly name: Buffer;
}

export function wayKey({ parent, name }: Way): string {
  return `${parent}/${name.toString('latin1')}`;
}

export function wayOf(key: string): Way {
  const slash = key.indexOf('/');
  return { parent: BigInt(key.slice(0, slash)), name: Buffer.from(key.slice(slash + 1), 'latin1') };
}

/** The names that the kernel knows a node by, each with the time at which it was last told of it. */
export class Ways {
  private readonly seenMs = new Map<string, number>();
  /** Names that another client has taken away, and that the kernel is being told to doubt. */
  lostCount = 0;
  /** When it was last told of one. */
  toldLostMs = -Infinity;

  get size(): number {
    return this.seenMs.size;
  }

  keys(): string[] {
    return [...this.seenMs.keys()];
  }

  add(key: string, nowMs: number): void {
    this.seenMs.set(key, nowMs);
  }

  /** Returns when the kernel was told of it. */
  remove(key: string): number | undefined {
    const seenMs = this.seenMs.get(key);
    this.seenMs.delete(key);
    return seenMs;
  }

  seenSince(sinceMs: number): Way[] {
    return [...this.seenMs].filter(([, ms]) => ms >= sinceMs).map(([key]) => wayOf(key));
  }
}
