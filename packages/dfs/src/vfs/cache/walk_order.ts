/** Names in one order, and the position of each. */
class Order {
  readonly positions: ReadonlyMap<string, number>;

  constructor(readonly names: readonly string[]) {
    this.positions = new Map(names.map((name, i) => [name, i]));
  }

  /** Steps forward from one name, or from the start, to another; Infinity if that is not ahead. */
  distance(from: string | undefined, to: string): number {
    const steps = (this.positions.get(to) ?? -1) - (this.positions.get(from ?? '') ?? -1);
    return steps > 0 ? steps : Infinity;
  }
}

/** Predicts the names that a program visits next: `find` and `tar` follow the listing, whereas `ls` and `diff` sort it. */
export class WalkOrder {
  private readonly listed: Order;
  private readonly sorted: Order;
  private readonly predicted = new Set<string>();
  private last: string | undefined;

  constructor(names: readonly string[]) {
    this.listed = new Order(names);
    this.sorted = new Order(names.toSorted());
  }

  /** Returns up to `window` names from this one on, each only once, and none while half a window is still ahead. */
  visit(name: string, window: number): string[] {
    const { listed, sorted, predicted, last } = this;
    if (name === last) return [];
    this.last = name;
    const order = sorted.distance(last, name) < listed.distance(last, name) ? sorted : listed;
    const { names, positions } = order;
    const at = positions.get(name);
    const fits = names.length <= window;
    if (at === undefined || (!fits && order.distance(last, name) > window)) return [];
    if (predicted.has(name) && predicted.has(names[Math.min(at + window / 2, names.length - 1)] as string)) return [];
    const next = (fits ? names : names.slice(at, at + window)).filter((one) => !predicted.has(one));
    for (const one of next) predicted.add(one);
    return next;
  }
}
