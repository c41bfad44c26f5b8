import { Ledger, uniform, type Change, type Observation, type Tree } from '../../simulation/workloads/history/ledger.js';
import { UNWRITTEN } from './files.js';

/** `buffered`: it may still be lost, but must not take effect after a later change. `failed`: it may take effect until the round ends. */
export type Outcome = 'stored' | 'buffered' | 'failed';

/** What the files of the container may hold during one round. */
export class Contents {
  private readonly ledger = new Ledger('home', () => undefined);
  private readonly truncations: Change[] = [];
  private readonly observations: Observation[] = [];

  constructor(
    initial: Tree,
    private readonly nowMs: () => number,
  ) {
    for (const change of this.add('the previous round', initial, 0)) change.acceptedMs = change.storedMs = 0;
  }

  /** Returns the function that records its outcome. `truncates`: the file is unwritten while it is under way. */
  begin(what: string, files: Tree, { truncates = false, startMs = this.nowMs() } = {}): (outcome: Outcome) => void {
    const changes = this.add(what, files, startMs);
    if (truncates) this.truncations.push(...changes);
    return (outcome) => {
      if (truncates && outcome !== 'stored')
        changes.push(
          this.ledger.change(
            what,
            mapped(files, () => UNWRITTEN),
            startMs,
          ),
        );
      for (const change of changes) {
        if (outcome !== 'failed') change.acceptedMs = this.nowMs();
        if (outcome === 'stored') change.storedMs = change.acceptedMs;
      }
    };
  }

  observe(observation: Observation): void {
    this.observations.push(observation);
  }

  /** Throws for the first observation that no order of the changes explains. */
  verify(): void {
    for (const seen of this.observations.splice(0)) {
      const beside = this.truncations.filter(({ startMs, acceptedMs }) => startMs <= seen.endMs && acceptedMs >= seen.startMs);
      const judged = [...seen.files].map(([name, content]) => {
        const mayBeUnwritten = beside.some(({ files }) => files.has(name));
        return [name, content.filter((stamp) => stamp !== UNWRITTEN || !mayBeUnwritten)] as const;
      });
      this.ledger.observe({ ...seen, files: new Map(judged) });
    }
    this.ledger.verify();
  }

  /** A half with two stamps is two simultaneous changes. */
  private add(what: string, files: Tree, startMs: number): Change[] {
    const isTorn = [...files.values()].some(([least, greatest]) => least !== greatest);
    const trees = isTorn ? [Math.min, Math.max].map((choose) => mapped(files, choose)) : [files];
    return trees.map((tree) => this.ledger.change(what, tree, startMs));
  }
}

function mapped(files: Tree, stampOf: (...stamps: number[]) => number): Tree {
  return new Map([...files].map(([name, content]) => [name, uniform(stampOf(...content))]));
}
