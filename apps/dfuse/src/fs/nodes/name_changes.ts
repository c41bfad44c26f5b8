import type { Node } from './node_table.js';

/** What `NameChanges` keeps of a node. */
type Changeable = Pick<Node, 'changing' | 'changedAt'>;

/**
 * A node is found by its name, and the table hears of a new name later than the store. The kernel does not keep look-ups, `open` and `fstat` away
 * from a file that is being renamed or removed. So they wait for what this mount changes, and look again when it has come between.
 */
export class NameChanges<Changed extends Changeable = Changeable> {
  /** Counts the changes that have ended. */
  private clock = 0;

  constructor(private readonly onChanged: (node: Changed) => void = () => undefined) {}

  /** A moment, for `isSince`. */
  get now(): number {
    return this.clock;
  }

  /** Changes names of nodes, in the store and in the table, after earlier changes of them. */
  async during<T>(nodes: readonly (Changed | undefined)[], change: () => Promise<T>): Promise<T> {
    const own = nodes.filter((node) => node !== undefined);
    const earlier = own.flatMap(({ changing }) => changing ?? []);
    let end!: () => void;
    const changing = new Promise<void>((resolve) => (end = resolve));
    for (const node of own) node.changing = changing;
    try {
      if (earlier.length > 0) await Promise.all(earlier);
      return await change();
    } finally {
      this.clock++;
      for (const node of own) {
        node.changedAt = this.clock;
        this.onChanged(node);
        if (node.changing === changing) node.changing = undefined;
      }
      end();
    }
  }

  /** Whether a name of the node is being changed, or was since a moment. */
  isSince(node: Changeable | undefined, moment: number): boolean {
    return node !== undefined && (node.changing !== undefined || node.changedAt > moment);
  }

  /** Reads by the name of a node, at a time at which that stays. Not from within a change of it. */
  async steadily<T>(node: Changeable, read: () => Promise<T>): Promise<T> {
    for (;;) {
      while (node.changing) await node.changing;
      const moment = this.clock;
      try {
        const found = await read();
        if (!this.isSince(node, moment)) return found;
      } catch (error) {
        if (!this.isSince(node, moment)) throw error;
      }
    }
  }
}
