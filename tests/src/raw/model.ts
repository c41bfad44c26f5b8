import { ARRAY_BYTES, isArray, type Modification } from './modification.js';
import { HOLE, WORD_BYTES, runsOf } from './stamps.js';

/** By `DKEY/AKEY`, the stamp of each word of a value. It is never changed. */
export type State = ReadonlyMap<string, Int32Array>;

/** What a reader has found. */
export interface View {
  readonly values: State;
  /** As `DKEY` and `DKEY/AKEY`. */
  readonly listed: readonly string[];
}

const NO_VALUE = new Int32Array(0);

/** The modifications of a transaction take effect in the order of their calls. */
export function stateAfter(state: State, modifications: readonly Modification[]): State {
  const next = new Map(state);
  for (const modification of modifications) {
    if (modification.kind === 'punchObject') next.clear();
    else if (modification.kind === 'punchDkey') for (const path of pathsBelow(next, modification.dkey)) next.delete(path);
    else if (modification.kind === 'punchAkey') next.delete(`${modification.dkey}/${modification.akey}`);
    else {
      const { dkey, akey, start, end } = modification;
      const path = `${dkey}/${akey}`;
      const stamps = isArray(akey)
        ? (next.get(path)?.slice() ?? new Int32Array(ARRAY_BYTES / WORD_BYTES))
        : new Int32Array(end / WORD_BYTES);
      next.set(path, stamps.fill(modification.kind === 'write' ? modification.stamp : HOLE, start / WORD_BYTES, end / WORD_BYTES));
    }
  }
  return next;
}

/**
 * The first difference, if there is one. A key is listed if it has data, and not if it was punched or all its akeys were. An array whose
 * extents are all punched may be listed, until aggregation removes it.
 */
export function differenceOf(state: State, { values, listed }: View): string | undefined {
  for (const path of new Set([...state.keys(), ...values.keys()])) {
    const [expected, found] = [state, values].map((one) => runsOf(one.get(path) ?? NO_VALUE));
    if (found !== expected) return `${path} has [${found}] instead of [${expected}]`;
  }
  const surplus = listed.find((key, i) => pathsBelow(state, key).length === 0 || listed.indexOf(key) < i);
  return surplus === undefined ? unlistedOf(state, listed, HOLE) : `${surplus} is listed, but was punched or is listed twice`;
}

/** As `differenceOf`, but only for the data of the writes after `lastStamp`. */
export function lossOf(state: State, { values, listed }: View, lastStamp: number): string | undefined {
  for (const [path, expected] of state) {
    const found = values.get(path) ?? NO_VALUE;
    if (expected.some((stamp, i) => stamp > lastStamp && found[i] !== stamp))
      return `${path} has [${runsOf(found)}] instead of [${runsOf(expected)}]`;
  }
  return unlistedOf(state, listed, lastStamp);
}

function unlistedOf(state: State, listed: readonly string[], lastStamp: number): string | undefined {
  const paths = [...state].filter(([, stamps]) => stamps.some((stamp) => stamp > lastStamp)).map(([path]) => path);
  const missing = paths.flatMap((path) => [path.replace(/\/.*/, ''), path]).find((key) => !listed.includes(key));
  return missing === undefined ? undefined : `${missing} has data, but is not listed`;
}

function pathsBelow(state: State, key: string): string[] {
  return [...state.keys()].filter((path) => path === key || path.startsWith(`${key}/`));
}
