import { textOf, type Tree } from '../../simulation/workloads/history/ledger.js';
import { HALVES, MOVED_DIRECTORY, MOVED_FILES } from './files.js';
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

/** A rename is atomic, so one moment shows all files of the renamed directory from the same write, or none. */
export function expectWholeDirectory(subject: string, files: Tree): void {
  const names = MOVED_FILES.flatMap(({ path }) => HALVES.map((half) => `${path}#${half}`));
  const moved = new Map([...files].filter(([name]) => names.includes(name)));
  if (new Set([...moved.values()].flat()).size > 1)
    throw new Violation('wrong data', `${subject} has a part of ${MOVED_DIRECTORY}: ${textOf(moved)}`);
}

export function expectSame(subject: string, found: Tree, expected: Tree): void {
  const wrong = differences(found, expected);
  if (wrong.length > 0) throw new Violation('wrong data', `${subject} has ${wrong.join('; ')}`);
}
