import type { Tree } from '../../simulation/workloads/history/ledger.js';
import { Violation } from './violation.js';

export interface Snapshot {
  readonly name: string;
  /** It has all that was stored before this time. */
  readonly startMs: number;
  /** What it held when it was first read. */
  readonly files: Tree;
}

export function differences(found: Tree, expected: Tree): string[] {
  return [...expected].flatMap(([name, content]) =>
    found.get(name)?.join() === content.join() ? [] : `${name} = ${found.get(name)?.join()} instead of ${content.join()}`,
  );
}

export function expectSame(subject: string, found: Tree, expected: Tree): void {
  const wrong = differences(found, expected);
  if (wrong.length > 0) throw new Violation('wrong data', `${subject} has ${wrong.join('; ')}`);
}
