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
  /** Most nodes have one name, and a map would take more memory than all the rest of them. */
  private first: string | undefined;
  private firstSeenMs = 0;
  private others: Map<string, number> | undefined;
  /** Names that another client has taken away, and that the kernel is being told to doubt. */
  lostCount = 0;
  /** When it was last told of one. */
  toldLostMs = -Infinity;

  get size(): number {
    return (this.first === undefined ? 0 : 1) + (this.others?.size ?? 0);
  }

  keys(): string[] {
    return this.all().map(([key]) => key);
  }

  add(key: string, nowMs: number): void {
    this.remove(key);
    if (this.first === undefined) {
      this.first = key;
      this.firstSeenMs = nowMs;
    } else (this.others ??= new Map()).set(key, nowMs);
  }

  /** Returns when the kernel was told of it. */
  remove(key: string): number | undefined {
    if (key === this.first) {
      this.first = undefined;
      return this.firstSeenMs;
    }
    const seenMs = this.others?.get(key);
    this.others?.delete(key);
    return seenMs;
  }

  seenSince(sinceMs: number): Way[] {
    return this.all().flatMap(([key, ms]) => (ms >= sinceMs ? [wayOf(key)] : []));
  }

  private all(): [string, number][] {
    const all = this.others ? [...this.others] : [];
    if (this.first !== undefined) all.push([this.first, this.firstSeenMs]);
    return all;
  }
}
