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

/**
 * The kernel may rely on the names of a file that has so many at most. Before such a file is changed, all those are read that it relies on (see
 * `LostNames`); with more, looking up the one that is used costs less.
 */
export const TRUSTED_NAMES_MAX = 16;
/** In place of a time, for a name that the kernel looks up at each use. */
export const NEVER_TRUSTED = -Infinity;

/** The names that the kernel knows a node by, each with the time at which it was last told of it. */
export class Ways {
  /** Most nodes have one name, and a map would take more memory than all the rest of them. */
  private first: string | undefined;
  private firstSeenMs = 0;
  private others: Map<string, number> | undefined;
  /** Kept apart, as there may be any number of them. */
  private untrusted: Set<string> | undefined;
  /** Names that another client has taken away, and that the kernel is being told to doubt. */
  lostCount = 0;
  /** When it was last told of one. */
  toldLostMs = -Infinity;

  get size(): number {
    return (this.first === undefined ? 0 : 1) + (this.others?.size ?? 0) + (this.untrusted?.size ?? 0);
  }

  keys(): string[] {
    return [...this.trusted().map(([key]) => key), ...(this.untrusted ?? [])];
  }

  add(key: string, nowMs: number): void {
    this.remove(key);
    if (nowMs === NEVER_TRUSTED) (this.untrusted ??= new Set()).add(key);
    else if (this.first === undefined) {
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
    if (this.untrusted?.delete(key)) return NEVER_TRUSTED;
    const seenMs = this.others?.get(key);
    this.others?.delete(key);
    return seenMs;
  }

  seenSince(sinceMs: number): Way[] {
    return this.trusted().flatMap(([key, ms]) => (ms >= sinceMs ? [wayOf(key)] : []));
  }

  private trusted(): [string, number][] {
    const all = this.others ? [...this.others] : [];
    if (this.first !== undefined) all.push([this.first, this.firstSeenMs]);
    return all;
  }
}
